"""Safeguards for reverts of S3 buckets and bucket policies."""

from typing import Any

import boto3
import pytest

from driftwarden.remediation.model.plan import RefusalKind
from tests.support.reverts.buckets import (
    ACCOUNT,
    BUCKET,
    CORS,
    EXPIRATION_RULE,
    NAME,
    OBJECT_CREATED_NOTIFICATION,
    OTHER_TOPIC,
    TOPIC,
    BucketFixture,
    create_bucket,
    put_access,
    put_cors,
    put_lifecycle,
    put_notifications,
    put_policy,
    put_tags,
    put_versioning,
)
from tests.support.reverts.sandbox import REGION, Sandbox


@pytest.fixture
def bucket(sandbox: Sandbox) -> BucketFixture:
    return create_bucket(sandbox)


def test_each_configuration_has_its_own_request(bucket: BucketFixture) -> None:
    put_cors(bucket, CORS)
    put_tags(bucket, team="shop")
    bucket.record_baseline()

    def edit() -> None:
        bucket.s3.delete_bucket_cors(**NAME)
        put_tags(bucket, team="other")

    calls = bucket.assert_round_trip(edit, "Tags", "CorsConfiguration.CorsRules")
    assert [name for name, _ in calls] == ["PutBucketCors", "PutBucketTagging"]


def test_empty_baseline_never_removes_public_access_block(bucket: BucketFixture) -> None:
    bucket.record_baseline()
    put_access(bucket)
    put_tags(bucket, team="shop")
    bucket.sandbox.clear_calls()
    (refusal,) = bucket.sandbox.plan().refused
    assert refusal.kind is RefusalKind.REFUSED
    assert "could make the bucket public" in refusal.reason
    bucket.sandbox.revert()
    assert bucket.sandbox.list_writes() == ["DeleteBucketTagging"]
    (left,) = bucket.sandbox.find_drift().values()
    assert {path.partition(".")[0] for path in left} == {"PublicAccessBlockConfiguration"}


def test_weakening_public_access_block_warns(bucket: BucketFixture) -> None:
    put_access(bucket, BlockPublicPolicy=False)
    declared = {"PublicAccessBlockConfiguration": {"BlockPublicPolicy": False}}
    bucket.sandbox.record("Invoices", "AWS::S3::Bucket", NAME["Bucket"], declared)
    put_access(bucket)
    assert bucket.sandbox.list_warnings() == ["public access that is currently blocked becomes possible"]


def test_restoring_public_access_block_does_not_warn(bucket: BucketFixture) -> None:
    put_access(bucket)
    bucket.record_baseline()
    bucket.s3.delete_public_access_block(**NAME)
    assert bucket.sandbox.list_warnings() == []


def test_expiration_rule_warns(bucket: BucketFixture) -> None:
    put_lifecycle(bucket, EXPIRATION_RULE)
    bucket.record_baseline()
    bucket.s3.delete_bucket_lifecycle(**NAME)
    assert bucket.sandbox.list_warnings() == ["the restored lifecycle rules delete objects sooner"]


def test_suspending_versioning_warns(bucket: BucketFixture) -> None:
    bucket.record_baseline()
    put_versioning(bucket, "Enabled")
    assert len(bucket.sandbox.list_warnings()) == 1
    assert "can no longer be restored" in bucket.sandbox.list_warnings()[0]


def test_custom_resource_notifications_are_preserved(bucket: BucketFixture) -> None:
    put_notifications(bucket, OBJECT_CREATED_NOTIFICATION)
    bucket.declare_notifications()
    custom = {"TopicArn": OTHER_TOPIC, "Events": ["s3:ObjectRemoved:*"]}
    bucket.sandbox.record(
        "Notifications",
        "Custom::S3BucketNotifications",
        "notifications",
        {"BucketName": BUCKET, "NotificationConfiguration": {"TopicConfigurations": [custom]}},
        observed=False,
    )
    put_notifications(bucket, OBJECT_CREATED_NOTIFICATION, custom)
    assert bucket.sandbox.find_drift() == {}
    before = bucket.sandbox.read("Invoices")

    put_notifications(bucket, {**OBJECT_CREATED_NOTIFICATION, "Events": ["s3:ObjectCreated:Put"]}, custom)
    assert bucket.sandbox.find_drift() == {"Invoices": ["NotificationConfiguration.TopicConfigurations"]}
    bucket.sandbox.revert()
    assert bucket.sandbox.find_drift() == {}
    assert [entry["Topic"] for entry in get_topics(bucket.sandbox.read("Invoices"))] == [TOPIC, OTHER_TOPIC]
    assert get_topics(bucket.sandbox.read("Invoices"))[0] == get_topics(before)[0]


def get_topics(properties: dict[str, Any]) -> list[dict[str, Any]]:
    result: list[dict[str, Any]] = properties["NotificationConfiguration"]["TopicConfigurations"]
    return result


