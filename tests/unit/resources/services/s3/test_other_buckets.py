"""Directory buckets, table buckets with their tables, and vector buckets."""

from typing import Any

import pytest

from driftwarden.core.model import UnsupportedResource
from tests.support.resources.responses import (
    REGION,
    ResourceReader,
    StubResponses,
    assert_live,
    assert_unreadable,
)

DIRECTORY = "app--euc1-az1--x-s3"
TABLES = "arn:aws:s3tables:eu-central-1:111122223333:bucket/app"
TABLE_ARN = f"{TABLES}/table/0f1e2d3c"


@pytest.fixture
def directory(responses: StubResponses) -> StubResponses:
    responses["s3:HeadBucket"] = {}
    responses["sts:GetCallerIdentity"] = {
        "Account": "111122223333",
        "Arn": "arn:aws-cn:iam::111122223333:user/a",
    }
    responses["s3control:ListTagsForResource"] = {"Tags": [{"Key": "team", "Value": "red"}]}
    responses["s3:GetBucketEncryption"] = {}
    responses.add_error("s3:GetBucketLifecycleConfiguration", "NoSuchLifecycleConfiguration", status=404)
    responses["s3:ListBucketInventoryConfigurations"] = {}
    return responses


@pytest.fixture(autouse=True)
def unconfigured_tables(responses: StubResponses) -> None:
    for setting in (
        "BucketEncryption",
        "BucketMaintenanceConfiguration",
        "BucketReplication",
        "MaintenanceConfiguration",
    ):
        responses.add_error(f"s3tables:GetTable{setting}", "NotFoundException", status=404)


def test_directory_bucket_is_tagged_by_arn_in_callers_partition(
    directory: StubResponses, read: ResourceReader
) -> None:
    assert assert_live(read("AWS::S3Express::DirectoryBucket", DIRECTORY)) == {
        "BucketName": DIRECTORY,
        "DataRedundancy": "SingleAvailabilityZone",
        "LocationName": "euc1-az1",
        "Tags": [{"Key": "team", "Value": "red"}],
    }
    assert directory.get_requests("s3control:ListTagsForResource") == [
        {
            "AccountId": "111122223333",
            "ResourceArn": f"arn:aws-cn:s3express:{REGION}:111122223333:bucket/{DIRECTORY}",
        }
    ]


@pytest.mark.parametrize(
    ("operation", "code", "action"),
    [
        ("s3:HeadBucket", "403", "s3express:CreateSession"),
        ("sts:GetCallerIdentity", "AccessDenied", "sts:GetCallerIdentity"),
        ("s3control:ListTagsForResource", "AccessDenied", "s3express:ListTagsForResource"),
    ],
)
def test_denied_call_on_directory_bucket_names_iam_action(
    directory: StubResponses, read: ResourceReader, operation: str, code: str, action: str
) -> None:
    directory.add_error(operation, code, status=403)
    assert assert_unreadable(read("AWS::S3Express::DirectoryBucket", DIRECTORY)).action == action


def test_table_bucket_keeps_all_its_tags(responses: StubResponses, read: ResourceReader) -> None:
    responses["s3tables:GetTableBucket"] = {"name": "app"}
    responses["s3tables:ListTagsForResource"] = {"tags": {"b": "2", "aws:x": "y", "a": "1"}}
    assert assert_live(read("AWS::S3Tables::TableBucket", TABLES)) == {
        "TableBucketName": "app",
        "Tags": [{"Key": "b", "Value": "2"}, {"Key": "aws:x", "Value": "y"}, {"Key": "a", "Value": "1"}],
    }


