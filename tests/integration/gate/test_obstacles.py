"""A write that another resource blocks is refused in the plan, unless the plan reverts that resource too."""

import boto3
import pytest

from tests.support.gate.actions import open_request
from tests.support.gate.edited_stack import EVERY_WAY, Stack, stack

__all__ = ["stack"]

_READ = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::site/*"}
_BLOCK = dict.fromkeys(
    ("BlockPublicAcls", "BlockPublicPolicy", "IgnorePublicAcls", "RestrictPublicBuckets"), True
)


def declare_blocked_site(stack: Stack, *, declares_block: bool) -> None:
    s3 = boto3.client("s3")
    s3.create_bucket(Bucket="site")
    s3.put_public_access_block(Bucket="site", PublicAccessBlockConfiguration=_BLOCK)
    declared = {**_BLOCK, "BlockPublicPolicy": declares_block}
    stack.declare("Site", "S3::Bucket", "site", BucketName="site", PublicAccessBlockConfiguration=declared)
    document = {"Version": "2012-10-17", "Statement": [_READ]}
    stack.declare("Policy", "S3::BucketPolicy", "site", Bucket="site", PolicyDocument=document)
    stack.rows["Policy"]["dependencies"] = ["Site"]


@EVERY_WAY
def test_public_policy_is_put_back_with_the_block_that_the_plan_lifts(stack: Stack) -> None:
    declare_blocked_site(stack, declares_block=False)

    stack.revert()

    assert "s3:GetObject" in boto3.client("s3").get_bucket_policy(Bucket="site")["Policy"]


@pytest.mark.parametrize("stack", ["gate cdkd", "gate cloudformation"], indirect=True)
def test_public_policy_is_refused_before_the_approval_if_the_block_stays(stack: Stack) -> None:
    declare_blocked_site(stack, declares_block=True)
    stack.add_role("Role", {}, Description="declared")

    open_request(stack.gate, findings=stack.deploy())

    request = " ".join(stack.gate.harness.alerts()[-1]["Message"].split())
    assert "S3 rejects a public policy while Site has BlockPublicPolicy" in request
