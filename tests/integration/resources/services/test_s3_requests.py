"""S3 revert requests for features that emulators lack, validated against the service model."""

from dataclasses import dataclass
from typing import Any

import pytest

from driftwarden.core.model import ABSENT
from tests.support.reverts.buckets import (
    ACCOUNT,
    BUCKET,
    EXPIRATION_RULE,
    NAME,
    OBJECT_CREATED_NOTIFICATION,
    ROLE,
    TOPIC,
    TRANSITION_RULE,
    WEBSITE,
)
from tests.support.reverts.requests import Requests, capture_writes, get_request_field
from tests.support.scanners import make_record


class TestWithoutAnEmulator:
    @staticmethod
    def revert(responses: dict[str, Any], **desired: Any) -> Requests:
        return capture_writes(make_record("S3::Bucket", physical_id=BUCKET), responses, desired)

    def test_replication_rule_keeps_unmodeled_fields(self) -> None:
        first, second = build_live_rule("first", Priority=1), build_live_rule("second", Priority=2)
        responses = {
            "GetBucketReplication": {"ReplicationConfiguration": {"Role": ROLE, "Rules": [first, second]}}
        }
        requests = self.revert(
            responses,
            ReplicationConfiguration={
                "Role": ROLE,
                "Rules": [
                    build_baseline_rule("first", Priority=7),
                    build_baseline_rule("second", Priority=2),
                ],
            },
        )
        assert get_request_field(requests, "PutBucketReplication", "ReplicationConfiguration") == {
            "Role": ROLE,
            "Rules": [{**first, "Priority": 7}, second],
        }

    @pytest.mark.parametrize("empty_value", [{}, None, ABSENT])
    def test_added_replication_is_deleted(self, empty_value: Any) -> None:
        responses = {
            "GetBucketReplication": {
                "ReplicationConfiguration": {"Role": ROLE, "Rules": [build_live_rule("first")]}
            }
        }
        assert self.revert(responses, ReplicationConfiguration=empty_value) == [
            ("DeleteBucketReplication", NAME)
        ]

    @pytest.mark.parametrize("empty_value", [{}, None, ABSENT])
    def test_empty_website_is_never_put(self, empty_value: Any) -> None:
        responses = {"GetBucketWebsite": WEBSITE}
        assert self.revert(responses, WebsiteConfiguration=empty_value) == [("DeleteBucketWebsite", NAME)]

    def test_acceleration_without_status_is_suspended(self) -> None:
        responses = {"GetBucketAccelerateConfiguration": {"Status": "Enabled"}}
        requests = self.revert(responses, AccelerateConfiguration={})
        assert get_request_field(requests, "PutBucketAccelerateConfiguration", "AccelerateConfiguration") == {
            "Status": "Suspended"
        }

    def test_retention_is_reverted(self) -> None:
        lock = {
            "ObjectLockEnabled": "Enabled",
            "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 30}},
        }
        responses = {
            "GetObjectLockConfiguration": {"ObjectLockConfiguration": {"ObjectLockEnabled": "Enabled"}}
        }
        requests = self.revert(responses, ObjectLockConfiguration=lock)
        assert get_request_field(requests, "PutObjectLockConfiguration", "ObjectLockConfiguration") == lock

    def test_retention_keeps_an_undeclared_event_hold(self) -> None:
        def build_lock(**retention: Any) -> dict[str, Any]:
            return {
                "ObjectLockEnabled": "Enabled",
                "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", **retention}},
            }

        live = build_lock(Days=1, DefaultEventHold={"Days": 7})
        responses = {"GetObjectLockConfiguration": {"ObjectLockConfiguration": live}}
        requests = self.revert(responses, ObjectLockConfiguration=build_lock(Days=30))
        sent = get_request_field(requests, "PutObjectLockConfiguration", "ObjectLockConfiguration")
        assert sent == build_lock(Days=30, DefaultEventHold={"Days": 7})

    def test_added_retention_is_removed_by_omission(self) -> None:
        live = {
            "ObjectLockEnabled": "Enabled",
            "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}},
        }
        requests = self.revert(
            {"GetObjectLockConfiguration": {"ObjectLockConfiguration": live}},
            ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"},
        )
        assert get_request_field(requests, "PutObjectLockConfiguration", "ObjectLockConfiguration") == {
            "ObjectLockEnabled": "Enabled"
        }

    def test_versioning_is_enabled_before_replication_and_suspended_after_it(self) -> None:
        desired = {"Role": ROLE, "Rules": [build_baseline_rule("first")]}
        on = self.revert({}, VersioningConfiguration={"Status": "Enabled"}, ReplicationConfiguration=desired)
        assert [name for name, _ in on] == ["PutBucketVersioning", "PutBucketReplication"]
        responses = {
            "GetBucketVersioning": {"Status": "Enabled"},
            "GetBucketReplication": {
                "ReplicationConfiguration": {"Role": ROLE, "Rules": [build_live_rule("first")]}
            },
        }
        off = self.revert(
            responses, VersioningConfiguration={"Status": "Suspended"}, ReplicationConfiguration={}
        )
        assert [name for name, _ in off] == ["DeleteBucketReplication", "PutBucketVersioning"]

    def test_logging_keeps_target_grants(self) -> None:
        grants = [{"Grantee": {"Type": "Group", "URI": "http://example.com/group"}, "Permission": "READ"}]
        live = {"TargetBucket": "logs", "TargetPrefix": "elsewhere/", "TargetGrants": grants}
        requests = self.revert(
            {"GetBucketLogging": {"LoggingEnabled": live}},
            LoggingConfiguration={"DestinationBucketName": "logs", "LogFilePrefix": "log/"},
        )
        assert get_request_field(requests, "PutBucketLogging", "BucketLoggingStatus.LoggingEnabled") == {
            **live,
            "TargetPrefix": "log/",
        }

    def test_undrifted_lifecycle_rule_is_resent_unchanged(self) -> None:
        odd = {**TRANSITION_RULE, "Filter": {"And": {"Prefix": "raw/"}}}
        rules = [{**EXPIRATION_RULE, "Expiration": {"Days": 9}}, odd]
        keep = {"Id": "keep", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "ExpirationInDays": 90}
        move = {
            "Id": "move",
            "Status": "Enabled",
            "Filter": {"Prefix": "raw/"},
            "Transitions": [{"StorageClass": "GLACIER", "TransitionInDays": 30}],
            "NoncurrentVersionExpiration": {"NoncurrentDays": 7},
        }
        requests = self.revert(
            {
                "GetBucketLifecycleConfiguration": {
                    "Rules": rules,
                    "TransitionDefaultMinimumObjectSize": "varies_by_storage_class",
                }
            },
            LifecycleConfiguration={
                "Rules": [keep, move],
                "TransitionDefaultMinimumObjectSize": "varies_by_storage_class",
            },
        )
        assert get_request_field(
            requests, "PutBucketLifecycleConfiguration", "LifecycleConfiguration.Rules"
        ) == [
            EXPIRATION_RULE,
            odd,
        ]
        size = get_request_field(
            requests, "PutBucketLifecycleConfiguration", "TransitionDefaultMinimumObjectSize"
        )
        assert size == "varies_by_storage_class"

    def test_lifecycle_request_does_not_refill_a_removed_minimum_size(self) -> None:
        live = {"Rules": [EXPIRATION_RULE], "TransitionDefaultMinimumObjectSize": "varies_by_storage_class"}
        rule = {"Id": "keep", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "ExpirationInDays": 90}
        ((_, request),) = self.revert(
            {"GetBucketLifecycleConfiguration": live}, LifecycleConfiguration={"Rules": [rule]}
        )
        assert "TransitionDefaultMinimumObjectSize" not in request

    @pytest.mark.parametrize(
        ("template", "expected"),
        [
            ({"Prefix": "a/"}, {"Filter": {"Prefix": "a/"}}),
            ({"ObjectSizeLessThan": 5}, {"Filter": {"ObjectSizeLessThan": 5}}),
            (
                {"Prefix": "a/", "TagFilters": [{"Key": "k", "Value": "v"}]},
                {"Filter": {"And": {"Prefix": "a/", "Tags": [{"Key": "k", "Value": "v"}]}}},
            ),
            ({}, {"Filter": {}}),
        ],
    )
    def test_conditions_of_template_become_one_filter(
        self, template: dict[str, Any], expected: dict[str, Any]
    ) -> None:
        rule = {"Id": "r", "Status": "Enabled", "ExpirationInDays": 1, **template}
        requests = self.revert({}, LifecycleConfiguration={"Rules": [rule]})
        assert get_request_field(
            requests, "PutBucketLifecycleConfiguration", "LifecycleConfiguration.Rules"
        ) == [{"ID": "r", "Status": "Enabled", "Expiration": {"Days": 1}, **expected}]

    def test_prefix_becomes_filter_when_other_rules_use_filters(self) -> None:
        older = {"Id": "older", "Status": "Enabled", "Prefix": "a/", "ExpirationInDays": 1}
        newer = {"Id": "newer", "Status": "Enabled", "Filter": {"Prefix": "b/"}, "ExpirationInDays": 1}
        requests = self.revert({}, LifecycleConfiguration={"Rules": [older, newer]})
        rules = get_request_field(requests, "PutBucketLifecycleConfiguration", "LifecycleConfiguration.Rules")
        assert [(rule["Filter"], "Prefix" in rule) for rule in rules] == [
            ({"Prefix": "a/"}, False),
            ({"Prefix": "b/"}, False),
        ]

    def test_expiration_days_omit_delete_marker_flag(self) -> None:
        rule = {"Id": "r", "Status": "Enabled", "ExpirationInDays": 1, "ExpiredObjectDeleteMarker": False}
        requests = self.revert({}, LifecycleConfiguration={"Rules": [rule]})
        rules = get_request_field(requests, "PutBucketLifecycleConfiguration", "LifecycleConfiguration.Rules")
        assert rules[0]["Expiration"] == {"Days": 1}

    def test_replication_without_rules_is_deleted(self) -> None:
        responses = {
            "GetBucketReplication": {
                "ReplicationConfiguration": {"Role": ROLE, "Rules": [build_live_rule("first")]}
            }
        }
        requests = self.revert(responses, ReplicationConfiguration={"Role": ROLE})
        assert requests == [("DeleteBucketReplication", NAME)]

    def test_system_tags_are_preserved(self) -> None:
        stack = {"Key": "aws:cloudformation:stack-name", "Value": "Shop"}
        responses = {"GetBucketTagging": {"TagSet": [stack, {"Key": "team", "Value": "other"}]}}
        requests = self.revert(responses, Tags=[{"Key": "team", "Value": "shop"}])
        assert get_request_field(requests, "PutBucketTagging", "Tagging.TagSet") == [
            stack,
            {"Key": "team", "Value": "shop"},
        ]

    def test_eventbridge_revert_preserves_notifications(self) -> None:
        responses = {
            "GetBucketNotificationConfiguration": {
                "TopicConfigurations": [OBJECT_CREATED_NOTIFICATION],
                "EventBridgeConfiguration": {},
            }
        }
        topic = {
            "Id": "arrivals",
            "Topic": TOPIC,
            "Event": "s3:ObjectCreated:*",
            "Filter": {"S3Key": {"Rules": [{"Name": "prefix", "Value": "in/"}]}},
        }
        requests = self.revert(
            responses,
            NotificationConfiguration={
                "EventBridgeConfiguration": {"EventBridgeEnabled": False},
                "TopicConfigurations": [topic],
            },
        )
        assert get_request_field(
            requests, "PutBucketNotificationConfiguration", "NotificationConfiguration"
        ) == {"TopicConfigurations": [OBJECT_CREATED_NOTIFICATION]}


