"""DynamoDB global tables."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.model import ABSENT
from driftwarden.resources.answers import EmptyAnswer, dig
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.comparing import Keyed
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import non_empty, pick, tag_list
from driftwarden.resources.dynamodb import changes, replicas
from driftwarden.resources.dynamodb.declared import (
    by,
    complete_replica,
    insights,
    reads,
    settings_of_table,
)
from driftwarden.resources.dynamodb.replicas import arn_in
from driftwarden.resources.dynamodb.settings import (
    GONE,
    NOT_CONFIGURED,
    encryption,
    key_and_projection,
    kinesis_stream,
    recovery,
    stream,
    time_to_live,
    warm_throughput,
)
from driftwarden.resources.sources import TERRAFORM, UNANSWERED
from driftwarden.resources.spec import By, Call, Prop, ResourceType

_NO_SCALING = ("ObjectNotFoundException",)

_tracking = pick("DisableScaleIn", "ScaleInCooldown", "ScaleOutCooldown", "TargetValue")


def _read(reading: Reading) -> Mapping[str, Any]:
    """Read the table and each replica in its own region.

    This needs a custom reader because CloudFormation splits DynamoDB and Application Auto Scaling settings
    across the table, its indexes and its replicas.
    """
    table = dig(reading.call("DescribeTable", {"TableName": reading.id}), "Table")
    if table is ABSENT:
        raise EmptyAnswer("dynamodb:DescribeTable", "Table")
    provisioned = dig(table, "BillingModeSummary.BillingMode") == "PROVISIONED"
    replicas = _replicas(reading, table, provisioned)
    properties = {
        **pick("TableName", "KeySchema", "AttributeDefinitions")(table),
        # Templates declare it per replica.
        **(pick("DeletionProtectionEnabled")(table) if reading.record.observed is not None else {}),
        "LocalSecondaryIndexes": non_empty()(table.get("LocalSecondaryIndexes")),
        "BillingMode": dig(table, "BillingModeSummary.BillingMode"),
        "TableClass": dig(table, "TableClassSummary.TableClass"),
        "StreamSpecification": stream(table.get("StreamSpecification", {})),
        "SSESpecification": _encryption(table),
        "TimeToLiveSpecification": _setting(
            reading, "DescribeTimeToLive", "TimeToLiveDescription", time_to_live, reading.region
        ),
        "WriteOnDemandThroughputSettings": pick("MaxWriteRequestUnits")(table.get("OnDemandThroughput", {})),
        "WriteProvisionedThroughputSettings": _capacity(reading, table, "Write") if provisioned else {},
        "GlobalSecondaryIndexes": [
            _index(reading, table, index, provisioned) for index in table.get("GlobalSecondaryIndexes", ())
        ]
        or ABSENT,
        "Replicas": replicas,
    }
    return _present(properties) | settings_of_table(table, reading.properties)


def _present(members: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in members.items() if value is not ABSENT}


def _encryption(table: Mapping[str, Any]) -> Any:
    """Convert table-level encryption. The KMS key is a replica property."""
    found = encryption(table.get("SSEDescription", {}))
    return found if found is ABSENT else pick("SSEEnabled", "SSEType")(found)


def _index(
    reading: Reading, table: Mapping[str, Any], index: Mapping[str, Any], provisioned: bool
) -> dict[str, Any]:
    declared = by("IndexName", reading.properties.get("GlobalSecondaryIndexes"))
    return {
        **reads(table, index, declared.get(index.get("IndexName", ""), {})),
        **key_and_projection(index),
        **_unless_empty("WarmThroughput", warm_throughput(index.get("WarmThroughput", {}))),
        **_throughput(reading, index, "Write", provisioned),
    }


def _throughput(
    reading: Reading, index: Mapping[str, Any], direction: str, provisioned: bool
) -> dict[str, Any]:
    """Read an index's "Read" or "Write" capacity for the current billing mode."""
    if provisioned:
        capacity = _capacity(reading, index, direction)
        return _unless_empty(f"{direction}ProvisionedThroughputSettings", capacity)
    units = pick(f"Max{direction}RequestUnits")(index.get("OnDemandThroughput", {}))
    return _unless_empty(f"{direction}OnDemandThroughputSettings", units)


def _unless_empty(name: str, value: Any) -> dict[str, Any]:
    return {name: value} if value else {}