def test_custom_notifications_of_other_type_are_preserved(
    bucket: BucketFixture,
) -> None:
    boto3.client("sqs", region_name=REGION).create_queue(QueueName="arrivals")
    declared = {
        "Id": "ours",
        "QueueArn": f"arn:aws:sqs:{REGION}:{ACCOUNT}:arrivals",
        "Events": ["s3:ObjectCreated:*"],
    }
    custom = {"Id": "theirs", "TopicArn": OTHER_TOPIC, "Events": ["s3:ObjectRemoved:*"]}
    put_notifications(bucket, QueueConfigurations=[declared])
    bucket.declare_notifications()
    bucket.sandbox.record(
        "Notifications",
        "Custom::S3BucketNotifications",
        "notifications",
        {"BucketName": BUCKET, "NotificationConfiguration": {"TopicConfigurations": [custom]}},
        observed=False,
    )
    put_notifications(bucket, custom, QueueConfigurations=[{**declared, "Events": ["s3:ObjectCreated:Put"]}])
    assert bucket.sandbox.find_drift() == {"Invoices": ["NotificationConfiguration.QueueConfigurations"]}
    bucket.sandbox.clear_calls()
    bucket.sandbox.revert()
    assert bucket.sandbox.calls == [
        (
            "PutBucketNotificationConfiguration",
            {
                **NAME,
                "NotificationConfiguration": {
                    "TopicConfigurations": [custom],
                    "QueueConfigurations": [declared],
                },
            },
        )
    ]
    assert bucket.sandbox.find_drift() == {}


def test_rename_is_refused(bucket: BucketFixture) -> None:
    name = {"BucketName": "another"}
    bucket.sandbox.record("Invoices", "AWS::S3::Bucket", BUCKET, name, observedProperties=name)
    bucket.sandbox.clear_calls()
    (refusal,) = bucket.sandbox.plan().refused
    assert refusal.kind is RefusalKind.UPDATE_NOT_SUPPORTED
    assert bucket.sandbox.revert() == []
    assert bucket.sandbox.calls == []


POLICY: dict[str, Any] = {
    "Version": "2012-10-17",
    "Statement": [
        {
            "Sid": "Read",
            "Effect": "Allow",
            "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"},
            "Action": "s3:GetObject",
            "Resource": f"arn:aws:s3:::{BUCKET}/*",
        }
    ],
}


class TestBucketPolicy:
    @pytest.fixture
    def policy(self, bucket: BucketFixture) -> BucketFixture:
        put_policy(bucket, *POLICY["Statement"])
        bucket.sandbox.record(
            "Policy", "AWS::S3::BucketPolicy", BUCKET, {"Bucket": BUCKET, "PolicyDocument": POLICY}
        )
        return bucket

    @pytest.mark.parametrize("kind", ["changed", "added", "removed"])
    def test_statement_edit_is_reverted_by_one_request(self, policy: BucketFixture, kind: str) -> None:
        statement = POLICY["Statement"][0]
        edited = {
            "changed": [{**statement, "Action": "s3:*"}],
            "added": [statement, {**statement, "Sid": "Open", "Principal": "*"}],
            "removed": [{**statement, "Sid": "Other"}],
        }[kind]
        policy.sandbox.assert_round_trip(
            "Policy", lambda: put_policy(policy, *edited), expect=["PolicyDocument.Statement"]
        )
        assert policy.sandbox.list_writes() == ["PutBucketPolicy"]
        assert "ConfirmRemoveSelfBucketAccess" not in policy.sandbox.calls[0][1]

    @pytest.mark.parametrize("empty_value", [{}, ""])
    def test_empty_policy_is_never_put(self, policy: BucketFixture, empty_value: Any) -> None:
        observed = {"Bucket": BUCKET, "PolicyDocument": empty_value}
        policy.sandbox.record(
            "Policy", "AWS::S3::BucketPolicy", BUCKET, {"Bucket": BUCKET}, observedProperties=observed
        )
        assert len(policy.sandbox.list_refusal_reasons()) == 1
        policy.sandbox.clear_calls()
        policy.sandbox.revert()
        assert policy.sandbox.calls == []

    def test_policy_of_another_bucket_is_refused(self, policy: BucketFixture) -> None:
        observed = {**policy.sandbox.read("Policy"), "Bucket": "another"}
        policy.sandbox.record(
            "Policy", "AWS::S3::BucketPolicy", BUCKET, {"Bucket": "another"}, observedProperties=observed
        )
        (refusal,) = policy.sandbox.plan().refused
        assert refusal.kind is RefusalKind.UPDATE_NOT_SUPPORTED


def test_object_lock_cannot_be_disabled(bucket: BucketFixture) -> None:
    bucket.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    bucket.sandbox.record("Locked", "AWS::S3::Bucket", "locked", {"BucketName": "locked"})
    observed = {**bucket.sandbox.read("Locked"), "ObjectLockConfiguration": {}}
    bucket.sandbox.record("Locked", "AWS::S3::Bucket", "locked", {}, observedProperties=observed)
    (reason,) = bucket.sandbox.list_refusal_reasons()
    assert "ObjectLockConfiguration" in reason
    bucket.sandbox.clear_calls()
    bucket.sandbox.revert()
    assert bucket.sandbox.calls == []
