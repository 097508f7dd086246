"""Edits that noise rules used to hide can be reverted and accepted."""

from collections.abc import Callable

import pytest

from tests.support.reverts.sandbox import Sandbox


def remove_vpc_tags(sandbox: Sandbox) -> None:
    vpc = sandbox.client("ec2").create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    sandbox.record(
        "It", "AWS::EC2::VPC", vpc, {"Tags": [{"Key": "eks:cluster", "Value": "a"}]}, uncaptured=["Tags"]
    )


def remove_repository_policy(sandbox: Sandbox) -> None:
    sandbox.client("ecr").create_repository(repositoryName="shop")
    statement = {"Effect": "Deny", "Principal": "*", "Action": "ecr:PutImage"}
    sandbox.record(
        "It",
        "AWS::ECR::Repository",
        "shop",
        {"RepositoryPolicyText": {"Version": "2012-10-17", "Statement": [statement]}},
    )


def remove_bucket_trigger(sandbox: Sandbox) -> None:
    sandbox.client("s3").create_bucket(Bucket="uploads")
    sandbox.record("It", "AWS::S3::Bucket", "uploads")
    trigger = {
        "LambdaFunctionArn": "arn:aws:lambda:us-east-1:123456789012:function:f",
        "Events": ["s3:ObjectCreated:*"],
    }
    custom = {
        "BucketName": "uploads",
        "Managed": True,
        "NotificationConfiguration": {"LambdaFunctionConfigurations": [trigger]},
    }
    sandbox.record("Notify", "Custom::S3BucketNotifications", "n", custom, observed=False)


@pytest.mark.parametrize("remediate", [Sandbox.revert, Sandbox.accept])
@pytest.mark.parametrize("remove", [remove_vpc_tags, remove_repository_policy, remove_bucket_trigger])
def test_removal_that_the_capture_cannot_show_is_remediated(
    sandbox: Sandbox, remove: Callable[[Sandbox], None], remediate: Callable[[Sandbox], object]
) -> None:
    remove(sandbox)
    assert list(sandbox.find_drift()) == ["It"]
    result = remediate(sandbox)
    assert sandbox.find_drift() == {}, result


def test_bucket_that_never_had_a_public_access_block_is_quiet(sandbox: Sandbox) -> None:
    sandbox.client("s3").create_bucket(Bucket="legacy")
    sandbox.record("It", "AWS::S3::Bucket", "legacy", observed=False)
    assert sandbox.scan().findings == ()