def _capacity(reading: Reading, holder: Mapping[str, Any], direction: str) -> dict[str, Any]:
    """Read auto scaling settings, or the current provisioned units if there are none."""
    units: dict[str, Any] = pick(f"{direction}CapacityUnits")(holder.get("ProvisionedThroughput", {}))
    return _scaling(reading, direction, holder.get("IndexName", ""), reading.region) or units


def _scaling(reading: Reading, direction: str, index: str, region: str) -> dict[str, Any]:
    resource = f"table/{reading.id}/index/{index}" if index else f"table/{reading.id}"
    dimension = {
        "ServiceNamespace": "dynamodb",
        "ScalableDimension": f"dynamodb:{'index' if index else 'table'}:{direction}CapacityUnits",
    }
    targets = reading.call(
        "DescribeScalableTargets", {**dimension, "ResourceIds": [resource]}, absent=_NO_SCALING, region=region
    )
    limits = pick("MinCapacity", "MaxCapacity")(_or_empty(targets, "ScalableTargets.0"))
    if "MinCapacity" not in limits or "MaxCapacity" not in limits:
        return {}
    policies = reading.call(
        "DescribeScalingPolicies", {**dimension, "ResourceId": resource}, absent=_NO_SCALING, region=region
    )
    tracking = _tracking(_first_tracking(_or_empty(policies, "ScalingPolicies")))
    if "TargetValue" not in tracking:
        return {}
    settings = {**limits, "TargetTrackingScalingPolicyConfiguration": tracking}
    return {f"{direction}CapacityAutoScalingSettings": settings}


def _or_empty(answer: Any, path: str) -> Any:
    found = dig(answer, path)
    return {} if found is ABSENT else found


def _first_tracking(policies: Any) -> Mapping[str, Any]:
    tracking = (p for p in policies if p.get("PolicyType") == "TargetTrackingScaling")
    first: Mapping[str, Any] = next(tracking, {})
    found: Mapping[str, Any] = first.get("TargetTrackingScalingPolicyConfiguration", {})
    return found


def _replicas(reading: Reading, table: Mapping[str, Any], provisioned: bool) -> list[dict[str, Any]]:
    """Read all replicas. Add the local one if AWS omits it, unless a capture would omit it too."""
    answers = list(table.get("Replicas") or ())
    alone = not answers or reading.record.observed is None
    if alone and all(answer.get("RegionName") != reading.region for answer in answers):
        answers.append({"RegionName": reading.region})
    replicas = [_replica(reading, table, r, provisioned) for r in answers if r.get("RegionName")]
    local = next((r for r in replicas if r["Region"] == reading.region), {})
    local.update(_local_reads(reading, table, provisioned))
    return [complete_replica(reading, table, replica) for replica in replicas]


def _local_reads(reading: Reading, table: Mapping[str, Any], provisioned: bool) -> dict[str, Any]:
    """Read the capacity settings that DescribeTable returns only for the stack's region."""
    indexes = []
    for index in table.get("GlobalSecondaryIndexes", ()):
        if found := _throughput(reading, index, "Read", provisioned):
            indexes.append({**pick("IndexName")(index), **found})
    units = pick("MaxReadRequestUnits")(table.get("OnDemandThroughput", {}))
    return {
        **_unless_empty("ReadOnDemandThroughputSettings", units),
        **_unless_empty("GlobalSecondaryIndexes", indexes),
    }


def _replica(
    reading: Reading, table: Mapping[str, Any], answer: Mapping[str, Any], provisioned: bool
) -> dict[str, Any]:
    region = answer["RegionName"]
    backups = "ContinuousBackupsDescription.PointInTimeRecoveryDescription"
    replica = {
        "Region": region,
        "KMSMasterKeyId": answer.get("KMSMasterKeyId", ABSENT),
        "ContributorInsightsSpecification": _setting(
            reading, "DescribeContributorInsights", "", insights, region
        ),
        "PointInTimeRecoverySpecification": _setting(
            reading, "DescribeContinuousBackups", backups, recovery, region
        ),
        "KinesisStreamSpecification": _setting(
            reading,
            "DescribeKinesisStreamingDestination",
            "KinesisDataStreamDestinations",
            kinesis_stream,
            region,
        ),
        "Tags": _tags(reading, table, region),
    }
    scaling = _scaling(reading, "Read", "", region) if provisioned else {}
    return {**_present(replica), **_unless_empty("ReadProvisionedThroughputSettings", scaling)}


