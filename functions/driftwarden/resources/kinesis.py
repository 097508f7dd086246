"""Amazon Kinesis Data Streams."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from driftwarden.model import ABSENT, Record
from driftwarden.resources.caution import Caution, lower
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import holding, tag_list, tag_map
from driftwarden.resources.siblings import Stack
from driftwarden.resources.spec import By, Call, Items, Prop, ResourceType, Tags, Write, as_is

_GONE = ("ResourceNotFoundException",)


def _listed_shards(reading: Reading) -> object:
    """Return the shard count, or ABSENT for on-demand streams, which scale with traffic."""
    if reading.get("main.StreamModeDetails.StreamMode") != "PROVISIONED":
        return ABSENT
    return len(reading.get("main.Shards", []))


def _by_traffic(record: Record, _: Stack) -> Iterator[tuple[Any, Any]]:
    """Allow any shard count in on-demand mode, where Cloud Control still returns one."""
    if record.baseline.get("StreamModeDetails") == {"StreamMode": "ON_DEMAND"}:
        yield 1, float("inf")


def _encryption(reading: Reading) -> dict[str, Any]:
    key = reading.get("main.KeyId")
    kind = {"EncryptionType": reading.get("main.EncryptionType", "NONE")}
    return kind if key is ABSENT else kind | {"KeyId": key}


def _encrypt(update: Update) -> None:
    """Start or stop encryption. Starting it again changes the key."""
    wanted, live = (bag.get("StreamEncryption") or {} for bag in (update.desired, update.live))
    held = wanted if wanted.get("EncryptionType", "NONE") != "NONE" else live
    request = {**update.fill(_NAMED), "EncryptionType": "KMS", "KeyId": held.get("KeyId", _OWN_KEY)}
    update.call("StartStreamEncryption" if held is wanted else "StopStreamEncryption", request)
    update.wait(_active)


def _active(update: Update) -> bool:
    return bool(update.get("main.StreamStatus") == "ACTIVE")


def _grows(update: Update) -> bool:
    return not lower(update.desired.get("RetentionPeriodHours", 24), update.live.get("RetentionPeriodHours"))


_NAMED: Final = {"StreamName": "{id}"}
_OWN_KEY: Final = "alias/aws/kinesis"
_BY_ARN: Final = {"StreamARN": "{main.StreamARN}"}
_LONGER = Write("IncreaseStreamRetentionPeriod", _NAMED, when=_grows, ready=_active)
_SHORTER = Write(
    "DecreaseStreamRetentionPeriod", _NAMED, when=lambda update: not _grows(update), ready=_active
)
_MODE = Write("UpdateStreamMode", _BY_ARN, ready=_active)
_SHARDS = Write("UpdateShardCount", {**_NAMED, "ScalingType": "UNIFORM_SCALING"}, ready=_active)
_SIZE = Write("UpdateMaxRecordSize", _BY_ARN, ready=_active)
_ENCRYPTION = By(_encrypt, ("StartStreamEncryption", "StopStreamEncryption"))
_MONITORING = Items(
    "EnableEnhancedMonitoring", "DisableEnhancedMonitoring", _NAMED, at="ShardLevelMetrics", many=True
)
_TAGS = Tags("AddTagsToStream", "RemoveTagsFromStream", _NAMED, pairs=tag_map)


def _metrics(monitoring: list[dict[str, Any]]) -> list[str]:
    return [metric for entry in monitoring for metric in entry.get("ShardLevelMetrics", [])]


STREAM = ResourceType(
    name="AWS::Kinesis::Stream",
    service="kinesis",
    gone=_GONE,
    calls=(
        Call("DescribeStream", {"StreamName": "{id}"}, at="StreamDescription"),
        Call("DescribeStreamSummary", {"StreamName": "{id}"}, at="StreamDescriptionSummary", into="summary"),
        Call("ListTagsForStream", {"StreamName": "{id}"}, at="Tags", into="tags"),
    ),
    properties={
        "DesiredShardLevelMetrics": Prop(
            _metrics, at="EnhancedMonitoring", empty=[], write=_MONITORING, send=as_is
        ),
        "MaxRecordSizeInKiB": Prop(at="summary.MaxRecordSizeInKiB", write=_SIZE),
        "Name": Prop(at="StreamName"),
        "RecordDistributionStrategy": Prop(at="summary.RecordDistributionStrategy"),
        "RetentionPeriodHours": Prop(
            write=(_LONGER, _SHORTER),
            default=24,
            warn=Caution("records older than the retention period are deleted", lower, loses=True),
            evidence="PutRecord reference",
        ),
        "ShardCount": Prop(
            read=_listed_shards,
            write=_SHARDS,
            to="TargetShardCount",
            send=as_is,
            warn="shards are split or merged, which may override automatic scaling",
            moved_by=_by_traffic,
            evidence="StreamModeDetails reference",
        ),
        "StreamEncryption": Prop(
            read=_encryption,
            write=_ENCRYPTION,
            warn="record encryption changes, and consumers need access to the key",
        ),
        "StreamModeDetails": Prop(
            holding("StreamMode"), at="StreamModeDetails.StreamMode", write=_MODE, send=as_is
        ),
        "Tags": Prop(tag_list, at="tags", empty=[], write=_TAGS),
    },
    writes=(_LONGER, _SHORTER, _MODE, _SHARDS, _SIZE, _ENCRYPTION, _MONITORING, _TAGS),
)

STREAM_CONSUMER = ResourceType(
    name="AWS::Kinesis::StreamConsumer",
    service="kinesis",
    gone=_GONE,
    calls=(
        Call("DescribeStreamConsumer", {"ConsumerARN": "{id}"}, at="ConsumerDescription"),
        Call("ListTagsForResource", {"ResourceARN": "{id}"}, at="Tags", into="tags"),
    ),
    properties={"ConsumerName": Prop(), "StreamARN": Prop(), "Tags": Prop(tag_list, at="tags", empty=[])},
)

TYPES = (STREAM, STREAM_CONSUMER)
