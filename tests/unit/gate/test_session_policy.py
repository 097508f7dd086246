"""Tests that session policies allow only the approved updates on the approved resources."""

import json
from typing import Any
from unittest.mock import patch

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.gate.iam.resource_arns import ArnScope
from driftwarden.gate.iam.session_policy import build_grants, build_session_policy
from driftwarden.remediation.permissions.actions import list_write_actions
from driftwarden.remediation.permissions.write_permissions import is_read_action, uses_cloud_control
from driftwarden.resources.handler_actions import HANDLER_ACTIONS
from driftwarden.resources.registry import list_types
from tests.support.scanners import make_record
from tests.support.tables import table

SCOPE = ArnScope(partition="aws", region="eu-central-1", account="111122223333")


def get_granted_arns(resource: ResourceState, action: str) -> tuple[str, ...]:
    return build_grants(resource, SCOPE).get(action, ())


@pytest.mark.parametrize(
    ("resource", "action", "expected"),
    [
        (
            make_record(
                "SQS::Queue", physical_id="https://sqs.eu-central-1.amazonaws.com/111122223333/orders"
            ),
            "sqs:SetQueueAttributes",
            "arn:aws:sqs:eu-central-1:111122223333:orders",
        ),
        (
            make_record("S3::Bucket", physical_id="shop-files"),
            "s3:PutBucketVersioning",
            "arn:aws:s3:::shop-files",
        ),
        (
            make_record("IAM::Role", {"Path": "/shop/"}, physical_id="worker"),
            "iam:UpdateAssumeRolePolicy",
            "arn:aws:iam::111122223333:role/shop/worker",
        ),
        (
            make_record(
                "IAM::Role",
                physical_id="worker",
                attributes={"Arn": "arn:aws:iam::111122223333:role/deep/er/worker"},
            ),
            "iam:PutRolePolicy",
            "arn:aws:iam::111122223333:role/deep/er/worker",
        ),
        (
            make_record("Lambda::Function", physical_id="work"),
            "lambda:UpdateFunctionConfiguration",
            "arn:aws:lambda:eu-central-1:111122223333:function:work",
        ),
        (
            make_record("SSM::Parameter", physical_id="/shop/limit"),
            "ssm:PutParameter",
            "arn:aws:ssm:eu-central-1:111122223333:parameter/shop/limit",
        ),
        (
            make_record("KMS::Alias", physical_id="alias/shop"),
            "kms:UpdateAlias",
            "arn:aws:kms:eu-central-1:111122223333:alias/shop",
        ),
        (
            make_record("EC2::Subnet", {"VpcId": "vpc-1"}, physical_id="subnet-1"),
            "ec2:CreateTags",
            "arn:aws:ec2:eu-central-1:111122223333:subnet/subnet-1",
        ),
        (
            make_record("EFS::MountTarget", {"FileSystemId": "fs-1"}, physical_id="fsmt-1"),
            "elasticfilesystem:ModifyMountTargetSecurityGroups",
            "arn:aws:elasticfilesystem:eu-central-1:111122223333:file-system/fs-1",
        ),
        (
            make_record("RDS::DBSubnetGroup", physical_id="nets"),
            "rds:AddTagsToResource",
            "arn:aws:rds:eu-central-1:111122223333:subgrp:nets",
        ),
    ],
)
def test_arn_is_derived_from_state(resource: ResourceState, action: str, expected: str) -> None:
    assert expected in get_granted_arns(resource, action)
    assert "*" not in get_granted_arns(resource, action)


def test_inline_policy_is_limited_to_recorded_and_live_principals() -> None:
    resource = make_record("IAM::Policy", {"Roles": ["worker"]}, {"Roles": ["other"]}, physical_id="rights")
    role = "arn:aws:iam::111122223333:role"
    assert get_granted_arns(resource, "iam:PutRolePolicy") == tuple(
        f"{role}/{name}" for name in ("*/other", "*/worker", "other", "worker")
    )
    assert get_granted_arns(resource, "iam:PutUserPolicy") == ()


