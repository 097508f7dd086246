"""Lambda event source mappings."""

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.core.arns import find_arn
from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.spec.citations import (
    LIVE_DEFAULT,
    LIVE_REVERT,
    RECORDED,
    SCHEMA_DESCRIPTION,
    TEMPLATE_REFERENCE,
    TERRAFORM,
)
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import chain, convert_fields, rename_fields, tag_list, tag_map
from driftwarden.resources.spec.dependencies import Dependency, get_number
from driftwarden.resources.spec.iam_actions import KEY_USE
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call, ErrorField
from driftwarden.resources.spec.siblings import mapping_or_empty
from driftwarden.resources.spec.sorting import sort_by
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.warnings import RevertWarning, becomes, by_direction
from driftwarden.resources.spec.writes import TagWrite, Write, as_is

_SOURCES_WITH_RESPONSE_TYPES: Final = frozenset({"sqs", "kinesis", "dynamodb"})
_SOURCES_WITH_ACCESS_CONFIGURATIONS: Final = frozenset({"kafka", "mq", "documentdb"})
_KAFKA_BLOCKS: Final = (
    "SelfManagedEventSource",
    "SelfManagedKafkaEventSourceConfig",
    "AmazonManagedKafkaEventSourceConfig",
)
_INITIAL_BATCH_SIZES: Final = {"dynamodb": 100, "kafka": 100, "kinesis": 100, "mq": 100, "sqs": 10}
_ENABLED_STATES: Final = frozenset({"Enabled", "Enabling", "Updating"})


def _get_source_kind(context: ResourceRead) -> str:
    """Identify the source service from its configuration block, or else from its ARN."""
    if any(context.get(f"main.{block}") is not ABSENT for block in _KAFKA_BLOCKS):
        return "kafka"
    if context.get("main.DocumentDBEventSourceConfig") is not ABSENT:
        return "documentdb"

    service = _get_source_service(context.get("main"))
    if service == "rds":
        return "documentdb"
    return service


def _build_list_reader(name: str, kinds: frozenset[str]) -> Callable[[ResourceRead], Any]:
    """Build a reader for a list that defaults to empty for the given source kinds."""

    def read(context: ResourceRead) -> Any:
        if _get_source_kind(context) in kinds:
            return context.get(f"main.{name}", [])
        return context.get(f"main.{name}")

    return read


def _read_function_name(context: ResourceRead) -> Any:
    """Return the function's name if the template uses the name, otherwise its ARN."""
    arn = context.get("main.FunctionArn")
    name = context.get("props.FunctionName")
    if arn is not ABSENT and name == arn.partition(":function:")[2]:
        return name
    return arn


_SELF_MANAGED: Final = convert_fields(
    Endpoints=rename_fields({"KAFKA_BOOTSTRAP_SERVERS": "KafkaBootstrapServers"})
)


_MAX_UNBATCHED_MESSAGES: Final = 10
_LIMIT_EVIDENCE: Final = "CreateEventSourceMapping reference; older responses in the Lambda Developer Guide"
_GROUP_IS_FIXED: Final = "the consumer group cannot be changed after creation"

_CHANGING: Final = frozenset({"Creating", "Disabling", "Enabling", "Updating"})


def _is_update_complete(update: ResourceUpdate) -> bool:
    return update.get("main.State") not in _CHANGING


def _lowers_limit(desired: Any, live: Any) -> bool:
    return _parse_limit(desired) < _parse_limit(live)


def _parse_limit(limit: Any) -> float:
    """Return a limit as a number. -1 or no value means unlimited."""
    if limit in (-1, None, ABSENT):
        return float("inf")
    return float(limit)


def _serialize_destination(config: Any) -> Any:
    """An empty string removes the destination (Lambda Developer Guide, "Retain discarded batch records")."""
    return {**config, "OnFailure": {"Destination": "", **config.get("OnFailure", {})}}


def _get_source_service(mapping: Properties) -> str:
    """Return the service in the source's ARN, such as "sqs", or "" if there is no ARN."""
    if arn := find_arn(mapping.get("EventSourceArn")):
        return arn.service
    return ""


def _get_initial_batch_size(mapping: Properties) -> Any:
    return _INITIAL_BATCH_SIZES.get(_get_source_service(mapping), ABSENT)


