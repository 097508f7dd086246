"""DynamoDB global tables.

The capture (`record.observed`) holds the properties that cdkd read from AWS after a deploy. Its shape differs
from a template's, so the reader follows the capture if there is one. The local replica is the one in the
stack's region.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.core.keyed_lists import index_by
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.dynamodb import changes, replicas, settings
from driftwarden.resources.services.dynamodb.capacity import (
    resolve_index_warm_throughput,
    resolve_warm_throughput,
)
from driftwarden.resources.services.dynamodb.children import GLOBAL_TABLE_CHILDREN
from driftwarden.resources.services.dynamodb.declared import (
    complete_replica,
    convert_insights,
    extract_read_capacity,
    extract_table_settings,
)
from driftwarden.resources.services.dynamodb.replicas import build_replica_arn
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.converters import non_empty, pick, tag_list
from driftwarden.resources.spec.deletion import is_deleted_status
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import EmptyResponseError, ResourceDeletedError, get_path
from driftwarden.resources.spec.sources import BUG_REPORT, NOT_IN_RESPONSE, TERRAFORM
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.warnings import RevertWarning, becomes
from driftwarden.resources.spec.writes import CustomWrite

_NO_SCALING = ("ObjectNotFoundException",)

_pick_target_tracking = pick("DisableScaleIn", "ScaleInCooldown", "ScaleOutCooldown", "TargetValue")


def _read(context: ResourceRead) -> Mapping[str, Any]:
    """Read the table and each replica in its own region.

    This needs a custom reader because CloudFormation splits DynamoDB and Application Auto Scaling settings
    across the table, its indexes and its replicas.
    """
    table = get_path(context.call("DescribeTable", {"TableName": context.id}), "Table")
    if table is ABSENT:
        raise EmptyResponseError("dynamodb:DescribeTable", "Table")
    if is_deleted_status(table.get("TableStatus")):
        raise ResourceDeletedError

    provisioned = get_path(table, "BillingModeSummary.BillingMode") == "PROVISIONED"
    replicas = _read_replicas(context, table, provisioned)

    properties = pick("TableName", "KeySchema", "AttributeDefinitions")(table)
    # Only a capture has it here. Templates declare it per replica.
    if context.record.observed is not None:
        properties |= pick("DeletionProtectionEnabled")(table)

    properties |= {
        "LocalSecondaryIndexes": non_empty()(table.get("LocalSecondaryIndexes")),
        "BillingMode": get_path(table, "BillingModeSummary.BillingMode"),
        "TableClass": get_path(table, "TableClassSummary.TableClass"),
        "StreamSpecification": settings.convert_stream(table.get("StreamSpecification", {})),
        "SSESpecification": _convert_encryption(table),
        "TimeToLiveSpecification": _read_setting(
            context, "DescribeTimeToLive", "TimeToLiveDescription", settings.convert_ttl, context.region
        ),
        "WriteOnDemandThroughputSettings": pick("MaxWriteRequestUnits")(table.get("OnDemandThroughput", {})),
        "WriteProvisionedThroughputSettings": {},
    }
    if provisioned:
        properties["WriteProvisionedThroughputSettings"] = _read_capacity(context, table, "Write")

    if indexes := table.get("GlobalSecondaryIndexes"):
        properties["GlobalSecondaryIndexes"] = [
            _read_index(context, table, index, provisioned) for index in indexes
        ]

    properties["Replicas"] = replicas
    return _drop_absent(properties) | extract_table_settings(table, context.properties)


def _drop_absent(fields: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not ABSENT}


def _convert_encryption(table: Mapping[str, Any]) -> Any:
    """Convert table-level encryption. The KMS key is a replica property."""
    result = settings.convert_encryption(table.get("SSEDescription", {}))
    if result is ABSENT:
        return result
    return pick("SSEEnabled", "SSEType")(result)


def _read_index(
    context: ResourceRead, table: Mapping[str, Any], index: Mapping[str, Any], provisioned: bool
) -> dict[str, Any]:
    declared = index_by("IndexName", context.properties.get("GlobalSecondaryIndexes"))
    return {
        **extract_read_capacity(table, index, declared.get(index.get("IndexName", ""), {})),
        **settings.key_and_projection(index),
        **_wrap_non_empty("WarmThroughput", settings.warm_throughput(index.get("WarmThroughput", {}))),
        **_read_throughput(context, index, "Write", provisioned),
    }


def _read_throughput(
    context: ResourceRead, index: Mapping[str, Any], direction: str, provisioned: bool
) -> dict[str, Any]:
    """Read an index's "Read" or "Write" capacity for the current billing mode."""
    if provisioned:
        capacity = _read_capacity(context, index, direction)
        return _wrap_non_empty(f"{direction}ProvisionedThroughputSettings", capacity)
    units = pick(f"Max{direction}RequestUnits")(index.get("OnDemandThroughput", {}))
    return _wrap_non_empty(f"{direction}OnDemandThroughputSettings", units)


