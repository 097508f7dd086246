"""Undeclared values are removed only if approved and not owned by another resource."""

from __future__ import annotations

import json
from typing import Any

import boto3
import pytest

from driftwarden.choice import EVERYTHING, Choice
from driftwarden.remedy.steps import Status
from tests.lifecycle.conftest import REGION, Life
from tests.lifecycle.test_iam import TRUST, document

WORLD = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}


@pytest.fixture
def iam(life: Life) -> Any:
    client = boto3.client("iam", region_name=REGION)
    client.create_role(RoleName="worker", AssumeRolePolicyDocument=json.dumps(TRUST))
    return client


def role(life: Life, *, observed: bool) -> None:
    life.record("Worker", "AWS::IAM::Role", "worker", {"AssumeRolePolicyDocument": TRUST}, observed=observed)


def open_a_door(iam: Any, name: str = "break-glass") -> None:
    iam.put_role_policy(RoleName="worker", PolicyName=name, PolicyDocument=json.dumps(document("s3:*")))


def policies(iam: Any) -> list[str]:
    return list(iam.list_role_policies(RoleName="worker")["PolicyNames"])


@pytest.mark.parametrize("observed", [True, False], ids=["captured empty", "template only"])
def test_approved_inline_policy_is_removed(life: Life, iam: Any, observed: bool) -> None:
    role(life, observed=observed)
    open_a_door(iam)
    plan = life.plan()
    assert plan.resources == ()
    (removal,) = plan.removals
    assert [(item.path, item.how) for item in removal.items] == [("Policies", "DeleteRolePolicy")]
    (result,) = life.reverter().revert(plan, removals=EVERYTHING)
    assert (result.status, result.reason) == (Status.REVERTED, "")
    assert policies(iam) == []
    assert life.plan().removals == ()


def test_nothing_is_removed_without_approval(life: Life, iam: Any) -> None:
    role(life, observed=True)
    open_a_door(iam)
    life.forget_calls()
    assert life.reverter().revert(life.plan()) == []
    assert (policies(iam), life.written()) == (["break-glass"], [])


def test_only_approved_paths_are_removed(life: Life, iam: Any) -> None:
    role(life, observed=True)
    open_a_door(iam)
    iam.tag_role(RoleName="worker", Tags=[{"Key": "hand", "Value": "1"}])
    life.reverter().revert(life.plan(), removals=Choice.of(["Worker:Tags"]))
    assert policies(iam) == ["break-glass"]
    assert iam.list_role_tags(RoleName="worker")["Tags"] == []


def test_a_policy_that_a_sibling_owns_stays(life: Life, iam: Any) -> None:
    role(life, observed=True)
    owned = {"PolicyName": "owned", "PolicyDocument": document("s3:GetObject"), "Roles": ["worker"]}
    iam.put_role_policy(
        RoleName="worker", PolicyName="owned", PolicyDocument=json.dumps(document("s3:GetObject"))
    )
    life.record("Owned", "AWS::IAM::Policy", "owned:worker", owned)
    open_a_door(iam)
    life.reverter().revert(life.plan(), removals=EVERYTHING)
    assert policies(iam) == ["owned"]


def test_value_added_after_planning_is_not_removed(life: Life, iam: Any) -> None:
    role(life, observed=True)
    open_a_door(iam)
    plan = life.plan()
    open_a_door(iam, "another")
    (result,) = life.reverter().revert(plan, removals=EVERYTHING)
    assert result.status is Status.CHANGED
    assert sorted(policies(iam)) == ["another", "break-glass"]


def test_revert_and_removal_combine_on_one_resource(life: Life, iam: Any) -> None:
    iam.update_role(RoleName="worker", Description="recorded")
    life.record(
        "Worker", "AWS::IAM::Role", "worker", {"AssumeRolePolicyDocument": TRUST, "Description": "recorded"}
    )
    iam.update_role(RoleName="worker", Description="edited")
    open_a_door(iam)
    (result,) = life.reverter().revert(life.plan(), removals=EVERYTHING)
    assert result.status is Status.REVERTED
    assert (policies(iam), life.drift()) == ([], {})


class TestSecurityGroup:
    @pytest.fixture(autouse=True)
    def group(self, life: Life) -> None:
        self.life = life
        self.ec2 = boto3.client("ec2", region_name=REGION)
        self.id = self.ec2.create_security_group(GroupName="web", Description="web")["GroupId"]

    def rules(self) -> list[str]:
        (group,) = self.ec2.describe_security_groups(GroupIds=[self.id])["SecurityGroups"]
        return [one["CidrIp"] for rule in group["IpPermissions"] for one in rule["IpRanges"]]

    @pytest.mark.parametrize("observed", [True, False], ids=["captured empty", "template only"])
    def test_public_ingress_rule_is_removed(self, observed: bool) -> None:
        self.life.record(
            "Web", "AWS::EC2::SecurityGroup", self.id, {"GroupDescription": "web"}, observed=observed
        )
        self.ec2.authorize_security_group_ingress(GroupId=self.id, IpPermissions=[WORLD])
        (removal,) = self.life.plan().removals
        assert any("revoked" in text for item in removal.items for text in item.warnings)
        (result,) = self.life.reverter().revert(self.life.plan(), removals=EVERYTHING)
        assert (result.status, result.reason) == (Status.REVERTED, "")
        assert self.rules() == []

    def test_a_rule_that_a_sibling_owns_stays(self) -> None:
        self.life.record("Web", "AWS::EC2::SecurityGroup", self.id, {"GroupDescription": "web"})
        owned = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": "10.0.0.0/8"}
        self.ec2.authorize_security_group_ingress(GroupId=self.id, **owned)
        self.life.record(
            "Rule",
            "AWS::EC2::SecurityGroupIngress",
            "sgr-1",
            {"GroupId": self.id, **owned},
            observed=False,
        )
        self.ec2.authorize_security_group_ingress(GroupId=self.id, IpPermissions=[WORLD])
        self.life.reverter().revert(self.life.plan(), removals=EVERYTHING)
        assert self.rules() == ["10.0.0.0/8"]


def test_only_selected_paths_of_a_request_are_reverted(life: Life) -> None:
    sqs = boto3.client("sqs", region_name=REGION)
    recorded = {"VisibilityTimeout": 60, "DelaySeconds": 1}
    url = sqs.create_queue(QueueName="q", Attributes={k: str(v) for k, v in recorded.items()})["QueueUrl"]
    life.record("Queue", "AWS::SQS::Queue", url, recorded)
    edited = {"VisibilityTimeout": "77", "DelaySeconds": "9"}
    sqs.set_queue_attributes(QueueUrl=url, Attributes=edited)
    life.reverter().revert(life.plan(), only=Choice.of(["Queue:DelaySeconds"]))
    assert life.drift() == {"Queue": ["VisibilityTimeout"]}
