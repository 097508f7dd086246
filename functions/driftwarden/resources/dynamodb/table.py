"""Single-region DynamoDB tables."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.model import ABSENT, Record
from driftwarden.resources.applicationautoscaling import scaled_by
from driftwarden.resources.caution import Caution, becomes, lower
from driftwarden.resources.comparing import Keyed
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import each, json_document, non_empty, pick, tag_list
from driftwarden.resources.dynamodb import capacity, changes
from driftwarden.resources.dynamodb.declared import INSIGHTS, insights_of_index, of_stream
from driftwarden.resources.dynamodb.settings import (
    GONE,
    NOT_CONFIGURED,
    contributor_insights,
    encryption,
    key_and_projection,
    kinesis_stream,
    recovery,
    resource_policy,
    stream,
    time_to_live,
    vector_index,
    warm_throughput,
)
from driftwarden.resources.siblings import names_of
from driftwarden.resources.sources import DESCRIBED, EXPERIENCE, RECORDED, TERRAFORM
from driftwarden.resources.spec import By, Call, Prop, ResourceType, Tags, Write, as_is
from driftwarden.resources.tagged import arn_of, tags_by

_provisioned = pick("ReadCapacityUnits", "WriteCapacityUnits")
_on_demand = pick("MaxReadRequestUnits", "MaxWriteRequestUnits")

_THROUGHPUTS: Final = {
    "ProvisionedThroughput": _provisioned,
    "OnDemandThroughput": _on_demand,
    "WarmThroughput": warm_throughput,
}


def _asks_for(declared: Mapping[str, Any], throughput: str) -> bool:
    """Return whether a throughput is declared. AWS sets undeclared ones itself, so they are not read."""
    value = declared.get(throughput)
    if throughput == "WarmThroughput":
        units = value.values() if isinstance(value, Mapping) else ()
        return any(isinstance(unit, int | float) and not isinstance(unit, bool) for unit in units)
    return value is not None


def _global_indexes(reading: Reading) -> Any:
    declared = {
        index.get("IndexName"): index for index in reading.properties.get("GlobalSecondaryIndexes") or ()
    }
    indexes = [
        _global_index(reading, index, declared.get(index.get("IndexName"), {}))
        for index in reading.get("main.GlobalSecondaryIndexes", [])
    ]
    return indexes or ABSENT


def _global_index(reading: Reading, answer: Mapping[str, Any], declared: Mapping[str, Any]) -> dict[str, Any]:
    index: dict[str, Any] = key_and_projection(answer)
    for name, units in _THROUGHPUTS.items():
        if answer.get(name) and (not reading.properties or _asks_for(declared, name)):
            index[name] = units(answer[name])
    asked = INSIGHTS in declared
    return index | (insights_of_index(reading, answer["IndexName"], reading.region) if asked else {})


def _stream(reading: Reading) -> Any:
    """Read the stream, including the policy and tags that cdkd does not capture."""
    found = stream(reading.get("main.StreamSpecification", {}))
    if found is ABSENT:
        return found
    declared = reading.get("props.StreamSpecification", {})
    return {**found, **of_stream(reading, reading.get("main"), declared, reading.region)}


def _warm_throughput(reading: Reading) -> Any:
    if reading.properties and not _asks_for(reading.properties, "WarmThroughput"):
        return ABSENT
    answer = reading.get("main.WarmThroughput")
    return ABSENT if answer is ABSENT else warm_throughput(answer)


def _send_to_kinesis(update: Update) -> None:
    wanted, found = (bag.get("KinesisStreamSpecification") or {} for bag in (update.desired, update.live))
    changes.send_to_kinesis(update, wanted, found)


def _give_insights(update: Update) -> None:
    changes.give_insights(update, update.desired.get("ContributorInsightsSpecification") or {})


_TAGS = Tags("TagResource", "UntagResource", {"ResourceArn": "{main.TableArn}"})
_BILL = By(capacity.bill, ("UpdateTable",), unsets=False)
_RECOVERY = Write("UpdateContinuousBackups", {"TableName": "{id}"})
_RESOURCE_POLICY = Write("PutResourcePolicy", {"ResourceArn": "{main.TableArn}"})
_DELETE_RESOURCE_POLICY = Write("DeleteResourcePolicy", {"ResourceArn": "{main.TableArn}"})
_SEND_TO_KINESIS = By(
    _send_to_kinesis,
    (
        "EnableKinesisStreamingDestination",
        "UpdateKinesisStreamingDestination",
        "DisableKinesisStreamingDestination",
    ),
)
_GIVE_INSIGHTS = By(_give_insights, ("UpdateContributorInsights",))
_INDEX = By(capacity.index, ("UpdateTable", "UpdateContributorInsights"))
_PROVISION = By(capacity.provision, ("UpdateTable",), unsets=False)


def _is_table(record: Record, resource: str) -> bool:
    """Match `table/{name}` and `table/{name}/index/{index}`."""
    kind, _, rest = resource.partition("/")
    return kind == "table" and rest.split("/")[0] in names_of(record, "TableName")


def _scaled(level: str, kind: str) -> Prop:
    return Prop(moved_by=scaled_by(f"dynamodb:{level}:{kind}CapacityUnits", _is_table))


TABLE = ResourceType(
    name="AWS::DynamoDB::Table",
    service="dynamodb",
    gone=GONE,
    calls=(
        Call("DescribeTable", {"TableName": "{id}"}, at="Table"),
        Call("ListTagsOfResource", {"ResourceArn": "{main.TableArn}"}, at="Tags", into="tags", pages=True),
        Call(
            "DescribeContinuousBackups",
            {"TableName": "{id}"},
            at="ContinuousBackupsDescription.PointInTimeRecoveryDescription",
            into="recovery",
            absent=NOT_CONFIGURED,
        ),
        Call(
            "DescribeTimeToLive",
            {"TableName": "{id}"},
            at="TimeToLiveDescription",
            into="expiry",
            absent=NOT_CONFIGURED,
        ),
        Call(
            "GetResourcePolicy",
            {"ResourceArn": "{main.TableArn}"},
            at="Policy",
            into="policy",
            absent=(*NOT_CONFIGURED, "PolicyNotFoundException"),
        ),
        Call(
            "DescribeKinesisStreamingDestination",
            {"TableName": "{id}"},
            at="KinesisDataStreamDestinations",
            into="streams",
            absent=NOT_CONFIGURED,
        ),
        Call("DescribeContributorInsights", {"TableName": "{id}"}, into="insights", absent=NOT_CONFIGURED),
    ),
    asks=(Call("DescribeScalableTargets", service="application-autoscaling"),),
    batches=(tags_by("ListTagsOfResource", arn_of("dynamodb", "table/{id}")),),
    busy=("LimitExceededException",),
    properties={
        "AttributeDefinitions": Prop(kind=Keyed(("AttributeName",)), write=_INDEX, evidence=TERRAFORM),
        "BillingMode": Prop(
            at="BillingModeSummary.BillingMode",
            default="PROVISIONED",
            write=_BILL,
            warn="the billing mode can be switched only once a day",
            evidence=DESCRIBED,
        ),
        "ContributorInsightsSpecification": Prop(contributor_insights, at="insights", write=_GIVE_INSIGHTS),
        "DeletionProtectionEnabled": Prop(
            write=changes.PROTECTION,
            unset=False,
            warn=Caution("deletion protection is disabled", becomes(False)),
        ),
        "GlobalSecondaryIndexes": Prop(
            read=_global_indexes,
            kind=Keyed(("IndexName",)),
            write=_INDEX,
            warn=Caution(
                "indexes not in the baseline are deleted; queries on them fail",
                capacity.loses_index,
                loses=True,
            ),
            refuse=Caution(
                "the keys and projection of an index can only be set at creation", capacity.other_keys
            ),
            evidence=TERRAFORM,
        ),
        "GlobalSecondaryIndexes.*.ProvisionedThroughput.ReadCapacityUnits": _scaled("index", "Read"),
        "GlobalSecondaryIndexes.*.ProvisionedThroughput.WriteCapacityUnits": _scaled("index", "Write"),
        "KeySchema": Prop(),
        "KinesisStreamSpecification": Prop(
            kinesis_stream,
            at="streams",
            write=_SEND_TO_KINESIS,
            warn="the Kinesis streaming destination is replaced or removed",
        ),
        "LocalSecondaryIndexes": Prop(
            non_empty(each(key_and_projection)), kind=Keyed(("IndexName",)), evidence=TERRAFORM
        ),
        "OnDemandThroughput": Prop(
            non_empty(_on_demand),
            write=changes.SETTINGS,
            send=changes.limits("MaxReadRequestUnits", "MaxWriteRequestUnits"),
            unset={},
        ),
        "PointInTimeRecoverySpecification": Prop(
            recovery, at="recovery", write=_RECOVERY, send=changes.recoverable, unset={}
        ),
        "PointInTimeRecoverySpecification.PointInTimeRecoveryEnabled": Prop(
            warn=Caution(
                "point-in-time recovery is disabled",
                becomes(False, ABSENT),
                loses=True,
            )
        ),
        "PointInTimeRecoverySpecification.RecoveryPeriodInDays": Prop(
            warn=Caution("older restore points are lost", lower, loses=True)
        ),
        "ProvisionedThroughput": Prop(_provisioned, write=(_BILL, _PROVISION)),
        "ProvisionedThroughput.ReadCapacityUnits": _scaled("table", "Read"),
        "ProvisionedThroughput.WriteCapacityUnits": _scaled("table", "Write"),
        "ResourcePolicy": Prop(
            non_empty(resource_policy),
            at="policy",
            users_own=True,
            write=_RESOURCE_POLICY,
            remove=_DELETE_RESOURCE_POLICY,
            to="Policy",
            send=lambda value: json_document.write(value["PolicyDocument"]),
            evidence=RECORDED,
        ),
        "SSESpecification": Prop(
            encryption,
            at="SSEDescription",
            write=changes.SETTINGS,
            send=changes.encrypted,
            unset={},
            warn="readers and writers need access to a different key",
        ),
        "StreamSpecification": Prop(
            read=_stream,
            users_own=True,
            write=changes.STREAM,
            warn="the stream is closed; consumers must switch to the new stream ARN",
            evidence=RECORDED,
        ),
        "StreamSpecification.ResourcePolicy": Prop(refuse="changing a stream's policy requires a deploy"),
        "StreamSpecification.Tags": Prop(refuse="changing a stream's tags requires a deploy"),
        "TableClass": Prop(at="TableClassSummary.TableClass", write=changes.SETTINGS, unset="STANDARD"),
        "TableName": Prop(),
        "Tags": Prop(tag_list, at="tags", empty=[], write=_TAGS),
        "TimeToLiveSpecification": Prop(
            time_to_live,
            at="expiry",
            default={"Enabled": False},
            write=changes.EXPIRY,
            warn=Caution(
                "expired items are deleted",
                changes.expires_items,
            ),
            evidence="Terraform's aws_dynamodb_table: ttl",
        ),
        "TimeToLiveSpecification.AttributeName": Prop(
            refuse=Caution(
                "changing the attribute requires disabling TTL for an hour and may delete the wrong items",
                changes.switches_attribute,
            )
        ),
        "VectorIndexes": Prop(non_empty(each(vector_index))),
        "WarmThroughput": Prop(
            read=_warm_throughput,
            write=changes.SETTINGS,
            send=as_is,
            rewritten="DynamoDB raises it as traffic grows",
            evidence=EXPERIENCE,
        ),
        "WarmThroughput.ReadUnitsPerSecond": Prop(refuse=Caution("warm throughput can only rise", lower)),
        "WarmThroughput.WriteUnitsPerSecond": Prop(refuse=Caution("warm throughput can only rise", lower)),
    },
    writes=(
        _TAGS,
        changes.PROTECTION,
        _BILL,
        changes.SETTINGS,
        changes.STREAM,
        _RECOVERY,
        changes.EXPIRY,
        _RESOURCE_POLICY,
        _DELETE_RESOURCE_POLICY,
        _SEND_TO_KINESIS,
        _GIVE_INSIGHTS,
        _INDEX,
        _PROVISION,
    ),
)