def _wrap_non_empty(name: str, value: Any) -> dict[str, Any]:
    if not value:
        return {}
    return {name: value}


def _read_capacity(
    context: ResourceRead, table_or_index: Mapping[str, Any], direction: str
) -> dict[str, Any]:
    """Read auto scaling settings, or the current provisioned units if there are none."""
    units: dict[str, Any] = pick(f"{direction}CapacityUnits")(table_or_index.get("ProvisionedThroughput", {}))
    return (
        _read_auto_scaling(context, direction, table_or_index.get("IndexName", ""), context.region) or units
    )


def _read_auto_scaling(context: ResourceRead, direction: str, index: str, region: str) -> dict[str, Any]:
    """Read the scaling of an index, or of the table if `index` is empty.

    Return `{}` unless it has both capacity limits and a target tracking policy.
    """
    if index:
        resource = f"table/{context.id}/index/{index}"
        scalable_dimension = f"dynamodb:index:{direction}CapacityUnits"
    else:
        resource = f"table/{context.id}"
        scalable_dimension = f"dynamodb:table:{direction}CapacityUnits"

    dimension = {"ServiceNamespace": "dynamodb", "ScalableDimension": scalable_dimension}
    targets = context.call(
        "DescribeScalableTargets",
        {**dimension, "ResourceIds": [resource]},
        not_configured_codes=_NO_SCALING,
        region=region,
    )
    limits = pick("MinCapacity", "MaxCapacity")(_get_or_empty(targets, "ScalableTargets.0"))
    if "MinCapacity" not in limits or "MaxCapacity" not in limits:
        return {}

    policies = context.call(
        "DescribeScalingPolicies",
        {**dimension, "ResourceId": resource},
        not_configured_codes=_NO_SCALING,
        region=region,
    )
    tracking = _pick_target_tracking(_find_target_tracking(_get_or_empty(policies, "ScalingPolicies")))
    if "TargetValue" not in tracking:
        return {}

    scaling = {**limits, "TargetTrackingScalingPolicyConfiguration": tracking}
    return {f"{direction}CapacityAutoScalingSettings": scaling}


def _get_or_empty(response: Any, path: str) -> Any:
    result = get_path(response, path)
    if result is ABSENT:
        return {}
    return result


def _find_target_tracking(policies: Any) -> Mapping[str, Any]:
    for policy in policies:
        if policy.get("PolicyType") == "TargetTrackingScaling":
            return dict(policy.get("TargetTrackingScalingPolicyConfiguration", {}))
    return {}


def _read_replicas(
    context: ResourceRead, table: Mapping[str, Any], provisioned: bool
) -> list[dict[str, Any]]:
    """Read all replicas. Add the local one if AWS omits it, unless a capture would omit it too."""
    responses = list(table.get("Replicas") or ())
    include_local = not responses or context.record.observed is None
    if include_local and all(response.get("RegionName") != context.region for response in responses):
        responses.append({"RegionName": context.region})
    replicas = [
        _read_replica(context, table, item, provisioned) for item in responses if item.get("RegionName")
    ]
    local = next((item for item in replicas if item["Region"] == context.region), {})
    local.update(_read_local_capacity(context, table, provisioned))
    return [complete_replica(context, table, replica) for replica in replicas]