def build_live_rule(name: str, **extra: Any) -> dict[str, Any]:
    """Build an API replication rule with a field that CloudFormation does not model."""
    return {
        "ID": name,
        "Status": "Enabled",
        "Filter": {"Prefix": f"{name}/"},
        "Destination": {"Bucket": "arn:aws:s3:::copy"},
        "ExistingObjectReplication": {"Status": "Enabled"},
        **extra,
    }


def build_baseline_rule(name: str, **extra: Any) -> dict[str, Any]:
    return {
        "Id": name,
        "Status": "Enabled",
        "Filter": {"Prefix": f"{name}/"},
        "Destination": {"Bucket": "arn:aws:s3:::copy"},
        **extra,
    }


@dataclass(frozen=True)
class ConfigurationCase:
    """A configuration with an id: its API form, its CloudFormation form and a live edit."""

    name: str
    live: dict[str, Any]
    property: dict[str, Any]
    edited: dict[str, Any]


CONFIGURATION_CASES = (
    ConfigurationCase(
        "Inventory",
        {
            "Id": "one",
            "IsEnabled": True,
            "IncludedObjectVersions": "Current",
            "Schedule": {"Frequency": "Weekly"},
            "Filter": {"Prefix": "in/"},
            "Destination": {
                "S3BucketDestination": {
                    "Bucket": "arn:aws:s3:::reports",
                    "Format": "CSV",
                    "Encryption": {"SSES3": {}},
                }
            },
        },
        {
            "Id": "one",
            "Enabled": True,
            "IncludedObjectVersions": "Current",
            "ScheduleFrequency": "Weekly",
            "Prefix": "in/",
            "Destination": {"BucketArn": "arn:aws:s3:::reports", "Format": "CSV"},
        },
        {"Schedule": {"Frequency": "Daily"}},
    ),
    ConfigurationCase(
        "Metrics",
        {"Id": "one", "Filter": {"And": {"Prefix": "a/", "Tags": [{"Key": "k", "Value": "v"}]}}},
        {"Id": "one", "Prefix": "a/", "TagFilters": [{"Key": "k", "Value": "v"}]},
        {"Filter": {"Prefix": "b/"}},
    ),
    ConfigurationCase(
        "Analytics",
        {
            "Id": "one",
            "Filter": {"Prefix": "a/"},
            "StorageClassAnalysis": {
                "DataExport": {
                    "OutputSchemaVersion": "V_1",
                    "Destination": {
                        "S3BucketDestination": {
                            "Format": "CSV",
                            "Bucket": "arn:aws:s3:::reports",
                            "BucketAccountId": ACCOUNT,
                        }
                    },
                }
            },
        },
        {
            "Id": "one",
            "Prefix": "a/",
            "StorageClassAnalysis": {
                "DataExport": {
                    "OutputSchemaVersion": "V_1",
                    "Destination": {
                        "Format": "CSV",
                        "BucketArn": "arn:aws:s3:::reports",
                        "BucketAccountId": ACCOUNT,
                    },
                }
            },
        },
        {"Filter": {"Tag": {"Key": "k", "Value": "v"}}},
    ),
    ConfigurationCase(
        "IntelligentTiering",
        {
            "Id": "one",
            "Status": "Enabled",
            "Filter": {"Tag": {"Key": "k", "Value": "v"}},
            "Tierings": [{"Days": 90, "AccessTier": "ARCHIVE_ACCESS"}],
        },
        {
            "Id": "one",
            "Status": "Enabled",
            "TagFilters": [{"Key": "k", "Value": "v"}],
            "Tierings": [{"Days": 90, "AccessTier": "ARCHIVE_ACCESS"}],
        },
        {"Status": "Disabled"},
    ),
)