def _get_initial_batching_window(mapping: Properties) -> Any:
    """The other sources wait 500 ms, which the property cannot express."""
    if _get_source_service(mapping) in ("dynamodb", "kinesis", "sqs"):
        return 0
    return ABSENT


def _get_initial_retries(mapping: Properties) -> int:
    """A Kafka source in Queue mode leaves the retries to its broker."""
    for name in ("AmazonManagedKafkaEventSourceConfig", "SelfManagedKafkaEventSourceConfig"):
        config = mapping.get(name)
        if isinstance(config, Mapping) and config.get("ConsumptionMode") == "Queue":
            return 0
    return -1


def _needs_batching_window(mapping: Properties) -> bool:
    is_large = get_number(mapping, "BatchSize", 0) > _MAX_UNBATCHED_MESSAGES
    has_window = get_number(mapping, "MaximumBatchingWindowInSeconds", 0) > 0
    return ":sqs:" in str(mapping.get("EventSourceArn")) and is_large and not has_window


_EVENT_SOURCE_MAPPING = Write("UpdateEventSourceMapping", {"UUID": "{id}"}, wait_until=_is_update_complete)
_TAGS = TagWrite(
    "TagResource", "UntagResource", {"Resource": "{main.EventSourceMappingArn}"}, serialize_tags=tag_map
)

