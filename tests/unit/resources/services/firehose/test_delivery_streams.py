"""Firehose delivery streams."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.core.model import LiveResource, ReadFailure

TYPE = "AWS::KinesisFirehose::DeliveryStream"


@pytest.fixture
def firehose(responses: Any) -> Any:
    responses["firehose:DescribeDeliveryStream"] = {"DeliveryStreamDescription": build_description()}
    responses["firehose:ListTagsForDeliveryStream"] = {"Tags": []}
    return responses


def build_description(**destination: Any) -> dict[str, Any]:
    return {
        "DeliveryStreamName": "clicks",
        "DeliveryStreamType": "DirectPut",
        "Destinations": [{"DestinationId": "1", **destination}],
    }


def read_destination(firehose: Any, read: Any, kind: str, description: dict[str, Any]) -> Any:
    response = {
        "DeliveryStreamDescription": build_description(**{f"{kind}DestinationDescription": description})
    }
    firehose["firehose:DescribeDeliveryStream"] = response
    return read(TYPE, "clicks").properties[f"{kind}DestinationConfiguration"]


def test_extended_s3_destination_has_all_of_its_blocks(firehose: Any, read: Any) -> None:
    description = {
        "RoleARN": "arn:role",
        "BucketARN": "arn:bucket",
        "BufferingHints": {},
        "FileExtension": ".json",
        "DataFormatConversionConfiguration": {
            "Enabled": True,
            "OutputFormatConfiguration": {"Serializer": {}},
        },
        "S3BackupDescription": {"BucketARN": "arn:backup"},
    }
    assert read_destination(firehose, read, "ExtendedS3", description) == {
        "RoleARN": "arn:role",
        "BucketARN": "arn:bucket",
        "EncryptionConfiguration": {},
        "CloudWatchLoggingOptions": {},
        "ProcessingConfiguration": {},
        "DataFormatConversionConfiguration": {"Enabled": True},
        "DynamicPartitioningConfiguration": {},
        "S3BackupConfiguration": {
            "BucketARN": "arn:backup",
            "EncryptionConfiguration": {},
            "CloudWatchLoggingOptions": {},
        },
    }


def test_extended_s3_destination_takes_precedence(firehose: Any, read: Any) -> None:
    firehose["firehose:DescribeDeliveryStream"]["DeliveryStreamDescription"] = build_description(
        ExtendedS3DestinationDescription={"BucketARN": "arn:b"},
        S3DestinationDescription={"BucketARN": "arn:b"},
    )
    result = read(TYPE, "clicks").properties
    assert "ExtendedS3DestinationConfiguration" in result
    assert "S3DestinationConfiguration" not in result


def test_redshift_buckets_use_cloudformation_names(firehose: Any, read: Any) -> None:
    description = {"Username": "loader", "S3DestinationDescription": {"BucketARN": "arn:b"}}
    result = read_destination(firehose, read, "Redshift", description)
    assert result["Username"] == "loader"
    assert result["S3Configuration"]["BucketARN"] == "arn:b"


def test_opensearch_vpc_id_is_omitted(firehose: Any, read: Any) -> None:
    vpc = {"VpcId": "vpc-1", "SubnetIds": ["subnet-1"]}
    description = {
        "IndexName": "i",
        "VpcConfigurationDescription": vpc,
        "ProcessingConfiguration": {"Processors": [{}]},
        "BufferingHints": {},
    }
    assert read_destination(firehose, read, "Amazonopensearchservice", description) == {
        "IndexName": "i",
        "VpcConfiguration": {"SubnetIds": ["subnet-1"]},
        "ProcessingConfiguration": {"Processors": [{}]},
    }


def test_http_destination_has_no_bucket(firehose: Any, read: Any) -> None:
    description = {"RoleARN": "arn:role", "S3DestinationDescription": {"BucketARN": "arn:b"}}
    assert read_destination(firehose, read, "HttpEndpoint", description) == {"RoleARN": "arn:role"}


def test_source_encryption_and_tags(firehose: Any, read: Any) -> None:
    firehose["firehose:DescribeDeliveryStream"]["DeliveryStreamDescription"] |= {
        "Destinations": [],
        "Source": {
            "KinesisStreamSourceDescription": {"KinesisStreamARN": "arn:stream", "RoleARN": "arn:role"}
        },
        "DeliveryStreamEncryptionConfiguration": {"KeyType": "AWS_OWNED_CMK", "Status": "ENABLED"},
    }
    assert read(TYPE, "clicks") == LiveResource(
        {
            "DeliveryStreamName": "clicks",
            "DeliveryStreamType": "DirectPut",
            "KinesisStreamSourceConfiguration": {"KinesisStreamARN": "arn:stream", "RoleARN": "arn:role"},
            "DeliveryStreamEncryptionConfigurationInput": {"KeyType": "AWS_OWNED_CMK"},
            "Tags": [],
        }
    )


def test_not_found_in_sub_call_is_not_stream_deletion(firehose: Any, read: Any) -> None:
    firehose.add_error("firehose:ListTagsForDeliveryStream", "ResourceNotFoundException")

    result = read(TYPE, "clicks")
    assert isinstance(result, ReadFailure)
    assert result.operation == "firehose:ListTagsForDeliveryStream"