@pytest.mark.parametrize("kept", CONFIGURATION_CASES, ids=lambda case: case.name)
class TestConfigurationsById:
    @staticmethod
    def revert(
        case: ConfigurationCase, live: list[dict[str, Any]], desired: list[dict[str, Any]]
    ) -> Requests:
        responses = {
            f"ListBucket{case.name}Configurations": {
                f"{case.name}ConfigurationList": live,
                "IsTruncated": False,
            }
        }
        record = make_record("S3::Bucket", physical_id=BUCKET)
        return capture_writes(record, responses, {f"{case.name}Configurations": desired})

    def test_changed_configuration_keeps_unmodeled_fields(self, kept: ConfigurationCase) -> None:
        other = {**kept.live, "Id": "two"}
        desired = [kept.property, {**kept.property, "Id": "two"}]
        requests = self.revert(kept, [{**kept.live, **kept.edited}, other], desired)
        assert [name for name, _ in requests] == [f"PutBucket{kept.name}Configuration"]
        assert requests[0][1]["Id"] == "one"
        assert requests[0][1][f"{kept.name}Configuration"] == kept.live

    def test_only_added_configuration_is_deleted(self, kept: ConfigurationCase) -> None:
        requests = self.revert(kept, [kept.live, {**kept.live, "Id": "two"}], [kept.property])
        assert requests == [(f"DeleteBucket{kept.name}Configuration", {**NAME, "Id": "two"})]

    def test_deleted_configuration_is_restored(self, kept: ConfigurationCase) -> None:
        requests = self.revert(kept, [], [kept.property])
        assert [name for name, _ in requests] == [f"PutBucket{kept.name}Configuration"]
        properties = requests[0][1][f"{kept.name}Configuration"]
        assert {**properties, "Destination": ABSENT} == {**kept.live, "Destination": ABSENT}
