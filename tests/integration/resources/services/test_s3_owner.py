"""Another account creates a bucket with the name of a stack's deleted bucket.

moto ignores `ExpectedBucketOwner`, so `S3Owners` answers as the HeadBucket and ListBuckets references say.
"""

import json
from dataclasses import dataclass, field
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.core.model import Outcome
from driftwarden.core.severity import SeverityLevel
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.permissions.actions import list_batch_actions, list_read_actions
from driftwarden.wording.sentence import summarize_path
from tests.support.memory.memory_aws import build_client_error
from tests.support.reverts.buckets import ACCOUNT, BUCKET, NAME, BucketFixture, create_bucket, put_tags
from tests.support.reverts.sandbox import Sandbox

STRANGER = "999988887777"
DENY_HTTP = {
    "Effect": "Deny",
    "Principal": "*",
    "Action": "s3:*",
    "Resource": f"arn:aws:s3:::{BUCKET}/*",
    "Condition": {"Bool": {"aws:SecureTransport": "false"}},
}
POLICY = {"Version": "2012-10-17", "Statement": [DENY_HTTP]}


@dataclass
class S3Owners:
    """Who owns the bucket, and what the scan may do. `requests` are those that named the bucket."""

    owner: str = ACCOUNT
    is_denied: bool = False
    listing: dict[str, Any] | None = None
    may_list: bool = True
    temporary_denials: int = 0
    requests: list[tuple[str, dict[str, Any]]] = field(default_factory=list)

    def list_buckets(self) -> dict[str, Any]:
        if not self.may_list:
            raise build_client_error("AccessDenied", "ListBuckets", status=403)
        names = [f"{BUCKET}-logs", BUCKET] if self.owner == ACCOUNT else [f"{BUCKET}-logs"]
        return self.listing or {"Owner": {"ID": "a" * 64}, "Buckets": [{"Name": name} for name in names]}

    def authorize(self, operation: str, request: dict[str, Any]) -> None:
        self.requests.append((operation, request))
        self.temporary_denials -= 1
        has_other_owner = request.get("ExpectedBucketOwner", self.owner) != self.owner
        if self.is_denied or has_other_owner or self.temporary_denials >= 0:
            code = "403" if operation == "HeadBucket" else "AccessDenied"
            raise build_client_error(code, operation, status=403)


@pytest.fixture
def bucket(sandbox: Sandbox) -> BucketFixture:
    bucket = create_bucket(sandbox)
    put_tags(bucket, team="shop")
    bucket.record_baseline()
    return bucket


@pytest.fixture
def s3(bucket: BucketFixture, monkeypatch: pytest.MonkeyPatch) -> S3Owners:
    owners = S3Owners()
    send = BaseClient._make_api_call

    def call(client: Any, operation: str, request: dict[str, Any]) -> Any:
        if operation == "ListBuckets":
            return owners.list_buckets()
        if operation == "GetResource":
            return {"ResourceDescription": {"Properties": json.dumps({"BucketName": BUCKET})}}
        if request.get("Bucket") == BUCKET:
            owners.authorize(operation, request)
        return send(client, operation, request)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    return owners


def record_policy(bucket: BucketFixture) -> None:
    bucket.s3.put_bucket_policy(Bucket=BUCKET, Policy=json.dumps(POLICY))
    properties = {"Bucket": BUCKET, "PolicyDocument": POLICY}
    bucket.sandbox.record("Policy", "AWS::S3::BucketPolicy", BUCKET, properties)


def use_cloud_control(bucket: BucketFixture) -> None:
    properties = {"BucketName": BUCKET}
    bucket.sandbox.record("Invoices", "AWS::S3::Bucket", BUCKET, properties, provisionedBy="cc-api")


@pytest.mark.parametrize("is_cloud_control", [False, True])
@pytest.mark.parametrize(("is_denied", "may_list"), [(False, True), (True, True), (False, False)])
def test_bucket_whose_name_another_account_took_is_deleted(
    bucket: BucketFixture, s3: S3Owners, is_denied: bool, may_list: bool, is_cloud_control: bool
) -> None:
    if is_cloud_control:
        use_cloud_control(bucket)
    s3.owner, s3.is_denied, s3.may_list = STRANGER, is_denied, may_list
    (finding,) = bucket.sandbox.scan().findings
    title = summarize_path(finding.resource_type, finding.path, finding.severity).text
    assert title == "the bucket was deleted, and another account took its name"
    assert finding.severity.level is SeverityLevel.CRITICAL


def test_bucket_whose_name_is_free_is_only_deleted(bucket: BucketFixture, s3: S3Owners) -> None:
    bucket.s3.delete_bucket(Bucket=BUCKET)
    (finding,) = bucket.sandbox.scan().findings
    assert (finding.severity.level, finding.severity.rule) == (SeverityLevel.CRITICAL, "G3")


