"""The S3 buckets of a deployment."""

from functools import partial
from typing import Final, Literal, TypeAlias

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_kms as kms
from aws_cdk import aws_s3 as s3
from constructs import Construct

from driftwarden.storage.keys import EVENTS, PAGES, REPORT_VALUES, REPORTS, REQUEST_PAGES, RUNS

from ..iam.nag import suppress_findings

LockMode: TypeAlias = Literal["governance", "compliance"]
_SCAN_PREFIXES: Final = (
    "reports",
    "values/reports",
    "pages",
    "latest",
    "findings",
    "snapshots",
    "names",
    "ownership",
    "unmanaged",
    "rules",
    "running",
    "fleets",
    "accounts",
    "runs",
    "events",
    "digest",
)
_NONCURRENT_VERSION_DAYS: Final = 30
_RUN_DAYS: Final = 30
"""Covers the 14 days in which Step Functions can redrive a fleet run."""


class ReportStorage(Construct):
    """Versioned, encrypted, private and access-logged buckets that require TLS.

    Attributes:
        bucket: Reports and audit records.
        control: Acceptances, ignore rules and locks of CloudFormation stacks. Scanners cannot write to it.
        access_logs: The server access logs of both.
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        key: kms.IKey,
        retention_days: int,
        lock: LockMode | None = None,
    ) -> None:
        super().__init__(scope, construct_id)
        self.access_logs = self._create_access_log_bucket(retention_days)
        create_bucket = partial(
            s3.Bucket,
            self,
            encryption=s3.BucketEncryption.KMS,
            encryption_key=key,
            bucket_key_enabled=True,
            versioned=True,
            enforce_ssl=True,
            minimum_tls_version=1.2,
            block_public_access=s3.BlockPublicAccess.BLOCK_ALL,
            object_ownership=s3.ObjectOwnership.BUCKET_OWNER_ENFORCED,
            server_access_logs_bucket=self.access_logs,
            removal_policy=cdk.RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
        )
        self.bucket = create_bucket(
            "Bucket",
            server_access_logs_prefix="reports/",
            lifecycle_rules=_build_lifecycle_rules(retention_days),
            object_lock_default_retention=_build_object_lock_retention(lock, retention_days),
        )
        self._protect_event_log()
        self.control = create_bucket(
            "Control",
            server_access_logs_prefix="control/",
            lifecycle_rules=_build_version_rules(retention_days, "locks"),
        )

    def _protect_event_log(self) -> None:
        """Deny overwrites and deletes of events to everyone. Only the lifecycle rule removes them."""
        deny = partial(
            iam.PolicyStatement,
            effect=iam.Effect.DENY,
            principals=[iam.AnyPrincipal()],
            resources=[self.bucket.arn_for_objects(f"{EVENTS}*")],
        )
        # See the S3 User Guide, "Enforce conditional writes on Amazon S3 buckets".
        unconditional = {"Null": {"s3:if-none-match": "true"}, "Bool": {"s3:ObjectCreationOperation": "true"}}
        self.bucket.add_to_resource_policy(
            deny(sid="DenyEventOverwrites", actions=["s3:PutObject"], conditions=unconditional)
        )
        self.bucket.add_to_resource_policy(deny(sid="DenyEventDeletes", actions=["s3:DeleteObject*"]))

    def _create_access_log_bucket(self, retention_days: int) -> s3.Bucket:
        logs = s3.Bucket(
            self,
            "AccessLogs",
            # The only encryption S3 delivers to (S3 User Guide, "Enabling Amazon S3 server access logging").
            encryption=s3.BucketEncryption.S3_MANAGED,
            versioned=True,
            enforce_ssl=True,
            minimum_tls_version=1.2,
            block_public_access=s3.BlockPublicAccess.BLOCK_ALL,
            object_ownership=s3.ObjectOwnership.BUCKET_OWNER_ENFORCED,
            lifecycle_rules=[
                s3.LifecycleRule(id="age", expiration=cdk.Duration.days(retention_days)),
                *_build_version_rules(_NONCURRENT_VERSION_DAYS),
            ],
            removal_policy=cdk.RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
        )
        suppress_findings(
            logs,
            "This is the access log bucket; logging its own access would loop.",
            "AwsSolutions-S1",
        )
        return logs


def _build_lifecycle_rules(days: int) -> list[s3.LifecycleRule]:
    """Expire reports after `days`, except each stack's latest report."""
    return [
        s3.LifecycleRule(id="reports", prefix=REPORTS, expiration=cdk.Duration.days(days)),
        s3.LifecycleRule(id="values", prefix=REPORT_VALUES, expiration=cdk.Duration.days(days)),
        s3.LifecycleRule(id="requests", prefix=REQUEST_PAGES, expiration=cdk.Duration.days(days)),
        s3.LifecycleRule(id="pages", prefix=PAGES, expiration=cdk.Duration.days(days)),
        s3.LifecycleRule(id="events", prefix=EVENTS, expiration=cdk.Duration.days(days)),
        s3.LifecycleRule(id="runs", prefix=RUNS, expiration=cdk.Duration.days(min(days, _RUN_DAYS))),
        *_build_version_rules(days, *_SCAN_PREFIXES),
    ]


def _build_version_rules(days: int, *short_lived: str) -> list[s3.LifecycleRule]:
    """Expire every noncurrent version, delete marker and incomplete upload of a bucket.

    Old versions of audit records and acceptances are evidence, so they are kept for `days`, and at least as
    long as those under the `short_lived` prefixes. Where rules overlap, S3 applies the shorter one. It does
    not delete a version before its Object Lock retention has ended.
    """
    return [
        *(_expire_noncurrent_versions(kind, _NONCURRENT_VERSION_DAYS) for kind in short_lived),
        s3.LifecycleRule(
            id="remains",
            noncurrent_version_expiration=cdk.Duration.days(max(days, _NONCURRENT_VERSION_DAYS)),
            abort_incomplete_multipart_upload_after=cdk.Duration.days(7),
            expired_object_delete_marker=True,
        ),
    ]


def _expire_noncurrent_versions(kind: str, days: int) -> s3.LifecycleRule:
    return s3.LifecycleRule(
        id=f"replaced-{kind.partition('/')[0]}",
        prefix=f"{kind}/",
        noncurrent_version_expiration=cdk.Duration.days(days),
    )


def _build_object_lock_retention(mode: LockMode | None, days: int) -> s3.ObjectLockRetention | None:
    if mode is None:
        return None
    if mode == "compliance":
        return s3.ObjectLockRetention.compliance(cdk.Duration.days(days))
    return s3.ObjectLockRetention.governance(cdk.Duration.days(days))
