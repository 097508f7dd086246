"""Single-region DynamoDB tables."""

from collections.abc import Mapping
from functools import partial
from typing import Any, Final

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.services.applicationautoscaling import scaled_by
from driftwarden.resources.services.dynamodb import capacity, changes, settings
from driftwarden.resources.services.dynamodb.children import TABLE_CHILDREN
from driftwarden.resources.services.dynamodb.declared import (
    INSIGHTS,
    read_index_insights,
    read_stream_settings,
)
from driftwarden.resources.services.dynamodb.warm_throughput import (
    resolve_index_warm_throughput,
    resolve_warm_throughput,
)
from driftwarden.resources.spec.attached_values import attached_by
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import RECORDED, SCHEMA_DESCRIPTION, TERRAFORM, UNDOCUMENTED
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.converters import json_document, map_items, non_empty, number, pick, tag_list
from driftwarden.resources.spec.iam_actions import KEY_GRANT
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.logged_values import LoggedValue
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import collect_identifiers, list_or_empty, mapping_or_empty
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tag_batch, build_tags_call
from driftwarden.resources.spec.warnings import (
    RevertWarning,
    becomes,
    by_direction,
    decreases,
    removes_keyed_elements,
)
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import CustomWrite, TagWrite, Write, as_is

_provisioned = pick("ReadCapacityUnits", "WriteCapacityUnits")
_on_demand = pick("MaxReadRequestUnits", "MaxWriteRequestUnits")

_THROUGHPUTS: Final = {
    "ProvisionedThroughput": _provisioned,
    "OnDemandThroughput": _on_demand,
    "WarmThroughput": settings.warm_throughput,
}


def _declares_throughput(declared: Mapping[str, Any], throughput: str) -> bool:
    """Return whether a throughput is declared. AWS sets undeclared ones itself, so they are not read."""
    value = declared.get(throughput)
    if throughput == "WarmThroughput":
        units = mapping_or_empty(value).values()
        return any(isinstance(number(unit), int | float) and not isinstance(unit, bool) for unit in units)
    return value is not None


def _select_limits(table_or_index: Mapping[str, Any]) -> dict[str, int]:
    """Return the request limits that are in force. -1 means no limit."""
    return {name: count for name, count in table_or_index.get("OnDemandThroughput", {}).items() if count > 0}


def _read_global_indexes(context: ResourceRead) -> Any:
    declared = {
        index.get("IndexName"): index for index in context.properties.get("GlobalSecondaryIndexes") or ()
    }
    indexes = [
        _read_global_index(context, index, declared.get(index.get("IndexName"), {}))
        for index in context.get("main.GlobalSecondaryIndexes", [])
    ]
    return indexes or ABSENT


def _read_global_index(
    context: ResourceRead, response: Mapping[str, Any], declared: Mapping[str, Any]
) -> dict[str, Any]:
    """Read an index with its declared throughputs, or with all if no template properties are known."""
    index: dict[str, Any] = settings.key_and_projection(response)
    for name, units in _THROUGHPUTS.items():
        if response.get(name) and (not context.properties or _declares_throughput(declared, name)):
            index[name] = units(response[name])
    # cdkd does not capture a limit that the template omits, and an index may show that of its table.
    shows_added_limits = context.record.cdkd_capture is None and not _select_limits(context.get("main"))
    if shows_added_limits and (limits := _select_limits(response)):
        index.setdefault("OnDemandThroughput", limits)
    if INSIGHTS in declared:
        index |= read_index_insights(context, response["IndexName"], context.region)
    return index


def _read_stream(context: ResourceRead) -> Any:
    """Read the stream, including the policy and tags that cdkd does not capture."""
    live = settings.convert_stream(context.get("main.StreamSpecification", {}))
    if live is ABSENT:
        return live
    declared = context.get("props.StreamSpecification", {})
    return {**live, **read_stream_settings(context, context.get("main"), declared, context.region)}


def _read_warm_throughput(context: ResourceRead) -> Any:
    if context.properties and not _declares_throughput(context.properties, "WarmThroughput"):
        return ABSENT
    response = context.get("main.WarmThroughput")
    if response is ABSENT:
        return ABSENT
    return settings.warm_throughput(response)


def _update_kinesis_destination(update: ResourceUpdate) -> None:
    desired, live = update.get_values("KinesisStreamSpecification", {})
    changes.update_kinesis_destination(update, desired, live)


def _update_contributor_insights(update: ResourceUpdate) -> None:
    changes.update_contributor_insights(update, update.desired.get("ContributorInsightsSpecification") or {})


