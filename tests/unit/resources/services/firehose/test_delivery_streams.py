"""Firehose delivery streams."""

from typing import Any

import pytest

from driftwarden.core.model import LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

TYPE = "AWS::KinesisFirehose::DeliveryStream"


@pytest.fixture
def firehose(responses: StubResponses) -> Any:
    responses["firehose:DescribeDeliveryStream"] = {"DeliveryStreamDescription": build_description()}
    responses["firehose:ListTagsForDeliveryStream"] = {"Tags": []}
    return responses


def build_description(**destination: Any) -> dict[str, Any]:
    return {
        "DeliveryStreamName": "clicks",
        "DeliveryStreamType": "DirectPut",
        "Destinations": [{"DestinationId": "1", **destination}],
    }


def read_destination(firehose: Any, read: ResourceReader, kind: str, description: dict[str, Any]) -> Any:
    response = {
        "DeliveryStreamDescription": build_description(**{f"{kind}DestinationDescription": description})
    }
    firehose["firehose:DescribeDeliveryStream"] = response
    return assert_live(read(TYPE, "clicks"))[f"{kind}DestinationConfiguration"]


def test_extended_s3_destination_has_all_of_its_blocks(firehose: Any, read: ResourceReader) -> None:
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


def test_extended_s3_destination_takes_precedence(firehose: Any, read: ResourceReader) -> None:
    firehose["firehose:DescribeDeliveryStream"]["DeliveryStreamDescription"] = build_description(
        ExtendedS3DestinationDescription={"BucketARN": "arn:b"},
        S3DestinationDescription={"BucketARN": "arn:b"},
    )
    result = assert_live(read(TYPE, "clicks"))
    assert "ExtendedS3DestinationConfiguration" in result
    assert "S3DestinationConfiguration" not in result


def test_redshift_buckets_use_cloudformation_names(firehose: Any, read: ResourceReader) -> None:
    description = {"Username": "loader", "S3DestinationDescription": {"BucketARN": "arn:b"}}
    result = read_destination(firehose, read, "Redshift", description)
    assert result["Username"] == "loader"
    assert result["S3Configuration"]["BucketARN"] == "arn:b"


def test_opensearch_vpc_id_is_omitted(firehose: Any, read: ResourceReader) -> None:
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


def test_http_destination_has_no_bucket(firehose: Any, read: ResourceReader) -> None:
    description = {"RoleARN": "arn:role", "S3DestinationDescription": {"BucketARN": "arn:b"}}
    assert read_destination(firehose, read, "HttpEndpoint", description) == {"RoleARN": "arn:role"}


def test_source_encryption_and_tags(firehose: Any, read: ResourceReader) -> None:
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


def test_not_found_in_sub_call_is_not_stream_deletion(firehose: Any, read: ResourceReader) -> None:
    firehose.add_error("firehose:ListTagsForDeliveryStream", "ResourceNotFoundException")

    result = read(TYPE, "clicks")
    assert isinstance(result, ReadFailure)
    assert result.operation == "firehose:ListTagsForDeliveryStream"
