"""Reader for S3 buckets, including missing and denied configurations."""

from datetime import UTC, datetime
from typing import Any

import pytest

from tests.support.memory.memory_aws import ACCOUNT
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live, assert_unreadable

NOT_CONFIGURED = {
    "GetBucketEncryption": "ServerSideEncryptionConfigurationNotFoundError",
    "GetBucketOwnershipControls": "OwnershipControlsNotFoundError",
    "GetPublicAccessBlock": "NoSuchPublicAccessBlockConfiguration",
    "GetBucketTagging": "NoSuchTagSet",
    "GetBucketLifecycleConfiguration": "NoSuchLifecycleConfiguration",
    "GetBucketCors": "NoSuchCORSConfiguration",
    "GetBucketWebsite": "NoSuchWebsiteConfiguration",
    "GetBucketReplication": "ReplicationConfigurationNotFoundError",
    "GetObjectLockConfiguration": "ObjectLockConfigurationNotFoundError",
}
ALWAYS_SUCCEED = (
    "HeadBucket",
    "GetBucketVersioning",
    "GetBucketLogging",
    "GetBucketNotificationConfiguration",
    "GetBucketAccelerateConfiguration",
    "ListBucketMetricsConfigurations",
    "ListBucketAnalyticsConfigurations",
    "ListBucketIntelligentTieringConfigurations",
    "ListBucketInventoryConfigurations",
)
PLACEHOLDERS = {
    "BucketName": "app",
    "VersioningConfiguration": {"Status": "Suspended"},
    "BucketEncryption": {"ServerSideEncryptionConfiguration": []},
    "OwnershipControls": {"Rules": []},
    "PublicAccessBlockConfiguration": {
        "BlockPublicAcls": False,
        "BlockPublicPolicy": False,
        "IgnorePublicAcls": False,
        "RestrictPublicBuckets": False,
    },
    "Tags": [],
    "LifecycleConfiguration": {"Rules": []},
    "CorsConfiguration": {"CorsRules": []},
    "WebsiteConfiguration": {},
    "LoggingConfiguration": {},
    "NotificationConfiguration": {"EventBridgeConfiguration": {"EventBridgeEnabled": False}},
    "ReplicationConfiguration": {},
    "ObjectLockConfiguration": {},
    "AccelerateConfiguration": {"AccelerationStatus": "Suspended"},
    "MetricsConfigurations": [],
    "AnalyticsConfigurations": [],
    "IntelligentTieringConfigurations": [],
    "InventoryConfigurations": [],
}
ACTIONS = {
    "HeadBucket": "s3:ListBucket",
    "GetBucketEncryption": "s3:GetEncryptionConfiguration",
    "GetBucketTagging": "s3:GetBucketTagging",
    "GetBucketLifecycleConfiguration": "s3:GetLifecycleConfiguration",
    "GetBucketReplication": "s3:GetReplicationConfiguration",
    "GetPublicAccessBlock": "s3:GetBucketPublicAccessBlock",
    "GetObjectLockConfiguration": "s3:GetBucketObjectLockConfiguration",
    "GetBucketNotificationConfiguration": "s3:GetBucketNotification",
    "GetBucketAccelerateConfiguration": "s3:GetAccelerateConfiguration",
    "ListBucketMetricsConfigurations": "s3:GetMetricsConfiguration",
    "ListBucketInventoryConfigurations": "s3:GetInventoryConfiguration",
}


@pytest.fixture
def bucket(responses: StubResponses) -> StubResponses:
    """A bucket on which nothing is configured."""
    for operation in ALWAYS_SUCCEED:
        responses[f"s3:{operation}"] = {}
    for operation, code in NOT_CONFIGURED.items():
        responses.add_error(f"s3:{operation}", code, status=404)
    responses["s3:GetBucketAbac"] = {}
    responses["s3:GetBucketDefaultStorageClass"] = {}
    responses["s3:ListBuckets"] = {"Buckets": [{"Name": "app"}]}
    responses.add_error("s3:GetBucketMetadataConfiguration", "MetadataConfigurationNotFound", status=404)
    return responses


def read_configuration(
    bucket: StubResponses, read: ResourceReader, operation: str, response: dict[str, Any], name: str
) -> Any:
    bucket[f"s3:{operation}"] = response
    properties = assert_live(read("AWS::S3::Bucket", "app"))
    assert {k: v for k, v in properties.items() if k not in (name, "ObjectLockEnabled")} == {
        k: v for k, v in PLACEHOLDERS.items() if k != name
    }
    return properties[name]