def test_own_bucket_that_denies_access_is_not_compared(bucket: BucketFixture, s3: S3Owners) -> None:
    s3.is_denied = True
    (resource,) = bucket.sandbox.scan().resources
    assert resource.outcome is Outcome.NOT_COMPARED
    assert "s3:ListBucket" in resource.reason
    assert "another account" not in resource.reason


@pytest.mark.parametrize("is_cloud_control", [False, True])
@pytest.mark.parametrize(
    "listing", [None, {"Buckets": []}, {"Owner": {}, "Buckets": [], "ContinuationToken": "2"}]
)
def test_denial_without_evidence_names_both_causes(
    bucket: BucketFixture, s3: S3Owners, listing: dict[str, Any] | None, is_cloud_control: bool
) -> None:
    if is_cloud_control:
        use_cloud_control(bucket)
    s3.is_denied, s3.may_list, s3.listing = True, bool(listing), listing
    (resource,) = bucket.sandbox.scan().resources
    assert resource.outcome is Outcome.NOT_COMPARED
    assert f"Check that account {ACCOUNT} still has the bucket" in resource.reason


def test_denial_that_ends_during_the_check_is_no_deletion(bucket: BucketFixture, s3: S3Owners) -> None:
    s3.may_list, s3.temporary_denials = False, 2
    (resource,) = bucket.sandbox.scan().resources
    assert resource.outcome is Outcome.NOT_COMPARED


@pytest.mark.parametrize("is_cloud_control", [False, True])
def test_untouched_bucket_needs_no_list_of_buckets(
    bucket: BucketFixture, s3: S3Owners, is_cloud_control: bool
) -> None:
    if is_cloud_control:
        use_cloud_control(bucket)
    s3.may_list = False
    (resource,) = bucket.sandbox.scan().resources
    assert resource.outcome is Outcome.CLEAN


def test_policies_of_a_bucket_allow_the_check() -> None:
    types = ["AWS::S3::Bucket"]
    assert {"s3:ListBucket", "s3:ListAllMyBuckets"} <= {*list_read_actions(types), *list_batch_actions(types)}


@pytest.mark.parametrize("is_cloud_control", [False, True])
def test_plan_is_not_applied_after_the_bucket_changed_hands(
    bucket: BucketFixture, s3: S3Owners, is_cloud_control: bool
) -> None:
    put_tags(bucket, team="other")
    plan = bucket.sandbox.plan()
    if is_cloud_control:
        use_cloud_control(bucket)
    s3.owner = STRANGER
    bucket.sandbox.clear_calls()
    (result,) = bucket.sandbox.revert(plan)
    assert (result.status, bucket.sandbox.list_writes()) == (RevertStatus.CHANGED, [])


def test_every_request_of_a_revert_names_the_owner(bucket: BucketFixture, s3: S3Owners) -> None:
    put_tags(bucket, team="other")
    bucket.s3.put_bucket_versioning(**NAME, VersioningConfiguration={"Status": "Enabled"})
    bucket.s3.put_bucket_policy(**NAME, Policy=json.dumps(POLICY))
    bucket.s3.put_bucket_acl(**NAME, ACL="public-read")
    s3.requests.clear()
    bucket.sandbox.revert()
    writes = {"PutBucketTagging", "PutBucketVersioning", "DeleteBucketPolicy", "PutBucketAcl"}
    assert writes <= dict(s3.requests).keys()
    assert {request.get("ExpectedBucketOwner") for _, request in s3.requests} == {ACCOUNT}


def test_policy_is_not_put_back_on_a_strangers_bucket(bucket: BucketFixture, s3: S3Owners) -> None:
    record_policy(bucket)
    bucket.s3.delete_bucket_policy(Bucket=BUCKET)
    plan = bucket.sandbox.plan()
    s3.owner = STRANGER
    bucket.sandbox.clear_calls()
    bucket.sandbox.revert(plan)
    assert bucket.sandbox.list_writes() == []
    findings = bucket.sandbox.scan().findings
    assert {item.logical_id: item.severity.rule for item in findings} == {
        "Invoices": "D-NAME",
        "Policy": "A-DENY",
    }


def test_policy_may_name_a_bucket_of_another_account(bucket: BucketFixture, s3: S3Owners) -> None:
    bucket.s3.create_bucket(Bucket="shop-other")
    bucket.sandbox.record("Invoices", "AWS::S3::Bucket", "shop-other")
    s3.owner = STRANGER
    record_policy(bucket)
    assert [item.outcome for item in bucket.sandbox.scan().resources] == [Outcome.CLEAN, Outcome.CLEAN]
    s3.is_denied = True
    assert bucket.sandbox.scan().findings == ()