def test_arn_of_other_resource_is_not_granted() -> None:
    load_balancer = "arn:aws:elasticloadbalancing:eu-central-1:111122223333:loadbalancer/app/a/1"
    listener = "arn:aws:elasticloadbalancing:eu-central-1:111122223333:listener/app/a/1/2"
    resource = make_record(
        "ElasticLoadBalancingV2::Listener",
        physical_id=listener,
        attributes={"LoadBalancerArn": load_balancer},
    )
    assert get_granted_arns(resource, "elasticloadbalancing:AddTags") == (listener,)


@pytest.mark.parametrize("name", ["*", "a*b", "wh?t", "${aws:username}", "a:b", "a/b", "policy/x"])
def test_a_name_cannot_widen_what_is_granted(name: str) -> None:
    (granted,) = get_granted_arns(make_record("S3::Bucket", physical_id=name), "s3:PutBucketVersioning")
    bare = granted.replace("${*}", "").replace("${?}", "").replace("${$}", "")
    assert not set(bare) & set("*?$")


def test_wildcard_arn_in_state_is_ignored() -> None:
    resource = make_record("SNS::Topic", physical_id="arn:aws:sns:eu-central-1:111122223333:*")
    assert get_granted_arns(resource, "sns:SetTopicAttributes") == ()


def test_pass_role_is_limited_to_referenced_roles() -> None:
    role = "arn:aws:iam::111122223333:role/worker"
    resource = make_record("Lambda::Function", {"Role": role}, physical_id="work")
    assert build_grants(resource, SCOPE, ["iam:PassRole"])["iam:PassRole"] == (role,)


@pytest.mark.parametrize("spec", [item for item in list_types() if item.writes], ids=lambda spec: spec.name)
@pytest.mark.parametrize("provisioned_by", ["sdk", "cc-api"])
def test_policy_of_every_type_fits_limit(spec: Any, provisioned_by: Any) -> None:
    resource = ResourceState(
        logical_id="R",
        resource_type=spec.name,
        physical_id="x" * 120,
        properties={},
        provisioned_by=provisioned_by,
    )
    assert len(build_session_policy(resource, SCOPE)) <= 2048
    if not uses_cloud_control(resource):
        writes = {action for action in build_grants(resource, SCOPE) if not is_read_action(action)}
        assert writes <= {*list_write_actions([spec.name]), *HANDLER_ACTIONS.get(spec.name, ())}


def test_oversized_policy_is_rejected() -> None:
    extra = [f"service{n}:Update" for n in range(200)]
    with pytest.raises(UpdateFailed, match="whose limit is 2048"):
        build_session_policy(make_record("Glue::Job", physical_id="job"), SCOPE, extra_actions=extra)


def list_allowed(resource: ResourceState, extra_actions: list[str]) -> dict[str, Any]:
    """Return the `Resource` of each action in the session policy."""
    policy = json.loads(build_session_policy(resource, SCOPE, extra_actions))
    return {
        action: item["Resource"] for item in policy["Statement"] for action in iter_strings(item["Action"])
    }


@table("prefix", {"reads": "ec2:Describe", "reads of IAM": "iam:Get", "writes": "ec2:Modify"})
def test_shortening_keeps_the_actions_that_are_limited_to_the_resource(prefix: str) -> None:
    resource = make_record("S3::BucketPolicy", {"Bucket": "files"}, physical_id="files")
    allowed = list_allowed(resource, [f"{prefix}X{number}" for number in range(200)])
    assert allowed[f"{prefix}*"] == "*"
    assert allowed["s3:PutBucketPolicy"] == "arn:aws:s3:::files"
    assert "s3:Put*" not in allowed


def test_limited_action_gets_no_prefix_even_if_its_arns_do_not_fit() -> None:
    resource = make_record("S3::BucketPolicy", physical_id="x" * 2048)
    allowed = list_allowed(resource, [])
    assert "s3:PutBucketPolicy" in allowed
    assert "s3:Put*" not in allowed


def test_writes_of_iam_are_never_shortened() -> None:
    with pytest.raises(UpdateFailed):
        list_allowed(
            make_record("SQS::Queue", physical_id="orders"), [f"iam:PutX{number}" for number in range(200)]
        )


