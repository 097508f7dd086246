"""Reverts of Kinesis streams and Glue databases."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.model import ABSENT
from tests.lifecycle.conftest import Life
from tests.lifecycle.requests import a_record, sent

ARN = "arn:aws:kinesis:us-east-1:123456789012:stream/orders"
STREAM = a_record("AWS::Kinesis::Stream", "orders")
NAMED = {"StreamName": "orders"}


def stream(**members: Any) -> dict[str, Any]:
    known = {
        "StreamName": "orders",
        "StreamARN": ARN,
        "StreamStatus": "ACTIVE",
        "StreamModeDetails": {"StreamMode": "PROVISIONED"},
        "Shards": [{"ShardId": "1"}],
        "RetentionPeriodHours": 48,
        "EnhancedMonitoring": [{"ShardLevelMetrics": ["IncomingBytes"]}],
        "EncryptionType": "NONE",
    }
    return {
        "DescribeStream": {"StreamDescription": {**known, **members}},
        "DescribeStreamSummary": {"StreamDescriptionSummary": {"MaxRecordSizeInKiB": 1024}},
        "ListTagsForStream": {"Tags": []},
    }


@pytest.mark.parametrize(
    ("wanted", "request_"),
    [
        ({"RetentionPeriodHours": 72}, ("IncreaseStreamRetentionPeriod", {"RetentionPeriodHours": 72})),
        ({"RetentionPeriodHours": 24}, ("DecreaseStreamRetentionPeriod", {"RetentionPeriodHours": 24})),
        ({"RetentionPeriodHours": ABSENT}, ("DecreaseStreamRetentionPeriod", {"RetentionPeriodHours": 24})),
        ({"ShardCount": 2}, ("UpdateShardCount", {"TargetShardCount": 2, "ScalingType": "UNIFORM_SCALING"})),
        (
            {"DesiredShardLevelMetrics": []},
            ("DisableEnhancedMonitoring", {"ShardLevelMetrics": ["IncomingBytes"]}),
        ),
        (
            {"DesiredShardLevelMetrics": ["IncomingBytes", "OutgoingBytes"]},
            ("EnableEnhancedMonitoring", {"ShardLevelMetrics": ["OutgoingBytes"]}),
        ),
        (
            {"StreamEncryption": {"EncryptionType": "KMS", "KeyId": "alias/ours"}},
            ("StartStreamEncryption", {"EncryptionType": "KMS", "KeyId": "alias/ours"}),
        ),
        ({"Tags": [{"Key": "a", "Value": "b"}]}, ("AddTagsToStream", {"Tags": {"a": "b"}})),
    ],
)
def test_only_drifted_fields_are_sent(wanted: dict[str, Any], request_: tuple[str, dict[str, Any]]) -> None:
    assert sent(STREAM, stream(), wanted) == [(request_[0], {**NAMED, **request_[1]})]


@pytest.mark.parametrize(
    ("wanted", "request_"),
    [
        (
            {"StreamModeDetails": {"StreamMode": "ON_DEMAND"}},
            ("UpdateStreamMode", {"StreamModeDetails": {"StreamMode": "ON_DEMAND"}}),
        ),
        ({"MaxRecordSizeInKiB": 2048}, ("UpdateMaxRecordSize", {"MaxRecordSizeInKiB": 2048})),
    ],
)
def test_mode_and_record_size_requests_use_arn(
    wanted: dict[str, Any], request_: tuple[str, dict[str, Any]]
) -> None:
    assert sent(STREAM, stream(), wanted) == [(request_[0], {"StreamARN": ARN, **request_[1]})]


@pytest.mark.parametrize("wanted", [ABSENT, {"EncryptionType": "NONE"}])
def test_added_encryption_is_stopped_with_live_key(wanted: Any) -> None:
    now = stream(EncryptionType="KMS", KeyId="alias/theirs")
    stop = ("StopStreamEncryption", {**NAMED, "EncryptionType": "KMS", "KeyId": "alias/theirs"})
    assert sent(STREAM, now, {"StreamEncryption": wanted}) == [stop]


def test_retention_round_trip(life: Life) -> None:
    kinesis = life.client("kinesis")
    kinesis.create_stream(StreamName="orders", ShardCount=1)
    life.record("Orders", "AWS::Kinesis::Stream", "orders", {"Name": "orders", "ShardCount": 1})

    def edit() -> None:
        kinesis.increase_stream_retention_period(StreamName="orders", RetentionPeriodHours=99)

    calls = life.goes_round("Orders", edit, expect=["RetentionPeriodHours"])
    assert calls == [("DecreaseStreamRetentionPeriod", {**NAMED, "RetentionPeriodHours": 24})]


def test_glue_database_is_sent_whole() -> None:
    record = a_record("AWS::Glue::Database", "sales")
    now = {"GetDatabase": {"Database": {"Name": "sales", "Description": "edited", "LocationUri": "s3://b/"}}}
    wanted = {"DatabaseInput": {"Name": "sales", "Description": "all sales", "LocationUri": "s3://b/"}}
    assert sent(record, now, wanted) == [
        ("UpdateDatabase", {"Name": "sales", "DatabaseInput": wanted["DatabaseInput"]})
    ]
