"""S3 revert requests for features that emulators lack, validated against the service model."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest

from driftwarden.model import ABSENT
from tests.lifecycle.buckets import (
    ACCOUNT,
    BUCKET,
    KEEP,
    MOVE,
    NAME,
    ON_ARRIVAL,
    ROLE,
    TOPIC,
    WEBSITE,
)
from tests.lifecycle.requests import Requests, a_record, member, sent


class TestWithoutAnEmulator:
    @staticmethod
    def sent(answers: dict[str, Any], **wanted: Any) -> Requests:
        return sent(a_record("AWS::S3::Bucket", BUCKET), answers, wanted)

    def test_replication_rule_keeps_unmodeled_fields(self) -> None:
        first, second = replication("first", Priority=1), replication("second", Priority=2)
        answers = {
            "GetBucketReplication": {"ReplicationConfiguration": {"Role": ROLE, "Rules": [first, second]}}
        }
        requests = self.sent(
            answers,
            ReplicationConfiguration={
                "Role": ROLE,
                "Rules": [
                    recorded_replication("first", Priority=7),
                    recorded_replication("second", Priority=2),
                ],
            },
        )
        assert member(requests, "PutBucketReplication", "ReplicationConfiguration") == {
            "Role": ROLE,
            "Rules": [{**first, "Priority": 7}, second],
        }

    @pytest.mark.parametrize("nothing", [{}, None, ABSENT])
    def test_added_replication_is_deleted(self, nothing: Any) -> None:
        answers = {
            "GetBucketReplication": {
                "ReplicationConfiguration": {"Role": ROLE, "Rules": [replication("first")]}
            }
        }
        assert self.sent(answers, ReplicationConfiguration=nothing) == [("DeleteBucketReplication", NAME)]

    @pytest.mark.parametrize("nothing", [{}, None, ABSENT])
    def test_empty_website_is_never_put(self, nothing: Any) -> None:
        answers = {"GetBucketWebsite": WEBSITE}
        assert self.sent(answers, WebsiteConfiguration=nothing) == [("DeleteBucketWebsite", NAME)]

    def test_acceleration_without_status_is_suspended(self) -> None:
        answers = {"GetBucketAccelerateConfiguration": {"Status": "Enabled"}}
        requests = self.sent(answers, AccelerateConfiguration={})
        assert member(requests, "PutBucketAccelerateConfiguration", "AccelerateConfiguration") == {
            "Status": "Suspended"
        }

    def test_retention_is_reverted(self) -> None:
        lock = {
            "ObjectLockEnabled": "Enabled",
            "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 30}},
        }
        answers = {
            "GetObjectLockConfiguration": {"ObjectLockConfiguration": {"ObjectLockEnabled": "Enabled"}}
        }
        requests = self.sent(answers, ObjectLockConfiguration=lock)
        assert member(requests, "PutObjectLockConfiguration", "ObjectLockConfiguration") == lock

    def test_added_retention_is_removed_by_omission(self) -> None:
        live = {
            "ObjectLockEnabled": "Enabled",
            "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}},
        }
        requests = self.sent(
            {"GetObjectLockConfiguration": {"ObjectLockConfiguration": live}},
            ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"},
        )
        assert member(requests, "PutObjectLockConfiguration", "ObjectLockConfiguration") == {
            "ObjectLockEnabled": "Enabled"
        }

    def test_versioning_is_enabled_before_replication_and_suspended_after_it(self) -> None:
        wanted = {"Role": ROLE, "Rules": [recorded_replication("first")]}
        on = self.sent({}, VersioningConfiguration={"Status": "Enabled"}, ReplicationConfiguration=wanted)
        assert [name for name, _ in on] == ["PutBucketVersioning", "PutBucketReplication"]
        answers = {
            "GetBucketVersioning": {"Status": "Enabled"},
            "GetBucketReplication": {
                "ReplicationConfiguration": {"Role": ROLE, "Rules": [replication("first")]}
            },
        }
        off = self.sent(answers, VersioningConfiguration={"Status": "Suspended"}, ReplicationConfiguration={})
        assert [name for name, _ in off] == ["DeleteBucketReplication", "PutBucketVersioning"]

    def test_logging_keeps_target_grants(self) -> None:
        grants = [{"Grantee": {"Type": "Group", "URI": "http://example.com/group"}, "Permission": "READ"}]
        live = {"TargetBucket": "logs", "TargetPrefix": "elsewhere/", "TargetGrants": grants}
        requests = self.sent(
            {"GetBucketLogging": {"LoggingEnabled": live}},
            LoggingConfiguration={"DestinationBucketName": "logs", "LogFilePrefix": "log/"},
        )
        assert member(requests, "PutBucketLogging", "BucketLoggingStatus.LoggingEnabled") == {
            **live,
            "TargetPrefix": "log/",
        }

    def test_undrifted_lifecycle_rule_is_resent_unchanged(self) -> None:
        odd = {**MOVE, "Filter": {"And": {"Prefix": "raw/"}}}
        rules = [{**KEEP, "Expiration": {"Days": 9}}, odd]
        keep = {"Id": "keep", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "ExpirationInDays": 90}
        move = {
            "Id": "move",
            "Status": "Enabled",
            "Filter": {"Prefix": "raw/"},
            "Transitions": [{"StorageClass": "GLACIER", "TransitionInDays": 30}],
            "NoncurrentVersionExpiration": {"NoncurrentDays": 7},
        }
        requests = self.sent(
            {
                "GetBucketLifecycleConfiguration": {
                    "Rules": rules,
                    "TransitionDefaultMinimumObjectSize": "varies_by_storage_class",
                }
            },
            LifecycleConfiguration={"Rules": [keep, move]},
        )
        assert member(requests, "PutBucketLifecycleConfiguration", "LifecycleConfiguration.Rules") == [
            KEEP,
            odd,
        ]
        size = member(requests, "PutBucketLifecycleConfiguration", "TransitionDefaultMinimumObjectSize")
        assert size == "varies_by_storage_class"

    @pytest.mark.parametrize(
        ("template", "expected"),
        [
            ({"Prefix": "a/"}, {"Prefix": "a/"}),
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
        requests = self.sent({}, LifecycleConfiguration={"Rules": [rule]})
        assert member(requests, "PutBucketLifecycleConfiguration", "LifecycleConfiguration.Rules") == [
            {"ID": "r", "Status": "Enabled", "Expiration": {"Days": 1}, **expected}
        ]

    def test_prefix_becomes_filter_when_other_rules_use_filters(self) -> None:
        older = {"Id": "older", "Status": "Enabled", "Prefix": "a/", "ExpirationInDays": 1}
        newer = {"Id": "newer", "Status": "Enabled", "Filter": {"Prefix": "b/"}, "ExpirationInDays": 1}
        requests = self.sent({}, LifecycleConfiguration={"Rules": [older, newer]})
        rules = member(requests, "PutBucketLifecycleConfiguration", "LifecycleConfiguration.Rules")
        assert [(rule["Filter"], "Prefix" in rule) for rule in rules] == [
            ({"Prefix": "a/"}, False),
            ({"Prefix": "b/"}, False),
        ]

    def test_expiration_days_omit_delete_marker_flag(self) -> None:
        rule = {"Id": "r", "Status": "Enabled", "ExpirationInDays": 1, "ExpiredObjectDeleteMarker": False}
        requests = self.sent({}, LifecycleConfiguration={"Rules": [rule]})
        rules = member(requests, "PutBucketLifecycleConfiguration", "LifecycleConfiguration.Rules")
        assert rules[0]["Expiration"] == {"Days": 1}

    def test_replication_without_rules_is_deleted(self) -> None:
        answers = {
            "GetBucketReplication": {
                "ReplicationConfiguration": {"Role": ROLE, "Rules": [replication("first")]}
            }
        }
        requests = self.sent(answers, ReplicationConfiguration={"Role": ROLE})
        assert requests == [("DeleteBucketReplication", NAME)]

    def test_system_tags_are_preserved(self) -> None:
        stack = {"Key": "aws:cloudformation:stack-name", "Value": "Shop"}
        answers = {"GetBucketTagging": {"TagSet": [stack, {"Key": "team", "Value": "other"}]}}
        requests = self.sent(answers, Tags=[{"Key": "team", "Value": "shop"}])
        assert member(requests, "PutBucketTagging", "Tagging.TagSet") == [
            stack,
            {"Key": "team", "Value": "shop"},
        ]

    def test_eventbridge_revert_preserves_notifications(self) -> None:
        answers = {
            "GetBucketNotificationConfiguration": {
                "TopicConfigurations": [ON_ARRIVAL],
                "EventBridgeConfiguration": {},
            }
        }
        topic = {
            "Id": "arrivals",
            "Topic": TOPIC,
            "Event": "s3:ObjectCreated:*",
            "Filter": {"S3Key": {"Rules": [{"Name": "prefix", "Value": "in/"}]}},
        }
        requests = self.sent(
            answers,
            NotificationConfiguration={
                "EventBridgeConfiguration": {"EventBridgeEnabled": False},
                "TopicConfigurations": [topic],
            },
        )
        assert member(requests, "PutBucketNotificationConfiguration", "NotificationConfiguration") == {
            "TopicConfigurations": [ON_ARRIVAL]
        }


def replication(name: str, **more: Any) -> dict[str, Any]:
    """Build an API replication rule with a field that CloudFormation does not model."""
    return {
        "ID": name,
        "Status": "Enabled",
        "Filter": {"Prefix": f"{name}/"},
        "Destination": {"Bucket": "arn:aws:s3:::copy"},
        "ExistingObjectReplication": {"Status": "Enabled"},
        **more,
    }


def recorded_replication(name: str, **more: Any) -> dict[str, Any]:
    return {
        "Id": name,
        "Status": "Enabled",
        "Filter": {"Prefix": f"{name}/"},
        "Destination": {"Bucket": "arn:aws:s3:::copy"},
        **more,
    }


@dataclass(frozen=True)
class Kept:
    """A configuration with an id: its API form, its CloudFormation form and a live edit."""

    name: str
    live: dict[str, Any]
    property: dict[str, Any]
    edited: dict[str, Any]


KEPT = (
    Kept(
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
    Kept(
        "Metrics",
        {"Id": "one", "Filter": {"And": {"Prefix": "a/", "Tags": [{"Key": "k", "Value": "v"}]}}},
        {"Id": "one", "Prefix": "a/", "TagFilters": [{"Key": "k", "Value": "v"}]},
        {"Filter": {"Prefix": "b/"}},
    ),
    Kept(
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
    Kept(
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


@pytest.mark.parametrize("kept", KEPT, ids=lambda kept: kept.name)
class TestConfigurationsById:
    @staticmethod
    def sent(kept: Kept, live: list[dict[str, Any]], wanted: list[dict[str, Any]]) -> Requests:
        answers = {
            f"ListBucket{kept.name}Configurations": {
                f"{kept.name}ConfigurationList": live,
                "IsTruncated": False,
            }
        }
        record = a_record("AWS::S3::Bucket", BUCKET)
        return sent(record, answers, {f"{kept.name}Configurations": wanted})

    def test_changed_configuration_keeps_unmodeled_fields(self, kept: Kept) -> None:
        other = {**kept.live, "Id": "two"}
        wanted = [kept.property, {**kept.property, "Id": "two"}]
        requests = self.sent(kept, [{**kept.live, **kept.edited}, other], wanted)
        assert [name for name, _ in requests] == [f"PutBucket{kept.name}Configuration"]
        assert requests[0][1]["Id"] == "one"
        assert requests[0][1][f"{kept.name}Configuration"] == kept.live

    def test_only_added_configuration_is_deleted(self, kept: Kept) -> None:
        requests = self.sent(kept, [kept.live, {**kept.live, "Id": "two"}], [kept.property])
        assert requests == [(f"DeleteBucket{kept.name}Configuration", {"Bucket": BUCKET, "Id": "two"})]

    def test_deleted_configuration_is_restored(self, kept: Kept) -> None:
        requests = self.sent(kept, [], [kept.property])
        assert [name for name, _ in requests] == [f"PutBucket{kept.name}Configuration"]
        shown = requests[0][1][f"{kept.name}Configuration"]
        assert {**shown, "Destination": ABSENT} == {**kept.live, "Destination": ABSENT}
