"""Lambda event source mappings."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import renamed, sorted_by, tag_list, tag_map
from driftwarden.resources.sources import RECORDED, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write, as_is
from driftwarden.resources.together import Batch

_BATCH_SOURCES: Final = frozenset({"sqs", "kinesis", "dynamodb"})
_SECURED_SOURCES: Final = frozenset({"kafka", "mq", "documentdb"})
_KAFKA_BLOCKS: Final = (
    "SelfManagedEventSource",
    "SelfManagedKafkaEventSourceConfig",
    "AmazonManagedKafkaEventSourceConfig",
)
_ENABLED_STATES: Final = frozenset({"Enabled", "Enabling", "Updating"})


def _kind(reading: Reading) -> str:
    """Identify the source service from its configuration block, or else from its ARN."""
    if any(reading.get(f"main.{block}") is not ABSENT for block in _KAFKA_BLOCKS):
        return "kafka"
    if reading.get("main.DocumentDBEventSourceConfig") is not ABSENT:
        return "documentdb"
    segments = str(reading.get("main.EventSourceArn", "")).split(":")
    service = segments[2] if len(segments) > 2 else ""  # noqa: PLR2004
    return "documentdb" if service == "rds" else service


def _list_for(name: str, kinds: frozenset[str]) -> Callable[[Reading], Any]:
    """Build a reader for a list that defaults to empty for the given source kinds."""
    return lambda reading: reading.get(f"main.{name}", [] if _kind(reading) in kinds else ABSENT)


def _function_name(reading: Reading) -> Any:
    """Return the function's name if the template uses the name, otherwise its ARN."""
    arn = reading.get("main.FunctionArn")
    name = reading.get("props.FunctionName")
    return name if arn is not ABSENT and name == arn.rsplit(":", 1)[-1] else arn


def _self_managed(source: Any) -> Any:
    if "Endpoints" not in source:
        return source
    endpoints = renamed({"KAFKA_BOOTSTRAP_SERVERS": "KafkaBootstrapServers"})(source["Endpoints"])
    return {**source, "Endpoints": endpoints}


_GROUP_IS_FIXED: Final = "the consumer group cannot be changed after creation"

_CHANGING: Final = frozenset({"Creating", "Disabling", "Enabling", "Updating"})


def _settled(update: Update) -> bool:
    return update.get("main.State") not in _CHANGING


def _shorter(desired: Any, live: Any) -> bool:
    """Check whether the desired limit is lower. -1 or no value means unlimited."""
    ours, theirs = (float("inf") if n in (-1, None, ABSENT) else float(n) for n in (desired, live))
    return ours < theirs


_EVENT_SOURCE_MAPPING = Write("UpdateEventSourceMapping", {"UUID": "{id}"}, ready=_settled)
_TAGS = Tags("TagResource", "UntagResource", {"Resource": "{main.EventSourceMappingArn}"}, pairs=tag_map)

EVENT_SOURCE_MAPPING = ResourceType(
    name="AWS::Lambda::EventSourceMapping",
    service="lambda",
    evidence="UpdateEventSourceMapping reference; the batch size varies",
    gone=("ResourceNotFoundException",),
    calls=(
        Call("GetEventSourceMapping", {"UUID": "{id}"}),
        Call("ListTags", {"Resource": "{main.EventSourceMappingArn}"}, at="Tags", into="tags"),
    ),
    batches=(
        Batch(
            "ListEventSourceMappings",
            {},
            "EventSourceMappings",
            "UUID",
            answers={"GetEventSourceMapping": lambda item, _: item},
            pages=True,
        ),
    ),
    properties={
        "AmazonManagedKafkaEventSourceConfig": Prop(write=_EVENT_SOURCE_MAPPING),
        "AmazonManagedKafkaEventSourceConfig.ConsumerGroupId": Prop(refuse=_GROUP_IS_FIXED),
        "BatchSize": Prop(write=_EVENT_SOURCE_MAPPING),
        "BisectBatchOnFunctionError": Prop(write=_EVENT_SOURCE_MAPPING, unset=False),
        "DestinationConfig": Prop(write=_EVENT_SOURCE_MAPPING, unset={}),
        "DocumentDBEventSourceConfig": Prop(write=_EVENT_SOURCE_MAPPING),
        "Enabled": Prop(
            lambda state: state in _ENABLED_STATES,
            at="State",
            write=_EVENT_SOURCE_MAPPING,
            send=as_is,
            warn=Caution("the backlog at the event source is processed", becomes(True)),
        ),
        "EventSourceArn": Prop(),
        "FilterCriteria": Prop(
            write=_EVENT_SOURCE_MAPPING,
            unset={},
            warn="the event filter changes, and non-matching events are discarded permanently",
        ),
        "FilterCriteria.Filters": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "FunctionName": Prop(
            read=_function_name,
            write=_EVENT_SOURCE_MAPPING,
            send=as_is,
            warn="events go to a different function",
        ),
        "FunctionResponseTypes": Prop(
            read=_list_for("FunctionResponseTypes", _BATCH_SOURCES),
            write=_EVENT_SOURCE_MAPPING,
            send=as_is,
            unset=[],
        ),
        "KmsKeyArn": Prop(at="KMSKeyArn", write=_EVENT_SOURCE_MAPPING, to="KMSKeyArn", unset=""),
        "LoggingConfig": Prop(write=_EVENT_SOURCE_MAPPING),
        "MaximumBatchingWindowInSeconds": Prop(write=_EVENT_SOURCE_MAPPING, unset=0),
        "MaximumRecordAgeInSeconds": Prop(
            write=_EVENT_SOURCE_MAPPING, unset=-1, warn=Caution("older records are discarded", _shorter)
        ),
        "MaximumRetryAttempts": Prop(
            write=_EVENT_SOURCE_MAPPING,
            unset=-1,
            warn=Caution("failed batches are discarded after fewer retries", _shorter),
        ),
        "MetricsConfig": Prop(write=_EVENT_SOURCE_MAPPING, unset={"Metrics": []}),
        "ParallelizationFactor": Prop(write=_EVENT_SOURCE_MAPPING, unset=1),
        "ProvisionedPollerConfig": Prop(write=_EVENT_SOURCE_MAPPING, unset={}),
        "Queues": Prop(),
        "ScalingConfig": Prop(write=_EVENT_SOURCE_MAPPING, unset={}),
        "SelfManagedEventSource": Prop(_self_managed),
        "SelfManagedEventSource.Endpoints.KafkaBootstrapServers": Prop(kind=Kind.SET, evidence=RECORDED),
        "SelfManagedKafkaEventSourceConfig": Prop(write=_EVENT_SOURCE_MAPPING),
        "SelfManagedKafkaEventSourceConfig.ConsumerGroupId": Prop(refuse=_GROUP_IS_FIXED),
        "SourceAccessConfigurations": Prop(
            read=_list_for("SourceAccessConfigurations", _SECURED_SOURCES),
            write=_EVENT_SOURCE_MAPPING,
            send=as_is,
            unset=[],
            kind=Kind.SET,
            evidence=TERRAFORM,
        ),
        "StartingPosition": Prop(),
        "StartingPositionTimestamp": Prop(lambda moment: int(moment.timestamp())),
        "Tags": Prop(lambda tags: sorted_by("Key")(tag_list(tags)), at="tags", empty=[], write=_TAGS),
        "Topics": Prop(),
        "TumblingWindowInSeconds": Prop(write=_EVENT_SOURCE_MAPPING, unset=0),
    },
    writes=(_EVENT_SOURCE_MAPPING, _TAGS),
)