_TAGS = TagWrite("TagResource", "UntagResource", {"ResourceArn": "{main.TableArn}"})
_BILLING_MODE = CustomWrite(
    capacity.update_billing_mode, ("UpdateTable",), check=capacity.check_billing_mode, can_unset=False
)
_RECOVERY = Write("UpdateContinuousBackups", {"TableName": "{id}"})
_RESOURCE_POLICY = Write("PutResourcePolicy", {"ResourceArn": "{main.TableArn}"})
_KINESIS_DESTINATION = CustomWrite(_update_kinesis_destination, changes.KINESIS_OPERATIONS)
_CONTRIBUTOR_INSIGHTS = CustomWrite(_update_contributor_insights, ("UpdateContributorInsights",))
_INDEX = CustomWrite(
    capacity.update_indexes,
    ("UpdateTable", "UpdateContributorInsights"),
    check=capacity.check_indexes,
)
_PROVISION = CustomWrite(
    capacity.update_throughput, ("UpdateTable",), check=capacity.check_table_not_scaled, can_unset=False
)


def _is_table(record: ResourceState, resource: str) -> bool:
    """Match `table/{name}` and `table/{name}/index/{index}`."""
    kind, _, rest = resource.partition("/")
    return kind == "table" and rest.split("/")[0] in collect_identifiers(record, "TableName")


def _build_autoscaled_prop(level: str, kind: str) -> Prop:
    return Prop(autoscaled_by=scaled_by(f"dynamodb:{level}:{kind}CapacityUnits", _is_table))


_WARM_UNITS = Prop(refuse=RevertWarning("DynamoDB cannot lower warm throughput", decreases))

_build_setting_call = partial(
    Call, params={"TableName": "{id}"}, not_configured_codes=settings.NOT_CONFIGURED
)


def _list_undeclared_limits(context: ResourceRead) -> list[str]:
    """List the request limits of the indexes that declare none."""
    declared = list_or_empty(context.properties.get("GlobalSecondaryIndexes"))
    limited = [
        get_path(index, "IndexName") for index in declared if "OnDemandThroughput" in mapping_or_empty(index)
    ]
    limits = []
    for index in context.get("GlobalSecondaryIndexes", []):
        if index.get("IndexName") not in limited:
            limits += [
                f"{index.get('IndexName')} {name} {count}" for name, count in _select_limits(index).items()
            ]
    return limits


def _list_replica_regions(context: ResourceRead) -> list[str]:
    regions = [item.get("RegionName") for item in context.get("Replicas", [])]
    return [region for region in regions if region != context.region]


_REPLICA_OWNERS: Final = attached_by("Custom::DynamoDBReplica", "TableName", "Region")
"""The CDK's `replicationRegions` adds each replica with such a resource."""


def _lowers_limit(desired: Any, live: Any) -> bool:
    return desired != _NO_LIMIT and (live == _NO_LIMIT or decreases(desired, live)) and desired != live


_NO_LIMIT = -1
_ON_DEMAND_LIMIT = Prop(
    default=_NO_LIMIT,
    warn=RevertWarning("requests beyond the maximum throughput are throttled", _lowers_limit),
    evidence="OnDemandThroughput reference",
)