def test_bare_bucket_has_every_placeholder(bucket: StubResponses, read: ResourceReader) -> None:
    assert assert_live(read("AWS::S3::Bucket", "app")) == PLACEHOLDERS


@pytest.mark.parametrize(
    ("operation", "response", "name", "expected"),
    [
        ("GetBucketVersioning", {"Status": "Enabled"}, "VersioningConfiguration", {"Status": "Enabled"}),
        (
            "GetBucketEncryption",
            {
                "ServerSideEncryptionConfiguration": {
                    "Rules": [
                        {
                            "ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"},
                            "BucketKeyEnabled": False,
                            "BlockedEncryptionTypes": {"EncryptionType": ["SSE-C"]},
                        }
                    ]
                }
            },
            "BucketEncryption",
            {
                "ServerSideEncryptionConfiguration": [
                    {
                        "ServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"},
                        "BucketKeyEnabled": False,
                        "BlockedEncryptionTypes": {"EncryptionType": ["SSE-C"]},
                    }
                ]
            },
        ),
        (
            "GetPublicAccessBlock",
            {"PublicAccessBlockConfiguration": {"BlockPublicAcls": True}},
            "PublicAccessBlockConfiguration",
            {
                "BlockPublicAcls": True,
                "BlockPublicPolicy": False,
                "IgnorePublicAcls": False,
                "RestrictPublicBuckets": False,
            },
        ),
        (
            "GetBucketOwnershipControls",
            {"OwnershipControls": {"Rules": [{"ObjectOwnership": "ObjectWriter"}]}},
            "OwnershipControls",
            {"Rules": [{"ObjectOwnership": "ObjectWriter"}]},
        ),
        (
            "GetBucketCors",
            {
                "CORSRules": [
                    {"ID": "a", "AllowedMethods": ["GET"], "ExposeHeaders": ["x"], "MaxAgeSeconds": 0}
                ]
            },
            "CorsConfiguration",
            {"CorsRules": [{"Id": "a", "AllowedMethods": ["GET"], "ExposedHeaders": ["x"], "MaxAge": 0}]},
        ),
        (
            "GetBucketWebsite",
            {
                "IndexDocument": {"Suffix": "index.html"},
                "ErrorDocument": {"Key": "error.html"},
                "RoutingRules": [{"Condition": {"KeyPrefixEquals": "a"}, "Redirect": {"HostName": "b"}}],
            },
            "WebsiteConfiguration",
            {
                "IndexDocument": "index.html",
                "ErrorDocument": "error.html",
                "RoutingRules": [
                    {"RoutingRuleCondition": {"KeyPrefixEquals": "a"}, "RedirectRule": {"HostName": "b"}}
                ],
            },
        ),
        (
            "GetBucketLogging",
            {
                "LoggingEnabled": {
                    "TargetBucket": "logs",
                    "TargetPrefix": "",
                    "TargetObjectKeyFormat": {"SimplePrefix": {}},
                }
            },
            "LoggingConfiguration",
            {
                "DestinationBucketName": "logs",
                "LogFilePrefix": "",
                "TargetObjectKeyFormat": {"SimplePrefix": {}},
            },
        ),
        (
            "GetObjectLockConfiguration",
            {
                "ObjectLockConfiguration": {
                    "ObjectLockEnabled": "Enabled",
                    "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 7}},
                }
            },
            "ObjectLockConfiguration",
            {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 7}}},
        ),
        (
            "GetBucketAccelerateConfiguration",
            {"Status": "Enabled"},
            "AccelerateConfiguration",
            {"AccelerationStatus": "Enabled"},
        ),
        (
            "ListBucketAnalyticsConfigurations",
            {
                "AnalyticsConfigurationList": [
                    {
                        "Id": "a",
                        "Filter": {"Tag": {"Key": "k", "Value": "v"}},
                        "StorageClassAnalysis": {
                            "DataExport": {
                                "OutputSchemaVersion": "V_1",
                                "Destination": {
                                    "S3BucketDestination": {"Format": "CSV", "Bucket": "arn:aws:s3:::out"}
                                },
                            }
                        },
                    }
                ]
            },
            "AnalyticsConfigurations",
            [
                {
                    "Id": "a",
                    "TagFilters": [{"Key": "k", "Value": "v"}],
                    "StorageClassAnalysis": {
                        "DataExport": {
                            "OutputSchemaVersion": "V_1",
                            "Destination": {"Format": "CSV", "BucketArn": "arn:aws:s3:::out"},
                        }
                    },
                }
            ],
        ),
        (
            "ListBucketIntelligentTieringConfigurations",
            {
                "IntelligentTieringConfigurationList": [
                    {
                        "Id": "a",
                        "Status": "Enabled",
                        "Filter": {"Prefix": "p"},
                        "Tierings": [{"Days": 90, "AccessTier": "ARCHIVE_ACCESS"}],
                    }
                ]
            },
            "IntelligentTieringConfigurations",
            [
                {
                    "Id": "a",
                    "Status": "Enabled",
                    "Prefix": "p",
                    "Tierings": [{"Days": 90, "AccessTier": "ARCHIVE_ACCESS"}],
                }
            ],
        ),
        (
            "ListBucketInventoryConfigurations",
            {
                "InventoryConfigurationList": [
                    {
                        "Id": "a",
                        "IsEnabled": False,
                        "IncludedObjectVersions": "All",
                        "Filter": {"Prefix": "p"},
                        "Schedule": {"Frequency": "Daily"},
                        "Destination": {
                            "S3BucketDestination": {
                                "AccountId": "111122223333",
                                "Bucket": "arn:aws:s3:::out",
                                "Format": "CSV",
                                "Encryption": {"SSES3": {}},
                            }
                        },
                    }
                ]
            },
            "InventoryConfigurations",
            [
                {
                    "Id": "a",
                    "Enabled": False,
                    "IncludedObjectVersions": "All",
                    "Prefix": "p",
                    "ScheduleFrequency": "Daily",
                    "Destination": {
                        "BucketAccountId": "111122223333",
                        "BucketArn": "arn:aws:s3:::out",
                        "Format": "CSV",
                    },
                }
            ],
        ),
    ],
)
def test_each_configuration_reads_back_in_cloudformation_shape(
    bucket: StubResponses,
    read: ResourceReader,
    operation: str,
    response: dict[str, Any],
    name: str,
    expected: object,
) -> None:
    assert read_configuration(bucket, read, operation, response, name) == expected


