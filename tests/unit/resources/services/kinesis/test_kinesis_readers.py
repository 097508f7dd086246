"""Kinesis streams and their consumers."""

from typing import Any

import pytest

from driftwarden.core.model import LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

STREAM = "AWS::Kinesis::Stream"
CONSUMER = "AWS::Kinesis::StreamConsumer"
CONSUMER_ARN = "arn:aws:kinesis:eu-central-1:111122223333:stream/orders/consumer/audit:1"


@pytest.fixture
def stream(responses: StubResponses) -> Any:
    responses["kinesis:DescribeStream"] = {
        "StreamDescription": {
            "StreamName": "orders",
            "StreamModeDetails": {"StreamMode": "PROVISIONED"},
            "RetentionPeriodHours": 24,
            "Shards": [{"ShardId": "shardId-0"}, {"ShardId": "shardId-1"}],
            "EnhancedMonitoring": [
                {"ShardLevelMetrics": ["IncomingBytes"]},
                {"ShardLevelMetrics": ["OutgoingBytes"]},
                {},
            ],
        }
    }
    responses["kinesis:DescribeStreamSummary"] = {"StreamDescriptionSummary": {"MaxRecordSizeInKiB": 1024}}
    responses["kinesis:ListTagsForStream"] = {"Tags": [{"Key": "team", "Value": "web"}]}
    return responses


@pytest.fixture
def consumer(responses: StubResponses) -> Any:
    responses["kinesis:DescribeStreamConsumer"] = {
        "ConsumerDescription": {
            "ConsumerName": "audit",
            "StreamARN": "arn:stream",
            "ConsumerStatus": "ACTIVE",
        }
    }
    responses["kinesis:ListTagsForResource"] = {"Tags": []}
    return responses


def test_provisioned_stream_counts_its_shards(stream: Any, read: ResourceReader) -> None:
    assert read(STREAM, "orders") == LiveResource(
        {
            "Name": "orders",
            "StreamModeDetails": {"StreamMode": "PROVISIONED"},
            "ShardCount": 2,
            "RetentionPeriodHours": 24,
            "StreamEncryption": {"EncryptionType": "NONE"},
            "DesiredShardLevelMetrics": ["IncomingBytes", "OutgoingBytes"],
            "MaxRecordSizeInKiB": 1024,
            "Tags": [{"Key": "team", "Value": "web"}],
        }
    )


@pytest.mark.parametrize("count", [1, 250], ids=["closed shards", "several pages"])
def test_declared_shard_count_is_the_number_of_open_shards(
    stream: Any, read: ResourceReader, count: int
) -> None:
    stream["kinesis:DescribeStreamSummary"]["StreamDescriptionSummary"]["OpenShardCount"] = count
    assert assert_live(read(STREAM, "orders", {"ShardCount": 4}))["ShardCount"] == count


def test_on_demand_shard_count_is_omitted(stream: Any, read: ResourceReader) -> None:
    described = stream["kinesis:DescribeStream"]["StreamDescription"]
    described["StreamModeDetails"] = {"StreamMode": "ON_DEMAND"}

    assert "ShardCount" not in assert_live(read(STREAM, "orders"))


def test_encrypted_stream_names_its_key(stream: Any, read: ResourceReader) -> None:
    stream["kinesis:DescribeStream"]["StreamDescription"] |= {"EncryptionType": "KMS", "KeyId": "alias/k"}

    result = assert_live(read(STREAM, "orders"))["StreamEncryption"]
    assert result == {"EncryptionType": "KMS", "KeyId": "alias/k"}


@pytest.mark.parametrize("operation", ["DescribeStreamSummary", "ListTagsForStream"])
def test_not_found_in_sub_call_is_not_stream_deletion(
    stream: Any, read: ResourceReader, operation: str
) -> None:
    stream.add_error(f"kinesis:{operation}", "ResourceNotFoundException")

    result = read(STREAM, "orders")
    assert isinstance(result, ReadFailure)
    assert result.operation == f"kinesis:{operation}"


def test_consumer_is_read(consumer: Any, read: ResourceReader) -> None:
    expected = {"ConsumerName": "audit", "StreamARN": "arn:stream", "Tags": []}
    assert read(CONSUMER, CONSUMER_ARN) == LiveResource(expected)


def test_not_found_in_sub_call_is_not_consumer_deletion(consumer: Any, read: ResourceReader) -> None:
    consumer.add_error("kinesis:ListTagsForResource", "ResourceNotFoundException")

    result = read(CONSUMER, CONSUMER_ARN)
    assert isinstance(result, ReadFailure)
    assert result.operation == "kinesis:ListTagsForResource"