EVENT_SOURCE_MAPPING = ResourceType(
    name="AWS::Lambda::EventSourceMapping",
    attributes={"EventSourceMappingArn": build_arn_template("lambda", "event-source-mapping:{id}")},
    evidence="UpdateEventSourceMapping reference",
    not_found_codes=("ResourceNotFoundException",),
    calls=(
        Call("GetEventSourceMapping", {"UUID": "{id}"}, status_path="State"),
        build_tags_call("ListTags", {"Resource": "{main.EventSourceMappingArn}"}, "Tags"),
    ),
    # No batch: ListEventSourceMappings omits encrypted filters (EventSourceMappingConfiguration reference).
    # cdkd captures a new mapping while its state is still Creating.
    implied={"Enabled": True},
    read_formats={"FilterCriteria": 1},
    properties={
        "AmazonManagedKafkaEventSourceConfig": Prop(write=_EVENT_SOURCE_MAPPING),
        "AmazonManagedKafkaEventSourceConfig.ConsumerGroupId": Prop(refuse=_GROUP_IS_FIXED),
        "BatchSize": Prop(
            write=_EVENT_SOURCE_MAPPING,
            initial_value=_get_initial_batch_size,
            evidence="CreateEventSourceMapping reference",
        ),
        "BisectBatchOnFunctionError": Prop(
            write=_EVENT_SOURCE_MAPPING, unset=False, initial_value=False, evidence=TEMPLATE_REFERENCE
        ),
        "DestinationConfig": Prop(
            write=_EVENT_SOURCE_MAPPING,
            serialize=_serialize_destination,
            unset={},
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "DocumentDBEventSourceConfig": Prop(write=_EVENT_SOURCE_MAPPING),
        "Enabled": Prop(
            lambda state: state in _ENABLED_STATES,
            response_path="State",
            write=_EVENT_SOURCE_MAPPING,
            serialize=as_is,
            warn=RevertWarning(
                "the revert enables the mapping, so the backlog at the event source is processed",
                becomes(True),
                restates=("B-SCHED",),
            ),
            initial_value=True,
            evidence=RECORDED,
        ),
        "EventSourceArn": Prop(),
        "FilterCriteria": Prop(
            error_field=ErrorField("FilterCriteriaError", action="kms:Decrypt"),
            write=_EVENT_SOURCE_MAPPING,
            unset={},
            warn=by_direction(
                changed="events that do not match the expected filter are discarded permanently",
                removed="the revert removes the filter, so the function also gets the events that are "
                "currently filtered out",
                is_set=lambda criteria: mapping_or_empty(criteria).get("Filters"),
            ),
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "FilterCriteria.Filters": TERRAFORM_SET,
        "FunctionName": Prop(
            read=_read_function_name,
            write=_EVENT_SOURCE_MAPPING,
            serialize=as_is,
            warn="events go to a different function or version",
        ),
        "FunctionResponseTypes": Prop(
            read=_build_list_reader("FunctionResponseTypes", _SOURCES_WITH_RESPONSE_TYPES),
            write=_EVENT_SOURCE_MAPPING,
            serialize=as_is,
            unset=[],
            never_defaulted=True,
            evidence=RECORDED,
        ),
        "KmsKeyArn": Prop(
            response_path="KMSKeyArn",
            dependent_actions=KEY_USE,
            write=_EVENT_SOURCE_MAPPING,
            request_path="KMSKeyArn",
            unset="",
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "LoggingConfig": Prop(write=_EVENT_SOURCE_MAPPING),
        "MaximumBatchingWindowInSeconds": Prop(
            write=_EVENT_SOURCE_MAPPING,
            unset=0,
            initial_value=_get_initial_batching_window,
            evidence="CreateEventSourceMapping reference",
        ),
        "MaximumRecordAgeInSeconds": Prop(
            unlimited=-1,
            write=_EVENT_SOURCE_MAPPING,
            unset=-1,
            warn=RevertWarning(
                "records older than the expected maximum age are discarded",
                _lowers_limit,
                restates=("D-RETENTION",),
            ),
            initial_value=-1,
            earlier_defaults=(604800,),
            evidence=_LIMIT_EVIDENCE,
        ),
        "MaximumRetryAttempts": Prop(
            unlimited=-1,
            write=_EVENT_SOURCE_MAPPING,
            unset=-1,
            warn=RevertWarning("failed batches are discarded after fewer retries", _lowers_limit),
            initial_value=_get_initial_retries,
            earlier_defaults=(10000,),
            evidence=_LIMIT_EVIDENCE,
        ),
        "MetricsConfig": Prop(
            write=_EVENT_SOURCE_MAPPING, unset={"Metrics": []}, never_defaulted=True, evidence=RECORDED
        ),
        "ParallelizationFactor": Prop(
            write=_EVENT_SOURCE_MAPPING, unset=1, initial_value=1, evidence=TEMPLATE_REFERENCE
        ),
        "ProvisionedPollerConfig": Prop(write=_EVENT_SOURCE_MAPPING, unset={}),
        "Queues": Prop(),
        "ScalingConfig": Prop(
            write=_EVENT_SOURCE_MAPPING, unset={}, never_defaulted=True, evidence=SCHEMA_DESCRIPTION
        ),
        "SelfManagedEventSource": Prop(_SELF_MANAGED),
        "SelfManagedEventSource.Endpoints.KafkaBootstrapServers": Prop(
            kind=ComparisonKind.SET, evidence=RECORDED
        ),
        "SelfManagedKafkaEventSourceConfig": Prop(write=_EVENT_SOURCE_MAPPING),
        "SelfManagedKafkaEventSourceConfig.ConsumerGroupId": Prop(refuse=_GROUP_IS_FIXED),
        "SourceAccessConfigurations": Prop(
            read=_build_list_reader("SourceAccessConfigurations", _SOURCES_WITH_ACCESS_CONFIGURATIONS),
            write=_EVENT_SOURCE_MAPPING,
            serialize=as_is,
            unset=[],
            kind=ComparisonKind.SET,
            evidence=TERRAFORM,
        ),
        "StartingPosition": Prop(),
        "StartingPositionTimestamp": Prop(lambda timestamp: int(timestamp.timestamp())),
        "Tags": Prop(chain(tag_list, sort_by("Key")), response_path="tags", empty=[], write=_TAGS),
        "Topics": Prop(),
        "TumblingWindowInSeconds": Prop(
            write=_EVENT_SOURCE_MAPPING, unset=0, initial_value=0, evidence=LIVE_DEFAULT
        ),
    },
    dependencies=(
        Dependency(
            ("BatchSize",),
            on=("MaximumBatchingWindowInSeconds",),
            when=_needs_batching_window,
            reason="a larger batch from a queue requires a batching window",
            value=_MAX_UNBATCHED_MESSAGES,
            evidence="UpdateEventSourceMapping reference",
        ),
    ),
    update_handler=UpdateHandler(rejected_if_empty=("DestinationConfig.OnFailure",), evidence=LIVE_REVERT),
)