def _to_captured_replicas(declared: list[dict[str, Any]], captured: list[dict[str, Any]]) -> list[Any]:
    """Drop what cdkd may not capture: the local replica, and indexes that override no setting."""
    by_region = {replica.get("Region"): replica for replica in captured}
    kept = [dict(replica) for replica in declared if replica.get("Region") in by_region]
    key = "GlobalSecondaryIndexes"
    for replica in kept:
        names = {index.get("IndexName") for index in by_region[replica["Region"]].get(key, ())}
        if names and key in replica:
            replica[key] = [index for index in replica[key] if index.get("IndexName") in names]
    # One missing replica can be the local one. If more are missing, the difference is real and must show.
    if len(declared) - len(kept) <= 1:
        return kept
    return declared


def _read_local_capacity(
    context: ResourceRead, table: Mapping[str, Any], provisioned: bool
) -> dict[str, Any]:
    """Read the capacity settings that DescribeTable returns only for the stack's region."""
    indexes = []
    for index in table.get("GlobalSecondaryIndexes", ()):
        if result := _read_throughput(context, index, "Read", provisioned):
            indexes.append({**pick("IndexName")(index), **result})

    units = pick("MaxReadRequestUnits")(table.get("OnDemandThroughput", {}))
    return {
        **_wrap_non_empty("ReadOnDemandThroughputSettings", units),
        **_wrap_non_empty("GlobalSecondaryIndexes", indexes),
    }


def _read_replica(
    context: ResourceRead, table: Mapping[str, Any], response: Mapping[str, Any], provisioned: bool
) -> dict[str, Any]:
    region = response["RegionName"]
    backups = "ContinuousBackupsDescription.PointInTimeRecoveryDescription"
    replica = {
        "Region": region,
        "KMSMasterKeyId": response.get("KMSMasterKeyId", ABSENT),
        "ContributorInsightsSpecification": _read_setting(
            context, "DescribeContributorInsights", "", convert_insights, region
        ),
        "PointInTimeRecoverySpecification": _read_setting(
            context, "DescribeContinuousBackups", backups, settings.convert_recovery, region
        ),
        "KinesisStreamSpecification": _read_setting(
            context,
            "DescribeKinesisStreamingDestination",
            "KinesisDataStreamDestinations",
            settings.convert_kinesis_destinations,
            region,
        ),
        "Tags": _read_tags(context, table, region),
    }
    if provisioned:
        scaling = _read_auto_scaling(context, "Read", index="", region=region)
        replica["ReadProvisionedThroughputSettings"] = scaling or ABSENT
    return _drop_absent(replica)


def _read_setting(
    context: ResourceRead, operation: str, path: str, convert: Callable[[Any], Any], region: str
) -> Any:
    response = context.call(
        operation, {"TableName": context.id}, not_configured_codes=settings.NOT_CONFIGURED, region=region
    )
    result = get_path(response, path)
    if result is ABSENT:
        return ABSENT
    return convert(result)


def _read_tags(context: ResourceRead, table: Mapping[str, Any], region: str) -> list[dict[str, str]]:
    """Read a replica's tags. Not-found errors are tolerated only outside the stack's region."""
    arn = build_replica_arn(table, region)
    if not arn:
        return []

    tolerated_codes: tuple[str, ...] = ()
    if region != context.region:
        tolerated_codes = settings.NOT_CONFIGURED

    tags = context.call(
        "ListTagsOfResource",
        {"ResourceArn": arn},
        not_configured_codes=tolerated_codes,
        paginate_path="Tags",
        region=region,
    )
    if tags is ABSENT:
        return []
    return list(tag_list(tags))