def _setting(reading: Reading, operation: str, path: str, convert: Callable[[Any], Any], region: str) -> Any:
    answer = reading.call(operation, {"TableName": reading.id}, absent=NOT_CONFIGURED, region=region)
    found = dig(answer, path)
    return ABSENT if found is ABSENT else convert(found)


def _tags(reading: Reading, table: Mapping[str, Any], region: str) -> list[dict[str, str]]:
    """Read a replica's tags. Not-found errors are tolerated only outside the stack's region."""
    arn = arn_in(table, region)
    if not arn:
        return []
    tags = reading.call(
        "ListTagsOfResource",
        {"ResourceArn": arn},
        absent=() if region == reading.region else NOT_CONFIGURED,
        pages_of="Tags",
        region=region,
    )
    found: list[dict[str, str]] = [] if tags is ABSENT else tag_list(tags)
    return found


_REPLICAS = By(
    replicas.update_replicas,
    (
        "TagResource",
        "UntagResource",
        "UpdateContinuousBackups",
        "EnableKinesisStreamingDestination",
        "UpdateKinesisStreamingDestination",
        "DisableKinesisStreamingDestination",
        "UpdateContributorInsights",
    ),
    unsets=False,
)

GLOBAL_TABLE = ResourceType(
    name="AWS::DynamoDB::GlobalTable",
    service="dynamodb",
    gone=GONE,
    more=(
        Call("DescribeTable"),
        Call("DescribeTimeToLive"),
        Call("DescribeContributorInsights"),
        Call("DescribeContinuousBackups"),
        Call("DescribeKinesisStreamingDestination"),
        Call("GetResourcePolicy"),
        Call("ListTagsOfResource", pages=True),
        Call("DescribeScalableTargets", service="application-autoscaling"),
        Call("DescribeScalingPolicies", service="application-autoscaling"),
    ),
    custom=_read,
    busy=("LimitExceededException",),
    properties={
        "AttributeDefinitions": Prop(kind=Keyed(("AttributeName",)), evidence=TERRAFORM),
        "BillingMode": Prop(
            write=changes.SETTINGS,
            warn="the billing mode can be switched only once a day",
            refuse=Caution("every replica would need capacity settings", becomes("PROVISIONED")),
        ),
        "DeletionProtectionEnabled": Prop(
            write=changes.PROTECTION,
            unset=False,
            warn=Caution("deletion protection is disabled", becomes(False)),
        ),
        "GlobalSecondaryIndexes": Prop(kind=Keyed(("IndexName",)), evidence=TERRAFORM),
        "LocalSecondaryIndexes": Prop(kind=Keyed(("IndexName",)), evidence=TERRAFORM),
        "Replicas": Prop(
            kind=Keyed(("Region",)),
            write=_REPLICAS,
            refuse=Caution(
                "an extra replica would be deleted with its data, and a missing one requires a deploy",
                replicas.other_replicas,
            ),
            evidence=TERRAFORM,
        ),
        "Replicas.*.GlobalSecondaryIndexes": Prop(kind=Keyed(("IndexName",)), evidence=TERRAFORM),
        "StreamSpecification": Prop(
            write=changes.STREAM,
            warn="the stream is closed; consumers must switch to the new stream ARN",
        ),
        "TableClass": Prop(write=changes.SETTINGS, unset="STANDARD"),
        "TableType": Prop(unread="no API returns it", evidence=UNANSWERED),
        "TimeToLiveSpecification": Prop(
            write=changes.EXPIRY,
            warn=Caution(
                "expired items are deleted",
                changes.expires_items,
            ),
        ),
        "TimeToLiveSpecification.AttributeName": Prop(
            refuse=Caution(
                "changing the attribute requires disabling TTL for an hour and may delete the wrong items",
                changes.switches_attribute,
            )
        ),
        "WriteOnDemandThroughputSettings": Prop(
            write=changes.SETTINGS,
            to="OnDemandThroughput",
            send=changes.limits("MaxWriteRequestUnits"),
            unset={},
        ),
    },
    writes=(changes.PROTECTION, changes.SETTINGS, changes.STREAM, changes.EXPIRY, _REPLICAS),
)