def test_tags_are_sorted_without_system_tags(bucket: StubResponses, read: ResourceReader) -> None:
    tags = [{"Key": "team", "Value": "red"}, {"Key": "aws:x", "Value": "y"}, {"Key": "Env", "Value": "p"}]
    assert read_configuration(bucket, read, "GetBucketTagging", {"TagSet": tags}, "Tags") == [
        {"Key": "Env", "Value": "p"},
        {"Key": "team", "Value": "red"},
    ]


def read_lifecycle_rule(bucket: StubResponses, read: ResourceReader, **fields: Any) -> Any:
    response = {"Rules": [{"Status": "Enabled", **fields}]}
    configuration = read_configuration(
        bucket, read, "GetBucketLifecycleConfiguration", response, "LifecycleConfiguration"
    )
    return {k: v for k, v in configuration["Rules"][0].items() if k != "Status"}


def test_lifecycle_rule_is_flattened(bucket: StubResponses, read: ResourceReader) -> None:
    assert read_lifecycle_rule(
        bucket,
        read,
        ID="a",
        Expiration={"Date": datetime(2024, 1, 2, 3, 4, 5, tzinfo=UTC), "ExpiredObjectDeleteMarker": False},
        Transitions=[{"Days": 0, "StorageClass": "GLACIER"}],
        NoncurrentVersionTransitions=[{"NoncurrentDays": 30, "StorageClass": "GLACIER"}],
        NoncurrentVersionExpiration={"NoncurrentDays": 60},
        AbortIncompleteMultipartUpload={"DaysAfterInitiation": 7},
    ) == {
        "Id": "a",
        "ExpirationDate": "2024-01-02T03:04:05.000Z",
        "ExpiredObjectDeleteMarker": False,
        "Transitions": [{"TransitionInDays": 0, "StorageClass": "GLACIER"}],
        "NoncurrentVersionTransitions": [{"TransitionInDays": 30, "StorageClass": "GLACIER"}],
        "NoncurrentVersionExpiration": {"NoncurrentDays": 60},
        "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 7},
    }