def test_shortening_prefers_a_prefix_that_covers_no_limited_action() -> None:
    resource = make_record("S3::BucketPolicy", {"Bucket": "files"}, physical_id="files")
    extra = ["s3:PutReplicationConfiguration", *(f"ec2:ModifyX{number}" for number in range(200))]
    assert "s3:Put*" not in list_allowed(resource, extra)


ROLE = "arn:aws:iam::111122223333:role/worker"


@table(
    "resource, action, arns",
    {
        "live role": (
            make_record("Lambda::Function", {}, {"Role": ROLE}, physical_id="f"),
            "iam:PassRole",
            (ROLE,),
        ),
        "roles of another resource": (
            make_record("ECS::Service", {"Role": ROLE}, physical_id="web"),
            "iam:PassRole",
            ("*",),
        ),
        "Cloud Control": (
            make_record("Athena::WorkGroup", physical_id="w", provisioned_by="cc-api"),
            "cloudformation:UpdateResource",
            ("*",),
        ),
        "service API": (
            make_record("SQS::Queue", physical_id="orders"),
            "cloudformation:UpdateResource",
            None,
        ),
        "action without a target": (
            make_record("IAM::Policy", physical_id="rights"),
            "iam:PutUserPolicy",
            None,
        ),
    },
)
def test_indirect_actions(resource: ResourceState, action: str, arns: tuple[str, ...] | None) -> None:
    assert build_grants(resource, SCOPE, ["iam:PassRole"]).get(action) == arns


def test_session_has_the_reads_with_which_a_service_validates_a_request() -> None:
    grants = build_grants(make_record("CloudFront::Distribution", physical_id="E1"), SCOPE)
    assert {"cloudfront:GetVpcOrigin", "wafv2:GetWebACL"} <= grants.keys()


LOGGED = {"DistributionConfig": {"Logging": {"Bucket": "logs.s3.amazonaws.com"}}}
ENCRYPTED = {"KmsKeyArn": "arn:aws:kms:eu-central-1:111122223333:key/a"}


@table(
    "kind, desired, live, action, is_granted",
    {
        "logs are restored": ("CloudFront::Distribution", LOGGED, {}, "s3:PutBucketAcl", True),
        "logs stay": (
            "CloudFront::Distribution",
            LOGGED,
            {"DistributionConfig": {**LOGGED["DistributionConfig"], "Comment": "a"}},
            "s3:PutBucketAcl",
            False,
        ),
        "encrypted variables": (
            "Lambda::Function",
            ENCRYPTED,
            {**ENCRYPTED, "Environment": {"Variables": {"A": "b"}}},
            "kms:Encrypt",
            True,
        ),
        "another property": (
            "Lambda::Function",
            ENCRYPTED,
            {**ENCRYPTED, "Timeout": 9},
            "kms:Encrypt",
            False,
        ),
    },
)
def test_session_has_a_dependent_write_only_for_a_change_that_needs_it(
    kind: str, desired: dict[str, Any], live: dict[str, Any], action: str, is_granted: bool
) -> None:
    grants = build_grants(make_record(kind, desired, live), SCOPE)
    assert (action in grants) is is_granted


def test_only_the_longest_list_of_arns_becomes_a_wildcard() -> None:
    queue = "arn:aws:sqs:eu-central-1:111122223333:orders"
    grants = {
        "sqs:TagQueue": tuple(f"{queue}{number}" for number in range(100)),
        "sqs:SetQueueAttributes": (queue,),
    }
    with patch("driftwarden.gate.iam.session_policy.build_grants", return_value=grants):
        policy = json.loads(build_session_policy(make_record("SQS::Queue", physical_id="orders"), SCOPE))
    allowed = {statement["Action"]: statement["Resource"] for statement in policy["Statement"]}
    assert allowed == {"sqs:TagQueue": "*", "sqs:SetQueueAttributes": queue}


def test_name_property_does_not_replace_the_physical_id_in_an_arn_without_a_kind() -> None:
    grants = build_grants(make_record("SQS::Queue", {"Name": "other"}, physical_id="orders"), SCOPE)
    assert grants["sqs:SetQueueAttributes"] == ("arn:aws:sqs:eu-central-1:111122223333:orders",)
