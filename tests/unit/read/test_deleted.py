"""Only the main call can report a resource as deleted."""

from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.aws.clients import Clients
from driftwarden.core.model import (
    DeletedResource,
    ReadFailure,
    ReadResult,
    ResourceState,
    UnsupportedResource,
)
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import read_resource
from driftwarden.read.quotas import RateLimiter
from tests.support.memory.memory_aws import build_client_error

BUCKET = "arn:aws:s3tables:eu-west-1:123456789012:bucket/b"


def read(
    kind: str,
    physical_id: str,
    responses: dict[str, Any],
    monkeypatch: pytest.MonkeyPatch,
    **properties: Any,
) -> ReadResult:
    """Read a resource with stubbed responses per operation; a string is an error code."""

    def call(client: Any, operation: str, params: Any) -> Any:
        response = responses[operation]
        if isinstance(response, str):
            raise build_client_error(response, operation, message="no")
        return response

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    record = ResourceState(
        logical_id="It", resource_type=kind, physical_id=physical_id, properties=properties
    )
    return read_resource(
        record, ReadAccess(region="eu-west-1", clients=Clients(), rate_limiter=RateLimiter()), {}
    )


@pytest.mark.parametrize(
    ("kind", "responses", "operation"),
    [
        (
            "AWS::SQS::Queue",
            {"GetQueueAttributes": {"Attributes": {"QueueArn": "q"}}, "ListQueueTags": "QueueDoesNotExist"},
            "sqs:ListQueueTags",
        ),
        (
            "AWS::SSM::Parameter",
            {"GetParameter": {"Parameter": {"Name": "p"}}, "DescribeParameters": "ParameterNotFound"},
            "ssm:DescribeParameters",
        ),
        (
            "AWS::Lambda::MicrovmImage",
            {"GetMicrovmImage": {"name": "i", "imageArn": "a"}, "ListTags": "ResourceNotFoundException"},
            "lambda-microvms:ListTags",
        ),
        (
            "AWS::DynamoDB::GlobalTable",
            {
                "DescribeTable": {
                    "Table": {"TableName": "t", "TableArn": "arn:aws:dynamodb:eu-west-1::table/t"}
                },
                "DescribeTimeToLive": "ResourceNotFoundException",
                "DescribeContinuousBackups": "ResourceNotFoundException",
                "DescribeContributorInsights": "ResourceNotFoundException",
                "DescribeKinesisStreamingDestination": "ResourceNotFoundException",
                "ListTagsOfResource": "ResourceNotFoundException",
            },
            "dynamodb:ListTagsOfResource",
        ),
    ],
)
def test_not_found_in_sub_call_is_read_failure(
    kind: str, responses: dict[str, Any], operation: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    result = read(kind, "it", responses, monkeypatch)
    assert isinstance(result, ReadFailure)
    assert operation in result.reason
    assert result.operation == operation


def test_not_found_in_main_call_is_deletion(monkeypatch: pytest.MonkeyPatch) -> None:
    assert (
        read("AWS::SQS::Queue", "u", {"GetQueueAttributes": "QueueDoesNotExist"}, monkeypatch)
        == DeletedResource()
    )


@pytest.mark.parametrize("physical_id", ["b|sales|orders", "arn:aws:s3:::b|sales|orders"])
def test_malformed_table_id_is_unsupported(physical_id: str, monkeypatch: pytest.MonkeyPatch) -> None:
    responses = {"GetTable": "NotFoundException"}
    assert isinstance(read("AWS::S3Tables::Table", physical_id, responses, monkeypatch), UnsupportedResource)


def test_malformed_table_bucket_id_is_unsupported(monkeypatch: pytest.MonkeyPatch) -> None:
    responses = {"GetTableBucket": "NotFoundException"}
    assert isinstance(read("AWS::S3Tables::TableBucket", "b", responses, monkeypatch), UnsupportedResource)
    assert read("AWS::S3Tables::TableBucket", BUCKET, responses, monkeypatch) == DeletedResource()