@pytest.mark.parametrize(
    ("api_filter", "expected"),
    [
        ({"Prefix": ""}, {"Prefix": ""}),
        ({"Tag": {"Key": "k", "Value": "v"}}, {"TagFilters": [{"Key": "k", "Value": "v"}]}),
        ({"ObjectSizeGreaterThan": 0}, {"ObjectSizeGreaterThan": 0}),
        (
            {"And": {"Prefix": "a/", "Tags": [{"Key": "b", "Value": "2"}, {"Key": "a", "Value": "1"}]}},
            {"Prefix": "a/", "TagFilters": [{"Key": "b", "Value": "2"}, {"Key": "a", "Value": "1"}]},
        ),
    ],
)
def test_lifecycle_filter_is_flattened(
    bucket: StubResponses, read: ResourceReader, api_filter: dict[str, Any], expected: dict[str, Any]
) -> None:
    assert read_lifecycle_rule(bucket, read, Filter=api_filter) == {"Filter": expected}


def test_empty_lifecycle_filter_is_omitted(bucket: StubResponses, read: ResourceReader) -> None:
    assert read_lifecycle_rule(bucket, read, Filter={}) == {}


def test_notifications_name_their_targets_and_rules_as_in_cloudformation(
    bucket: StubResponses, read: ResourceReader
) -> None:
    response = {
        "EventBridgeConfiguration": {},
        "TopicConfigurations": [],
        "QueueConfigurations": [{"QueueArn": "arn:q", "Events": ["a", "b"], "Filter": {}}],
        "LambdaFunctionConfigurations": [
            {
                "Id": "f",
                "LambdaFunctionArn": "arn:f",
                "Events": ["a"],
                "Filter": {"Key": {"FilterRules": [{"Name": "prefix", "Value": "p"}]}},
            }
        ],
    }
    name = "NotificationConfiguration"
    assert read_configuration(bucket, read, "GetBucketNotificationConfiguration", response, name) == {
        "EventBridgeConfiguration": {"EventBridgeEnabled": True},
        "QueueConfigurations": [{"Queue": "arn:q", "Events": ["a", "b"], "Filter": {}}],
        "LambdaConfigurations": [
            {
                "Id": "f",
                "Function": "arn:f",
                "Event": "a",
                "Filter": {"S3Key": {"Rules": [{"Name": "prefix", "Value": "p"}]}},
            }
        ],
    }


@pytest.mark.parametrize(
    ("api_filter", "expected"),
    [
        ({"Prefix": "p"}, {"Prefix": "p"}),
        ({"Tag": {"Key": "k", "Value": "v"}}, {"TagFilter": {"Key": "k", "Value": "v"}}),
        (
            {"And": {"Prefix": "p", "Tags": [{"Key": "k", "Value": "v"}]}},
            {"And": {"Prefix": "p", "TagFilters": [{"Key": "k", "Value": "v"}]}},
        ),
    ],
)
def test_replication_rule_keeps_form_of_its_filter(
    bucket: StubResponses, read: ResourceReader, api_filter: dict[str, Any], expected: dict[str, Any]
) -> None:
    rule = {
        "ID": "a",
        "Priority": 0,
        "Status": "Enabled",
        "Filter": api_filter,
        "Destination": {"Bucket": "arn:aws:s3:::copy", "EncryptionConfiguration": {}},
        "DeleteMarkerReplication": {"Status": "Disabled"},
        "ExistingObjectReplication": {"Status": "Enabled"},
    }
    response = {"ReplicationConfiguration": {"Role": "arn:role", "Rules": [rule]}}
    assert read_configuration(bucket, read, "GetBucketReplication", response, "ReplicationConfiguration") == {
        "Role": "arn:role",
        "Rules": [
            {
                "Id": "a",
                "Priority": 0,
                "Status": "Enabled",
                "Filter": expected,
                "Destination": {"Bucket": "arn:aws:s3:::copy"},
                "DeleteMarkerReplication": {"Status": "Disabled"},
            }
        ],
    }


def test_all_pages_of_list_of_configurations_are_read(bucket: StubResponses, read: ResourceReader) -> None:
    bucket["s3:ListBucketMetricsConfigurations"] = [
        {"MetricsConfigurationList": [{"Id": "a"}], "IsTruncated": True, "NextContinuationToken": "2"},
        {
            "MetricsConfigurationList": [{"Id": "b", "Filter": {"AccessPointArn": "arn:ap"}}],
            "IsTruncated": False,
        },
    ]
    assert assert_live(read("AWS::S3::Bucket", "app"))["MetricsConfigurations"] == [
        {"Id": "a"},
        {"Id": "b", "AccessPointArn": "arn:ap"},
    ]
    assert bucket.get_requests("s3:ListBucketMetricsConfigurations")[1] == {
        "Bucket": "app",
        "ExpectedBucketOwner": ACCOUNT,
        "ContinuationToken": "2",
    }


