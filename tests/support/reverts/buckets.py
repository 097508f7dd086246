"""Helpers that create and reconfigure an S3 bucket in revert tests."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from driftwarden.scan.settings import ScanSettings
from tests.support.clients import get_client
from tests.support.reverts.sandbox import Sandbox

ACCOUNT = "123456789012"
BUCKET = "shop-invoices"
NAME = {"Bucket": BUCKET, "ExpectedBucketOwner": ACCOUNT}
ROLE = f"arn:aws:iam::{ACCOUNT}:role/replication"
TOPIC = f"arn:aws:sns:us-east-1:{ACCOUNT}:arrivals"
OTHER_TOPIC = f"arn:aws:sns:us-east-1:{ACCOUNT}:audit"

EXPIRATION_RULE = {
    "ID": "keep",
    "Status": "Enabled",
    "Filter": {"Prefix": "logs/"},
    "Expiration": {"Days": 90},
}
TRANSITION_RULE = {
    "ID": "move",
    "Status": "Enabled",
    "Filter": {"And": {"Prefix": "raw/", "Tags": [{"Key": "cold", "Value": "yes"}]}},
    "Transitions": [{"Days": 30, "StorageClass": "GLACIER"}],
    "NoncurrentVersionExpiration": {"NoncurrentDays": 7},
}
CORS = {"AllowedMethods": ["GET"], "AllowedOrigins": ["https://shop.example"], "MaxAgeSeconds": 300}
WEBSITE = {"IndexDocument": {"Suffix": "index.html"}, "ErrorDocument": {"Key": "sorry.html"}}
OBJECT_CREATED_NOTIFICATION = {
    "Id": "arrivals",
    "TopicArn": TOPIC,
    "Events": ["s3:ObjectCreated:*"],
    "Filter": {"Key": {"FilterRules": [{"Name": "prefix", "Value": "in/"}]}},
}
SSE = {
    "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}, "BucketKeyEnabled": False}]
}
KMS = {
    "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}, "BucketKeyEnabled": True}]
}
ALL_BLOCKED = {
    "BlockPublicAcls": True,
    "BlockPublicPolicy": True,
    "IgnorePublicAcls": True,
    "RestrictPublicBuckets": True,
}


@dataclass(frozen=True)
class BucketFixture:
    """The bucket under test, with a client for out-of-band changes."""

    sandbox: Sandbox
    s3: Any

    def declare_notifications(self) -> None:
        """Record a baseline whose template declares the live notifications."""
        self.record_baseline()
        live = self.sandbox.read("Invoices")["NotificationConfiguration"]
        declared = {"BucketName": BUCKET, "NotificationConfiguration": live}
        self.sandbox.record("Invoices", "AWS::S3::Bucket", BUCKET, declared)

    def record_baseline(self) -> None:
        self.sandbox.record("Invoices", "AWS::S3::Bucket", BUCKET, {"BucketName": BUCKET})

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        self.sandbox.assert_round_trip("Invoices", edit, expect=expect)
        return self.sandbox.calls


def create_bucket(sandbox: Sandbox) -> BucketFixture:
    """Create a bucket and two topics, and treat undeclared changes as drift."""
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    s3 = get_client("s3")
    s3.create_bucket(Bucket=BUCKET)
    for name in ("arrivals", "audit"):
        get_client("sns").create_topic(Name=name)
    return BucketFixture(sandbox, s3)


def put_lifecycle(bucket: BucketFixture, *rules: dict[str, Any]) -> None:
    bucket.s3.put_bucket_lifecycle_configuration(Bucket=BUCKET, LifecycleConfiguration={"Rules": list(rules)})


def put_cors(bucket: BucketFixture, *rules: dict[str, Any]) -> None:
    bucket.s3.put_bucket_cors(Bucket=BUCKET, CORSConfiguration={"CORSRules": list(rules)})


def put_notifications(bucket: BucketFixture, *topics: dict[str, Any], **extra: Any) -> None:
    bucket.s3.put_bucket_notification_configuration(
        Bucket=BUCKET, NotificationConfiguration={"TopicConfigurations": list(topics), **extra}
    )


def put_tags(bucket: BucketFixture, **tags: str) -> None:
    pairs = [{"Key": key, "Value": value} for key, value in tags.items()]
    bucket.s3.put_bucket_tagging(Bucket=BUCKET, Tagging={"TagSet": pairs})


def put_versioning(bucket: BucketFixture, status: str) -> None:
    bucket.s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": status})


def put_encryption(bucket: BucketFixture, rules: dict[str, Any]) -> None:
    bucket.s3.put_bucket_encryption(Bucket=BUCKET, ServerSideEncryptionConfiguration=rules)


def put_ownership(bucket: BucketFixture, owner: str) -> None:
    controls = {"Rules": [{"ObjectOwnership": owner}]}
    bucket.s3.put_bucket_ownership_controls(Bucket=BUCKET, OwnershipControls=controls)


def put_access(bucket: BucketFixture, **flags: bool) -> None:
    bucket.s3.put_public_access_block(Bucket=BUCKET, PublicAccessBlockConfiguration={**ALL_BLOCKED, **flags})


def put_website(bucket: BucketFixture, **extra: Any) -> None:
    bucket.s3.put_bucket_website(Bucket=BUCKET, WebsiteConfiguration={**WEBSITE, **extra})


def put_logging(bucket: BucketFixture, prefix: str) -> None:
    delivery = {
        "Effect": "Allow",
        "Principal": {"Service": "logging.s3.amazonaws.com"},
        "Action": "s3:PutObject",
        "Resource": "arn:aws:s3:::access-logs/*",
    }
    bucket.s3.create_bucket(Bucket="access-logs")
    bucket.s3.put_bucket_policy(
        Bucket="access-logs", Policy=json.dumps({"Version": "2012-10-17", "Statement": [delivery]})
    )
    bucket.s3.put_bucket_logging(
        Bucket=BUCKET,
        BucketLoggingStatus={"LoggingEnabled": {"TargetBucket": "access-logs", "TargetPrefix": prefix}},
    )


def put_acceleration(bucket: BucketFixture, status: str) -> None:
    bucket.s3.put_bucket_accelerate_configuration(Bucket=BUCKET, AccelerateConfiguration={"Status": status})


def put_policy(bucket: BucketFixture, *statements: dict[str, Any]) -> None:
    document = {"Version": "2012-10-17", "Statement": list(statements)}
    bucket.s3.put_bucket_policy(Bucket=BUCKET, Policy=json.dumps(document))
