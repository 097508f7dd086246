"""Tests that session policies allow only the approved updates on the approved resources."""

from __future__ import annotations

import json
from typing import Any

import pytest

from driftwarden.errors import GateError
from driftwarden.gate.session_policy import Premises, grants, sessions
from driftwarden.model import Record
from driftwarden.permissions import MOST_CHARACTERS, write_actions
from driftwarden.resources.registry import all_types

HERE = Premises(partition="aws", region="eu-central-1", account="111122223333")


def record(resource_type: str, physical_id: str, **more: Any) -> Record:
    return Record(
        logical_id=more.pop("logical_id", "R"),
        resource_type=f"AWS::{resource_type}",
        physical_id=physical_id,
        properties=more.pop("properties", {}),
        **more,
    )


def arns(one: Record, action: str) -> tuple[str, ...]:
    return grants(one, HERE).get(action, ())


@pytest.mark.parametrize(
    ("one", "action", "expected"),
    [
        (
            record("SQS::Queue", "https://sqs.eu-central-1.amazonaws.com/111122223333/orders"),
            "sqs:SetQueueAttributes",
            "arn:aws:sqs:eu-central-1:111122223333:orders",
        ),
        (record("S3::Bucket", "shop-files"), "s3:PutBucketVersioning", "arn:aws:s3:::shop-files"),
        (
            record("IAM::Role", "worker", properties={"Path": "/shop/"}),
            "iam:UpdateAssumeRolePolicy",
            "arn:aws:iam::111122223333:role/shop/worker",
        ),
        (
            record(
                "IAM::Role", "worker", attributes={"Arn": "arn:aws:iam::111122223333:role/deep/er/worker"}
            ),
            "iam:PutRolePolicy",
            "arn:aws:iam::111122223333:role/deep/er/worker",
        ),
        (
            record("Lambda::Function", "work"),
            "lambda:UpdateFunctionConfiguration",
            "arn:aws:lambda:eu-central-1:111122223333:function:work",
        ),
        (
            record("SSM::Parameter", "/shop/limit"),
            "ssm:PutParameter",
            "arn:aws:ssm:eu-central-1:111122223333:parameter/shop/limit",
        ),
        (
            record("KMS::Alias", "alias/shop"),
            "kms:UpdateAlias",
            "arn:aws:kms:eu-central-1:111122223333:alias/shop",
        ),
        (
            record("EC2::Subnet", "subnet-1", properties={"VpcId": "vpc-1"}),
            "ec2:CreateTags",
            "arn:aws:ec2:eu-central-1:111122223333:subnet/subnet-1",
        ),
        (
            record("EFS::MountTarget", "fsmt-1", properties={"FileSystemId": "fs-1"}),
            "elasticfilesystem:ModifyMountTargetSecurityGroups",
            "arn:aws:elasticfilesystem:eu-central-1:111122223333:file-system/fs-1",
        ),
        (
            record("RDS::DBSubnetGroup", "nets"),
            "rds:AddTagsToResource",
            "arn:aws:rds:eu-central-1:111122223333:subgrp:nets",
        ),
    ],
)
def test_arn_is_derived_from_state(one: Record, action: str, expected: str) -> None:
    assert expected in arns(one, action)
    assert "*" not in arns(one, action)


def test_inline_policy_is_limited_to_recorded_and_live_principals() -> None:
    one = record("IAM::Policy", "rights", properties={"Roles": ["worker"]}, observed={"Roles": ["other"]})
    role = "arn:aws:iam::111122223333:role"
    assert arns(one, "iam:PutRolePolicy") == (f"{role}/other", f"{role}/worker")
    assert arns(one, "iam:PutUserPolicy") == ()


def test_arn_of_other_resource_is_not_granted() -> None:
    load_balancer = "arn:aws:elasticloadbalancing:eu-central-1:111122223333:loadbalancer/app/a/1"
    listener = "arn:aws:elasticloadbalancing:eu-central-1:111122223333:listener/app/a/1/2"
    one = record("ElasticLoadBalancingV2::Listener", listener, attributes={"LoadBalancerArn": load_balancer})
    assert arns(one, "elasticloadbalancing:AddTags") == (listener,)


@pytest.mark.parametrize("name", ["*", "a*b", "wh?t", "${aws:username}", "a:b", "a/b", "policy/x"])
def test_a_name_cannot_widen_what_is_granted(name: str) -> None:
    (granted,) = arns(record("S3::Bucket", name), "s3:PutBucketVersioning")
    bare = granted.replace("${*}", "").replace("${?}", "").replace("${$}", "")
    assert not set(bare) & set("*?$")


def test_wildcard_arn_in_state_is_ignored() -> None:
    one = record("SNS::Topic", "arn:aws:sns:eu-central-1:111122223333:*")
    assert arns(one, "sns:SetTopicAttributes") == ()


def test_pass_role_is_limited_to_referenced_roles() -> None:
    role = "arn:aws:iam::111122223333:role/worker"
    one = record("Lambda::Function", "work", properties={"Role": role})
    assert grants(one, HERE, ["iam:PassRole"])["iam:PassRole"] == (role,)


@pytest.mark.parametrize("spec", [each for each in all_types() if each.writes], ids=lambda spec: spec.name)
def test_policy_of_every_type_fits_limit(spec: Any) -> None:
    one = Record(logical_id="R", resource_type=spec.name, physical_id="x" * 120, properties={})
    (session,) = sessions([one], HERE)
    assert len(session.policy) <= MOST_CHARACTERS
    assert {a for s in json.loads(session.policy)["Statement"] for a in _many(s["Action"])} <= set(
        write_actions([spec.name])
    )


def test_resources_are_packed_into_few_sessions() -> None:
    some = [record("SQS::Queue", f"https://sqs/1/queue-{n}", logical_id=f"Q{n}") for n in range(60)]
    made = sessions(some, HERE)
    assert [name for session in made for name in session.logical_ids] == [f"Q{n}" for n in range(60)]
    assert 1 < len(made) < 6
    assert all(len(session.policy) <= MOST_CHARACTERS for session in made)


def test_oversized_policy_is_rejected() -> None:
    extra = [f"glue:Action{n}" for n in range(200)]
    with pytest.raises(GateError, match="the limit is 2048"):
        sessions([record("Glue::Job", "job")], HERE, extra=extra)


def _many(value: Any) -> list[str]:
    return value if isinstance(value, list) else [value]