def test_denied_tags_of_table_bucket_are_unreadable_and_never_empty(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["s3tables:GetTableBucket"] = {"name": "app"}
    responses.add_error("s3tables:ListTagsForResource", "AccessDeniedException", status=403)
    assert (
        assert_unreadable(read("AWS::S3Tables::TableBucket", TABLES)).action == "s3tables:ListTagsForResource"
    )


@pytest.mark.parametrize(
    ("physical_id", "request_params"),
    [
        (f"{TABLES}|sales|orders", {"tableBucketARN": TABLES, "namespace": "sales", "name": "orders"}),
        (f"{TABLES}|sales|orders|more", {"tableBucketARN": TABLES, "namespace": "sales", "name": "orders"}),
        (TABLE_ARN, {"tableArn": TABLE_ARN}),
    ],
)
def test_table_is_named_by_its_parts_or_by_its_arn(
    responses: StubResponses, read: ResourceReader, physical_id: str, request_params: dict[str, str]
) -> None:
    responses["s3tables:GetTable"] = {
        "name": "orders",
        "namespace": ["sales"],
        "format": "ICEBERG",
        "tableARN": TABLE_ARN,
    }
    responses["s3tables:ListTagsForResource"] = {"tags": {}}
    assert assert_live(read("AWS::S3Tables::Table", physical_id)) == {
        "TableBucketARN": TABLES,
        "Namespace": "sales",
        "Name": "orders",
        "TableName": "orders",
        "OpenTableFormat": "ICEBERG",
        "Format": "ICEBERG",
        "Tags": [],
    }
    assert responses.get_requests("s3tables:GetTable") == [request_params]
    assert responses.get_requests("s3tables:ListTagsForResource") == [{"resourceArn": TABLE_ARN}]


def test_table_response_without_its_name_is_unreadable(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["s3tables:GetTable"] = {}
    assert assert_unreadable(read("AWS::S3Tables::Table", TABLE_ARN)).empty_response


@pytest.mark.parametrize(
    ("resource_type", "physical_id"),
    [
        ("AWS::S3Tables::Table", f"{TABLES}|sales"),
        ("AWS::S3Tables::Table", TABLES),
        ("AWS::S3Tables::Namespace", TABLES),
        ("AWS::S3Tables::Namespace", f"{TABLES}|"),
    ],
)
def test_malformed_id_is_unsupported(
    responses: StubResponses, read: ResourceReader, resource_type: str, physical_id: str
) -> None:
    assert isinstance(read(resource_type, physical_id), UnsupportedResource)
    assert responses.calls == []


def test_namespace_has_only_identifiers(responses: StubResponses, read: ResourceReader) -> None:
    responses["s3tables:GetNamespace"] = {"namespace": ["sales"], "createdBy": "1", "ownerAccountId": "1"}
    assert assert_live(read("AWS::S3Tables::Namespace", f"{TABLES}|sales")) == {
        "TableBucketARN": TABLES,
        "Namespace": "sales",
    }
    assert responses.get_requests("s3tables:GetNamespace") == [
        {"tableBucketARN": TABLES, "namespace": "sales"}
    ]


@pytest.mark.parametrize(
    ("encryption", "expected"),
    [
        ({"sseType": "aws:kms", "kmsKeyArn": "arn:key"}, {"SseType": "aws:kms", "KmsKeyArn": "arn:key"}),
        ({"sseType": "AES256", "kmsKeyArn": "arn:key"}, {"SseType": "AES256"}),
        ({}, None),
    ],
)
def test_vector_bucket_key_requires_kms_encryption(
    responses: StubResponses,
    read: ResourceReader,
    encryption: dict[str, Any],
    expected: dict[str, str] | None,
) -> None:
    responses["s3vectors:GetVectorBucket"] = {
        "vectorBucket": {
            "vectorBucketName": "vec",
            "vectorBucketArn": "arn:vec-bucket-of-this-test",
            "encryptionConfiguration": encryption,
        }
    }
    responses["s3vectors:ListTagsForResource"] = {"tags": {"team": "red", "aws:x": "y"}}
    properties = assert_live(read("AWS::S3Vectors::VectorBucket", "vec"))
    assert properties.get("EncryptionConfiguration") == expected
    assert properties["Tags"] == [{"Key": "team", "Value": "red"}]


def test_vector_bucket_without_arn_skips_tags(responses: StubResponses, read: ResourceReader) -> None:
    responses["s3vectors:GetVectorBucket"] = {}
    assert assert_live(read("AWS::S3Vectors::VectorBucket", "vec")) == {"VectorBucketName": "vec"}


def test_directory_bucket_shows_configurations_that_are_declared(
    directory: StubResponses, read: ResourceReader
) -> None:
    rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}, "BucketKeyEnabled": True}
    directory["s3:GetBucketEncryption"] = {"ServerSideEncryptionConfiguration": {"Rules": [rule]}}
    directory["s3:GetBucketLifecycleConfiguration"] = {
        "Rules": [{"ID": "old", "Status": "Enabled", "Expiration": {"Days": 7}}]
    }
    declared: dict[str, Any] = {"BucketEncryption": {}, "LifecycleConfiguration": {}}

    properties = assert_live(read("AWS::S3Express::DirectoryBucket", DIRECTORY, declared))
    assert properties["BucketEncryption"] == {
        "ServerSideEncryptionConfiguration": [
            {"ServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}, "BucketKeyEnabled": True}
        ]
    }
    assert properties["LifecycleConfiguration"] == {
        "Rules": [{"Id": "old", "Status": "Enabled", "ExpirationInDays": 7}]
    }


LAKE = "arn:aws:s3tables:eu-central-1:111122223333:bucket/lake"


def test_table_bucket_shows_settings_that_are_declared(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["s3tables:GetTableBucket"] = {"name": "lake"}
    responses["s3tables:ListTagsForResource"] = {"tags": {}}
    responses["s3tables:GetTableBucketEncryption"] = {"encryptionConfiguration": {"sseAlgorithm": "AES256"}}
    responses["s3tables:GetTableBucketMaintenanceConfiguration"] = {
        "tableBucketARN": LAKE,
        "configuration": {
            "icebergUnreferencedFileRemoval": {
                "status": "enabled",
                "settings": {"icebergUnreferencedFileRemoval": {"unreferencedDays": 3, "nonCurrentDays": 10}},
            }
        },
    }
    responses.add_error("s3tables:GetTableBucketReplication", "NotFoundException", status=404)
    declared: dict[str, Any] = {
        "EncryptionConfiguration": {},
        "UnreferencedFileRemoval": {},
        "ReplicationConfiguration": {},
    }

    assert assert_live(read("AWS::S3Tables::TableBucket", LAKE, declared)) == {
        "EncryptionConfiguration": {"SSEAlgorithm": "AES256"},
        "TableBucketName": "lake",
        "Tags": [],
        "UnreferencedFileRemoval": {"Status": "Enabled", "UnreferencedDays": 3, "NoncurrentDays": 10},
    }


def test_table_maintenance_is_read(responses: StubResponses, read: ResourceReader) -> None:
    responses["s3tables:GetTable"] = {"name": "orders", "tableARN": f"{LAKE}/table/1"}
    responses["s3tables:ListTagsForResource"] = {"tags": {}}
    responses["s3tables:GetTableMaintenanceConfiguration"] = {
        "configuration": {
            "icebergCompaction": {
                "status": "disabled",
                "settings": {"icebergCompaction": {"targetFileSizeMB": 256}},
            }
        }
    }
    properties = assert_live(read("AWS::S3Tables::Table", f"{LAKE}|sales|orders", {"Compaction": {}}))

    assert properties["Compaction"] == {"Status": "Disabled", "TargetFileSizeMB": 256}
    (request,) = responses.get_requests("s3tables:GetTableMaintenanceConfiguration")
    assert request == {"tableBucketARN": LAKE, "namespace": "sales", "name": "orders"}