TABLE = ParentType(
    name="AWS::DynamoDB::Table",
    read_formats={"GlobalSecondaryIndexes": 1, "KinesisStreamSpecification": 1},
    deploy_inputs=("ImportSourceSpecification",),
    attributes={
        "Arn": build_arn_template("dynamodb", "table/{id}"),
        "StreamArn": LiveAttribute("LatestStreamArn", prefer_event=True),
    },
    console_page="dynamodbv2/home#table?name={id}",
    restore="dynamodb:RestoreTableFromBackup, if a backup exists (dynamodb:ListBackups with BackupType ALL)",
    not_found_codes=settings.NOT_FOUND_CODES,
    calls=(
        Call("DescribeTable", {"TableName": "{id}"}, result_path="Table", status_path="TableStatus"),
        build_tags_call("ListTagsOfResource", {"ResourceArn": "{main.TableArn}"}, "Tags", paginate=True),
        _build_setting_call(
            "DescribeContinuousBackups",
            result_path="ContinuousBackupsDescription.PointInTimeRecoveryDescription",
            result_key="recovery",
        ),
        _build_setting_call("DescribeTimeToLive", result_path="TimeToLiveDescription", result_key="expiry"),
        Call(
            "GetResourcePolicy",
            {"ResourceArn": "{main.TableArn}"},
            result_path="Policy",
            result_key="policy",
            not_configured_codes=(*settings.NOT_CONFIGURED, "PolicyNotFoundException"),
        ),
        _build_setting_call(
            "DescribeKinesisStreamingDestination",
            result_path="KinesisDataStreamDestinations",
            result_key="streams",
        ),
        _build_setting_call("DescribeContributorInsights", result_key="insights"),
    ),
    update_read_calls=(Call("DescribeScalableTargets", service="application-autoscaling"),),
    batches=(build_tag_batch("ListTagsOfResource", build_arn_template("dynamodb", "table/{id}")),),
    retryable_codes=("LimitExceededException",),
    children=TABLE_CHILDREN,
    derived_from={
        "BillingMode": ("ProvisionedThroughput",),
        "ProvisionedThroughput": ("BillingMode",),
        "GlobalSecondaryIndexes": ("BillingMode",),
        "WarmThroughput": ("BillingMode", "ProvisionedThroughput"),
    },
    uncaptured=("VectorIndexes",),
    creation_marker="TableId",
    logged_values=(
        LoggedValue("UpdateTable", "GlobalSecondaryIndexes", only_with="globalSecondaryIndexUpdates"),
    ),
    non_schema_fields={
        "DisassociationProtectionEnabled": WatchedField("DisassociationProtectionEnabled", safe=(True,)),
        "IndexRequestLimits": WatchedField(
            _list_undeclared_limits,
            safe=([],),
            derived_from=("GlobalSecondaryIndexes",),
            unless_reported="GlobalSecondaryIndexes",
        ),
        "Replicas": WatchedField(
            _list_replica_regions, empty=[], owned_by=_REPLICA_OWNERS, set_by=("UpdateTable",)
        ),
    },
    properties={
        "AttributeDefinitions": Prop(
            kind=KeyedList(("AttributeName",)), titles=settings.KEY_TITLES, write=_INDEX, evidence=TERRAFORM
        ),
        "BillingMode": Prop(
            response_path="BillingModeSummary.BillingMode",
            default="PROVISIONED",
            write=_BILLING_MODE,
            warn=RevertWarning(
                "requests beyond the provisioned capacity are throttled", becomes("PROVISIONED")
            ),
            effect=changes.BILLING_MODE_EFFECT,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "ContributorInsightsSpecification": Prop(
            settings.convert_contributor_insights, response_path="insights", write=_CONTRIBUTOR_INSIGHTS
        ),
        "ContributorInsightsSpecification.Enabled": Prop(initial_value=False, evidence=RECORDED),
        "DeletionProtectionEnabled": changes.DELETION_PROTECTION,
        "GlobalSecondaryIndexes": Prop(
            read=_read_global_indexes,
            kind=KeyedList(("IndexName",)),
            write=_INDEX,
            warn=RevertWarning(
                "each index that the revert removes is deleted, so queries on that index fail",
                removes_keyed_elements("IndexName"),
                loses_data=True,
            ),
            refuse=RevertWarning(
                "the keys and projection of an index can only be set at creation", capacity.changes_index_keys
            ),
            evidence=TERRAFORM,
            titles=settings.INDEX_TITLES,
            controlled_by=resolve_index_warm_throughput,
            survives_deploy=True,
        ),
        "GlobalSecondaryIndexes.*.OnDemandThroughput": Prop(never_defaulted=True, evidence=RECORDED),
        "GlobalSecondaryIndexes.*.ProvisionedThroughput.ReadCapacityUnits": _build_autoscaled_prop(
            "index", "Read"
        ),
        "GlobalSecondaryIndexes.*.ProvisionedThroughput.WriteCapacityUnits": _build_autoscaled_prop(
            "index", "Write"
        ),
        "KeySchema": Prop(),
        "KinesisStreamSpecification": Prop(
            settings.convert_kinesis_destinations,
            response_path="streams",
            dependent_actions=("kinesis:PutRecords",),
            write=_KINESIS_DESTINATION,
            warn=by_direction(
                added="item changes are streamed to Kinesis again, except for those made in the meantime",
                changed="item changes may not be streamed while the destination is changed",
                removed="item changes are no longer streamed to Kinesis",
            ),
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "LocalSecondaryIndexes": Prop(
            non_empty(map_items(settings.key_and_projection)),
            kind=KeyedList(("IndexName",)),
            evidence=TERRAFORM,
        ),
        "OnDemandThroughput": Prop(
            non_empty(_on_demand),
            write=changes.SETTINGS,
            serialize=capacity.serialize_limits,
            unset={},
        ),
        "OnDemandThroughput.MaxReadRequestUnits": _ON_DEMAND_LIMIT,
        "OnDemandThroughput.MaxWriteRequestUnits": _ON_DEMAND_LIMIT,
        "PointInTimeRecoverySpecification": Prop(
            settings.convert_recovery,
            response_path="recovery",
            write=_RECOVERY,
            serialize=changes.serialize_recovery,
            unset={},
        ),
        "PointInTimeRecoverySpecification.PointInTimeRecoveryEnabled": Prop(
            warn=RevertWarning(
                "point-in-time recovery is disabled",
                becomes(False, ABSENT),
                loses_data=True,
            ),
            initial_value=False,
            evidence=RECORDED,
        ),
        "PointInTimeRecoverySpecification.RecoveryPeriodInDays": Prop(
            titles=(("point-in-time recovery is disabled", becomes(ABSENT)),),
            warn=RevertWarning(
                "older restore points are lost", decreases, loses_data=True, restates=("D-RETENTION",)
            ),
        ),
        "ProvisionedThroughput": Prop(_provisioned, write=(_BILLING_MODE, _PROVISION)),
        "ProvisionedThroughput.ReadCapacityUnits": _build_autoscaled_prop("table", "Read"),
        "ProvisionedThroughput.WriteCapacityUnits": _build_autoscaled_prop("table", "Write"),
        "ResourcePolicy": Prop(
            non_empty(settings.convert_resource_policy),
            response_path="policy",
            never_defaulted=True,
            write=_RESOURCE_POLICY,
            remove=Write("DeleteResourcePolicy", {"ResourceArn": "{main.TableArn}"}),
            request_path="Policy",
            serialize=lambda value: json_document.write(value["PolicyDocument"]),
            evidence=RECORDED,
        ),
        "SSESpecification": Prop(
            settings.convert_encryption,
            response_path="SSEDescription",
            dependent_actions=KEY_GRANT,
            write=changes.SETTINGS,
            serialize=changes.serialize_encryption,
            unset={},
            warn=by_direction(
                changed="the table gets another KMS key, and reads and writes by principals without access "
                "to that key fail",
                removed="the table gets an AWS owned key, so no key policy limits access",
                is_set=lambda encryption: mapping_or_empty(encryption).get("SSEEnabled"),
                restates=("E-REST-OFF",),
            ),
        ),
        "SSESpecification.SSEEnabled": Prop(initial_value=False, evidence=RECORDED),
        "StreamSpecification": Prop(
            read=_read_stream,
            never_defaulted=True,
            write=changes.STREAM,
            warn=changes.STREAM_WARNING,
            evidence=RECORDED,
        ),
        "StreamSpecification.ResourcePolicy": Prop(
            refuse="Driftwarden does not write a stream's policy, so restore the policy manually"
        ),
        "StreamSpecification.Tags": Prop(
            refuse="Driftwarden does not write a stream's tags, so restore the tags manually"
        ),
        "TableClass": Prop(
            response_path="TableClassSummary.TableClass",
            write=changes.SETTINGS,
            unset="STANDARD",
            initial_value="STANDARD",
            evidence='DynamoDB Developer Guide, "Table classes"',
        ),
        "TableName": Prop(),
        "Tags": Prop(tag_list, response_path="tags", empty=[], write=_TAGS),
        "TimeToLiveSpecification": Prop(
            settings.convert_ttl,
            response_path="expiry",
            default={"Enabled": False},
            write=changes.TTL,
            warn=changes.TTL_WARNING,
            evidence="Terraform's aws_dynamodb_table: ttl",
        ),
        "TimeToLiveSpecification.AttributeName": changes.TTL_ATTRIBUTE,
        "VectorIndexes": Prop(non_empty(map_items(settings.vector_index))),
        "WarmThroughput": Prop(
            read=_read_warm_throughput,
            write=changes.SETTINGS,
            serialize=as_is,
            rewritten_reason="DynamoDB raises it as traffic grows",
            evidence=UNDOCUMENTED,
            controlled_by=resolve_warm_throughput,
            survives_deploy=True,
        ),
        "WarmThroughput.ReadUnitsPerSecond": _WARM_UNITS,
        "WarmThroughput.WriteUnitsPerSecond": _WARM_UNITS,
    },
    reverted_together=(("AttributeDefinitions", "GlobalSecondaryIndexes"),),
    dependencies=capacity.TABLE_DEPENDENCIES,
    # In execution order. `_INDEX` and `_PROVISION` rely on the billing mode being reverted before them.
    writes=(
        _TAGS,
        changes.PROTECTION,
        _BILLING_MODE,
        changes.SETTINGS,
        changes.STREAM,
        _RECOVERY,
        changes.TTL,
        _RESOURCE_POLICY,
        _KINESIS_DESTINATION,
        _CONTRIBUTOR_INSIGHTS,
        _INDEX,
        _PROVISION,
    ),
)