_REPLICAS = CustomWrite(
    replicas.update_replicas,
    (
        "TagResource",
        "UntagResource",
        "UpdateContinuousBackups",
        *changes.KINESIS_OPERATIONS,
        "UpdateContributorInsights",
    ),
    can_unset=False,
)

GLOBAL_TABLE = ParentType(
    name="AWS::DynamoDB::GlobalTable",
    attributes={
        "Arn": build_arn_template("dynamodb", "table/{id}"),
        "StreamArn": LiveAttribute(
            "Table.LatestStreamArn", Call("DescribeTable", {"TableName": "{id}"}), prefer_event=True
        ),
    },
    console_page="dynamodbv2/home#table?name={id}",
    restore="dynamodb:RestoreTableFromBackup (point-in-time recovery leaves a backup for 35 days)",
    not_found_codes=settings.NOT_FOUND_CODES,
    extra_read_calls=(
        Call("DescribeTable"),
        Call("DescribeTimeToLive"),
        Call("DescribeContributorInsights"),
        Call("DescribeContinuousBackups"),
        Call("DescribeKinesisStreamingDestination"),
        Call("GetResourcePolicy"),
        Call("ListTagsOfResource", paginate=True),
        Call("DescribeScalableTargets", service="application-autoscaling"),
        Call("DescribeScalingPolicies", service="application-autoscaling"),
    ),
    custom_reader=_read,
    retryable_codes=("LimitExceededException",),
    children=GLOBAL_TABLE_CHILDREN,
    to_capture_format={"Replicas": _to_captured_replicas},
    derived_from={"DeletionProtectionEnabled": ("Replicas",), "TableClass": ("Replicas",)},
    properties={
        "AttributeDefinitions": Prop(kind=KeyedList(("AttributeName",)), evidence=TERRAFORM),
        "BillingMode": Prop(
            write=changes.SETTINGS,
            warn="the billing mode can be switched only once a day",
            refuse=RevertWarning("every replica would need capacity settings", becomes("PROVISIONED")),
        ),
        "DeletionProtectionEnabled": changes.DELETION_PROTECTION,
        "GlobalSecondaryIndexes": Prop(
            kind=KeyedList(("IndexName",)), evidence=TERRAFORM, controlled_by=resolve_index_warm_throughput
        ),
        "LocalSecondaryIndexes": Prop(kind=KeyedList(("IndexName",)), evidence=TERRAFORM),
        "Replicas": Prop(
            kind=KeyedList(("Region",)),
            write=_REPLICAS,
            refuse=RevertWarning(
                "an extra replica would be deleted with its data, and a missing one must be added by hand",
                replicas.changes_regions,
            ),
            evidence=TERRAFORM,
        ),
        "Replicas.*.GlobalSecondaryIndexes": Prop(kind=KeyedList(("IndexName",)), evidence=TERRAFORM),
        "StreamSpecification": Prop(
            write=changes.STREAM,
            warn="the stream is closed; consumers must switch to the new stream ARN",
        ),
        "TableClass": Prop(write=changes.SETTINGS, unset="STANDARD"),
        "TableType": Prop(unreadable_reason="no API returns it", evidence=NOT_IN_RESPONSE),
        "TimeToLiveSpecification": Prop(
            write=changes.TTL,
            warn=changes.TTL_WARNING,
        ),
        "TimeToLiveSpecification.AttributeName": changes.TTL_ATTRIBUTE,
        "WarmThroughput": Prop(controlled_by=resolve_warm_throughput, evidence=BUG_REPORT),
        "WriteOnDemandThroughputSettings": Prop(
            write=changes.SETTINGS,
            request_path="OnDemandThroughput",
            serialize=changes.build_limits_serializer("MaxWriteRequestUnits"),
            unset={},
        ),
    },
    writes=(changes.PROTECTION, changes.SETTINGS, changes.STREAM, changes.TTL, _REPLICAS),
)