def test_forbidden_bucket_is_unreadable(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("s3:HeadBucket", "403", status=403)
    responses["s3:ListBuckets"] = {"Buckets": [{"Name": "app"}]}
    assert assert_unreadable(read("AWS::S3::Bucket", "app")).action == "s3:ListBucket"


@pytest.mark.parametrize(("operation", "action"), ACTIONS.items())
def test_any_denied_configuration_is_unreadable_and_names_iam_action(
    bucket: StubResponses, read: ResourceReader, operation: str, action: str
) -> None:
    bucket.add_error(f"s3:{operation}", "AccessDenied", status=403)
    assert assert_unreadable(read("AWS::S3::Bucket", "app")).action == action


@pytest.mark.parametrize("operation", [*NOT_CONFIGURED, *ALWAYS_SUCCEED])
def test_throttling_is_unreadable(bucket: StubResponses, read: ResourceReader, operation: str) -> None:
    bucket.add_error(f"s3:{operation}", "SlowDown", status=503)
    assert assert_unreadable(read("AWS::S3::Bucket", "app")).code == "SlowDown"


def test_unrelated_not_configured_code_is_unreadable(bucket: StubResponses, read: ResourceReader) -> None:
    bucket.add_error("s3:GetBucketTagging", "NoSuchCORSConfiguration", status=404)
    assert assert_unreadable(read("AWS::S3::Bucket", "app")).operation == "s3:GetBucketTagging"


def test_unsupported_feature_counts_as_disabled(bucket: StubResponses, read: ResourceReader) -> None:
    bucket.add_error("s3:GetBucketAccelerateConfiguration", "MethodNotAllowed", status=405)
    assert assert_live(read("AWS::S3::Bucket", "app")) == PLACEHOLDERS


def test_event_hold_is_read_if_declared(bucket: StubResponses, read: ResourceReader) -> None:
    retention = {"Mode": "GOVERNANCE", "Days": 7, "DefaultEventHold": {"Days": 1}}
    lock = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": retention}}
    without = {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 7}}
    bucket["s3:GetObjectLockConfiguration"] = {"ObjectLockConfiguration": lock}

    properties = assert_live(read("AWS::S3::Bucket", "app", {"ObjectLockConfiguration": lock}))
    assert properties["ObjectLockConfiguration"] == lock

    properties = assert_live(read("AWS::S3::Bucket", "app"))
    assert properties["ObjectLockConfiguration"]["Rule"]["DefaultRetention"] == {
        "Mode": "GOVERNANCE",
        "Days": 7,
    }

    bucket["s3:GetObjectLockConfiguration"] = {"ObjectLockConfiguration": {**lock, "Rule": without}}
    properties = assert_live(read("AWS::S3::Bucket", "app", {"ObjectLockConfiguration": lock}))
    assert properties["ObjectLockConfiguration"]["Rule"]["DefaultRetention"]["DefaultEventHold"] is None


def test_abac_and_metadata_are_read_although_undeclared(bucket: StubResponses, read: ResourceReader) -> None:
    tables = {
        "DestinationResult": {"TableBucketArn": "arn:b", "TableBucketType": "aws"},
        "JournalTableConfigurationResult": {
            "TableStatus": "ACTIVE",
            "TableName": "journal",
            "RecordExpiration": {"Expiration": "ENABLED", "Days": 30},
        },
    }
    bucket["s3:GetBucketAbac"] = {"AbacStatus": {"Status": "Enabled"}}
    bucket["s3:GetBucketMetadataConfiguration"] = {
        "GetBucketMetadataConfigurationResult": {"MetadataConfigurationResult": tables}
    }
    properties = assert_live(read("AWS::S3::Bucket", "app"))
    assert properties["AbacStatus"] == "Enabled"
    assert properties["MetadataConfiguration"] == {
        "Destination": {"TableBucketArn": "arn:b", "TableBucketType": "aws"},
        "JournalTableConfiguration": {
            "TableName": "journal",
            "RecordExpiration": {"Expiration": "ENABLED", "Days": 30},
        },
    }


def test_older_metadata_configuration_is_not_read_as_a_newer_one(
    bucket: StubResponses, read: ResourceReader
) -> None:
    bucket["s3:GetBucketMetadataTableConfiguration"] = {}
    assert_live(read("AWS::S3::Bucket", "app", {"MetadataTableConfiguration": {}}))
    assert not bucket.get_requests("s3:GetBucketMetadataConfiguration")
