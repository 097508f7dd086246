"""Each change to a bucket configuration is reverted with exactly one request."""

from collections.abc import Callable

import pytest

from tests.support.reverts.buckets import (
    BUCKET,
    CORS,
    EXPIRATION_RULE,
    KMS,
    NAME,
    OBJECT_CREATED_NOTIFICATION,
    OTHER_TOPIC,
    SSE,
    TRANSITION_RULE,
    BucketFixture,
    create_bucket,
    put_acceleration,
    put_access,
    put_cors,
    put_encryption,
    put_lifecycle,
    put_logging,
    put_notifications,
    put_ownership,
    put_tags,
    put_versioning,
    put_website,
)
from tests.support.reverts.sandbox import Sandbox


@pytest.fixture
def bucket(sandbox: Sandbox) -> BucketFixture:
    return create_bucket(sandbox)


Step = Callable[[BucketFixture], object]


def keep_defaults(_: BucketFixture) -> None:
    """Leave the bucket as created."""


EDITS: dict[str, tuple[Step, Step, str, str]] = {
    "tag added": (
        lambda b: put_tags(b, team="shop"),
        lambda b: put_tags(b, team="shop", new="x"),
        "Tags",
        "PutBucketTagging",
    ),
    "tag changed": (
        lambda b: put_tags(b, team="shop"),
        lambda b: put_tags(b, team="other"),
        "Tags",
        "PutBucketTagging",
    ),
    "tag removed": (
        lambda b: put_tags(b, team="shop", tier="1"),
        lambda b: put_tags(b, team="shop"),
        "Tags",
        "PutBucketTagging",
    ),
    "first tag added": (keep_defaults, lambda b: put_tags(b, team="shop"), "Tags", "DeleteBucketTagging"),
    "versioning suspended": (
        lambda b: put_versioning(b, "Enabled"),
        lambda b: put_versioning(b, "Suspended"),
        "VersioningConfiguration.Status",
        "PutBucketVersioning",
    ),
    "versioning enabled": (
        keep_defaults,
        lambda b: put_versioning(b, "Enabled"),
        "VersioningConfiguration.Status",
        "PutBucketVersioning",
    ),
    "encryption changed": (
        lambda b: put_encryption(b, KMS),
        lambda b: put_encryption(b, SSE),
        "BucketEncryption.ServerSideEncryptionConfiguration",
        "PutBucketEncryption",
    ),
    "encryption removed": (
        lambda b: put_encryption(b, KMS),
        lambda b: b.s3.delete_bucket_encryption(**NAME),
        "BucketEncryption.ServerSideEncryptionConfiguration",
        "PutBucketEncryption",
    ),
    "encryption added": (
        keep_defaults,
        lambda b: put_encryption(b, KMS),
        "BucketEncryption.ServerSideEncryptionConfiguration",
        "DeleteBucketEncryption",
    ),
    "ownership changed": (
        lambda b: put_ownership(b, "BucketOwnerEnforced"),
        lambda b: put_ownership(b, "ObjectWriter"),
        "OwnershipControls.Rules",
        "PutBucketOwnershipControls",
    ),
    "ownership removed": (
        lambda b: put_ownership(b, "BucketOwnerEnforced"),
        lambda b: b.s3.delete_bucket_ownership_controls(**NAME),
        "OwnershipControls.Rules",
        "PutBucketOwnershipControls",
    ),
    "ownership added": (
        keep_defaults,
        lambda b: put_ownership(b, "ObjectWriter"),
        "OwnershipControls.Rules",
        "DeleteBucketOwnershipControls",
    ),
    "access block changed": (
        put_access,
        lambda b: put_access(b, BlockPublicPolicy=False),
        "PublicAccessBlockConfiguration.BlockPublicPolicy",
        "PutPublicAccessBlock",
    ),
    "lifecycle value changed": (
        lambda b: put_lifecycle(b, EXPIRATION_RULE, TRANSITION_RULE),
        lambda b: put_lifecycle(b, {**EXPIRATION_RULE, "Expiration": {"Days": 9}}, TRANSITION_RULE),
        "LifecycleConfiguration.Rules",
        "PutBucketLifecycleConfiguration",
    ),
    "lifecycle condition changed": (
        lambda b: put_lifecycle(b, EXPIRATION_RULE, TRANSITION_RULE),
        lambda b: put_lifecycle(
            b, EXPIRATION_RULE, {**TRANSITION_RULE, "Filter": {"Tag": {"Key": "cold", "Value": "yes"}}}
        ),
        "LifecycleConfiguration.Rules",
        "PutBucketLifecycleConfiguration",
    ),
    "lifecycle rule removed": (
        lambda b: put_lifecycle(b, EXPIRATION_RULE, TRANSITION_RULE),
        lambda b: put_lifecycle(b, EXPIRATION_RULE),
        "LifecycleConfiguration.Rules",
        "PutBucketLifecycleConfiguration",
    ),
    "lifecycle rule added": (
        lambda b: put_lifecycle(b, EXPIRATION_RULE),
        lambda b: put_lifecycle(b, EXPIRATION_RULE, TRANSITION_RULE),
        "LifecycleConfiguration.Rules",
        "PutBucketLifecycleConfiguration",
    ),
    "first lifecycle rule added": (
        keep_defaults,
        lambda b: put_lifecycle(b, EXPIRATION_RULE),
        "LifecycleConfiguration.Rules LifecycleConfiguration.TransitionDefaultMinimumObjectSize",
        "DeleteBucketLifecycle",
    ),
    "all lifecycle rules removed": (
        lambda b: put_lifecycle(b, EXPIRATION_RULE, TRANSITION_RULE),
        lambda b: b.s3.delete_bucket_lifecycle(**NAME),
        "LifecycleConfiguration.TransitionDefaultMinimumObjectSize LifecycleConfiguration.Rules",
        "PutBucketLifecycleConfiguration",
    ),
    "cors value changed": (
        lambda b: put_cors(b, CORS),
        lambda b: put_cors(b, {**CORS, "AllowedOrigins": ["*"]}),
        "CorsConfiguration.CorsRules",
        "PutBucketCors",
    ),
    "cors rule added": (
        lambda b: put_cors(b, CORS),
        lambda b: put_cors(b, CORS, {**CORS, "AllowedMethods": ["PUT"]}),
        "CorsConfiguration.CorsRules",
        "PutBucketCors",
    ),
    "first cors rule added": (
        keep_defaults,
        lambda b: put_cors(b, CORS),
        "CorsConfiguration.CorsRules",
        "DeleteBucketCors",
    ),
    "cors removed": (
        lambda b: put_cors(b, CORS),
        lambda b: b.s3.delete_bucket_cors(**NAME),
        "CorsConfiguration.CorsRules",
        "PutBucketCors",
    ),
    "website changed": (
        put_website,
        lambda b: put_website(b, IndexDocument={"Suffix": "hacked.html"}),
        "WebsiteConfiguration.IndexDocument",
        "PutBucketWebsite",
    ),
    "website removed": (
        put_website,
        lambda b: b.s3.delete_bucket_website(**NAME),
        "WebsiteConfiguration",
        "PutBucketWebsite",
    ),
    "website added": (keep_defaults, put_website, "WebsiteConfiguration", "DeleteBucketWebsite"),
    "logging changed": (
        lambda b: put_logging(b, "log/"),
        lambda b: put_logging(b, "elsewhere/"),
        "LoggingConfiguration.LogFilePrefix",
        "PutBucketLogging",
    ),
    "logging removed": (
        lambda b: put_logging(b, "log/"),
        lambda b: b.s3.put_bucket_logging(**NAME, BucketLoggingStatus={}),
        "LoggingConfiguration",
        "PutBucketLogging",
    ),
    "logging added": (
        keep_defaults,
        lambda b: put_logging(b, "log/"),
        "LoggingConfiguration",
        "PutBucketLogging",
    ),
    "notification changed": (
        lambda b: put_notifications(b, OBJECT_CREATED_NOTIFICATION),
        lambda b: put_notifications(b, {**OBJECT_CREATED_NOTIFICATION, "TopicArn": OTHER_TOPIC}),
        "NotificationConfiguration.TopicConfigurations",
        "PutBucketNotificationConfiguration",
    ),
    "notification added": (
        keep_defaults,
        lambda b: put_notifications(b, OBJECT_CREATED_NOTIFICATION),
        "NotificationConfiguration.TopicConfigurations",
        "PutBucketNotificationConfiguration",
    ),
    "acceleration changed": (
        lambda b: put_acceleration(b, "Enabled"),
        lambda b: put_acceleration(b, "Suspended"),
        "AccelerateConfiguration.AccelerationStatus",
        "PutBucketAccelerateConfiguration",
    ),
    "acceleration added": (
        keep_defaults,
        lambda b: put_acceleration(b, "Enabled"),
        "AccelerateConfiguration.AccelerationStatus",
        "PutBucketAccelerateConfiguration",
    ),
}


@pytest.mark.parametrize(("before", "edit", "path", "operation"), EDITS.values(), ids=EDITS)
def test_edit_is_reverted_by_one_request(
    bucket: BucketFixture, before: Step, edit: Step, path: str, operation: str
) -> None:
    before(bucket)
    bucket.declare_notifications()
    calls = bucket.assert_round_trip(lambda: edit(bucket), *path.split())
    assert [name for name, _ in calls] == [operation]


def test_removed_notification_is_restored_only_if_it_is_declared(bucket: BucketFixture) -> None:
    put_notifications(bucket, OBJECT_CREATED_NOTIFICATION)
    bucket.record_baseline()
    declared = bucket.sandbox.read("Invoices")["NotificationConfiguration"]
    put_notifications(bucket)
    assert bucket.sandbox.revert() == []

    put_notifications(bucket, OBJECT_CREATED_NOTIFICATION)
    bucket.sandbox.record("Invoices", "AWS::S3::Bucket", BUCKET, {"NotificationConfiguration": declared})
    calls = bucket.assert_round_trip(
        lambda: put_notifications(bucket), "NotificationConfiguration.TopicConfigurations"
    )
    assert [name for name, _ in calls] == ["PutBucketNotificationConfiguration"]
