"""Reverts of Kinesis streams and Glue databases."""

from typing import Any

import pytest

from driftwarden.core.model import ABSENT
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import Sandbox
from tests.support.scanners import make_record

ARN = "arn:aws:kinesis:us-east-1:123456789012:stream/orders"
STREAM = make_record("Kinesis::Stream", physical_id="orders")
ID_PARAMS = {"StreamName": "orders"}


def build_responses(**fields: Any) -> dict[str, Any]:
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
        "DescribeStream": {"StreamDescription": {**known, **fields}},
        "DescribeStreamSummary": {"StreamDescriptionSummary": {"MaxRecordSizeInKiB": 1024}},
        "ListTagsForStream": {"Tags": []},
    }


@pytest.mark.parametrize(
    ("desired", "request_"),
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
def test_only_drifted_fields_are_sent(desired: dict[str, Any], request_: tuple[str, dict[str, Any]]) -> None:
    assert capture_writes(STREAM, build_responses(), desired) == [(request_[0], {**ID_PARAMS, **request_[1]})]


@pytest.mark.parametrize(
    ("desired", "request_"),
    [
        (
            {"StreamModeDetails": {"StreamMode": "ON_DEMAND"}},
            ("UpdateStreamMode", {"StreamModeDetails": {"StreamMode": "ON_DEMAND"}}),
        ),
        ({"MaxRecordSizeInKiB": 2048}, ("UpdateMaxRecordSize", {"MaxRecordSizeInKiB": 2048})),
    ],
)
def test_mode_and_record_size_requests_use_arn(
    desired: dict[str, Any], request_: tuple[str, dict[str, Any]]
) -> None:
    assert capture_writes(STREAM, build_responses(), desired) == [
        (request_[0], {"StreamARN": ARN, **request_[1]})
    ]


@pytest.mark.parametrize("desired", [ABSENT, {"EncryptionType": "NONE"}])
def test_added_encryption_is_stopped_with_live_key(desired: Any) -> None:
    live_responses = build_responses(EncryptionType="KMS", KeyId="alias/theirs")
    stop = ("StopStreamEncryption", {**ID_PARAMS, "EncryptionType": "KMS", "KeyId": "alias/theirs"})
    assert capture_writes(STREAM, live_responses, {"StreamEncryption": desired}) == [stop]


OTHER_METRICS = [
    "IncomingRecords",
    "IteratorAgeMilliseconds",
    "OutgoingBytes",
    "OutgoingRecords",
    "ReadProvisionedThroughputExceeded",
    "WriteProvisionedThroughputExceeded",
]


def test_metric_stays_enabled_when_all_is_reverted() -> None:
    responses = build_responses(EnhancedMonitoring=[{"ShardLevelMetrics": ["ALL"]}])
    assert capture_writes(STREAM, responses, {"DesiredShardLevelMetrics": ["IncomingBytes"]}) == [
        ("DisableEnhancedMonitoring", {**ID_PARAMS, "ShardLevelMetrics": OTHER_METRICS})
    ]


@pytest.mark.parametrize("observed", [True, False])
def test_declared_all_stands_for_every_metric(sandbox: Sandbox, observed: bool) -> None:
    kinesis = sandbox.client("kinesis")
    kinesis.create_stream(**ID_PARAMS, ShardCount=1)
    kinesis.enable_enhanced_monitoring(**ID_PARAMS, ShardLevelMetrics=["IncomingBytes", *OTHER_METRICS])
    properties = {"Name": "orders", "DesiredShardLevelMetrics": ["ALL"]}
    sandbox.record("Orders", "AWS::Kinesis::Stream", "orders", properties, observed=observed)
    assert sandbox.find_drift() == {}

    kinesis.disable_enhanced_monitoring(**ID_PARAMS, ShardLevelMetrics=OTHER_METRICS)
    sandbox.clear_calls()
    assert [result.status for result in sandbox.revert()] == ["reverted"]
    ((operation, request),) = sandbox.calls
    assert (operation, sorted(request["ShardLevelMetrics"])) == ("EnableEnhancedMonitoring", OTHER_METRICS)


def test_retention_round_trip(sandbox: Sandbox) -> None:
    kinesis = sandbox.client("kinesis")
    kinesis.create_stream(StreamName="orders", ShardCount=1)
    sandbox.record("Orders", "AWS::Kinesis::Stream", "orders", {"Name": "orders", "ShardCount": 1})

    def edit() -> None:
        kinesis.increase_stream_retention_period(StreamName="orders", RetentionPeriodHours=99)

    calls = sandbox.assert_round_trip("Orders", edit, expect=["RetentionPeriodHours"])
    assert calls == [("DecreaseStreamRetentionPeriod", {**ID_PARAMS, "RetentionPeriodHours": 24})]


def test_glue_database_is_sent_whole() -> None:
    record = make_record("Glue::Database", physical_id="sales")
    live_responses = {
        "GetDatabase": {"Database": {"Name": "sales", "Description": "edited", "LocationUri": "s3://b/"}}
    }
    desired = {"DatabaseInput": {"Name": "sales", "Description": "all sales", "LocationUri": "s3://b/"}}
    assert capture_writes(record, live_responses, desired) == [
        ("UpdateDatabase", {"Name": "sales", "DatabaseInput": desired["DatabaseInput"]})
    ]
