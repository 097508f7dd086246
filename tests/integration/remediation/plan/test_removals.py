"""Undeclared values are removed only if approved and not owned by another resource."""

import json
from typing import Any

import boto3
import pytest

from driftwarden.core.selector import SELECT_ALL, ResourceSelector
from driftwarden.remediation.model.status import RevertStatus
from tests.support.reverts.iam_documents import TRUST, build_document
from tests.support.reverts.sandbox import REGION, Sandbox

PUBLIC_SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}


@pytest.fixture
def iam(sandbox: Sandbox) -> Any:
    client = boto3.client("iam", region_name=REGION)
    client.create_role(RoleName="worker", AssumeRolePolicyDocument=json.dumps(TRUST))
    return client


def record_role(sandbox: Sandbox, *, observed: bool) -> None:
    sandbox.record(
        "Worker", "AWS::IAM::Role", "worker", {"AssumeRolePolicyDocument": TRUST}, observed=observed
    )


def add_inline_policy(iam: Any, name: str = "break-glass") -> None:
    iam.put_role_policy(RoleName="worker", PolicyName=name, PolicyDocument=json.dumps(build_document("s3:*")))


def list_policies(iam: Any) -> list[str]:
    return list(iam.list_role_policies(RoleName="worker")["PolicyNames"])


@pytest.mark.parametrize("observed", [True, False], ids=["captured empty", "template only"])
def test_approved_inline_policy_is_removed(sandbox: Sandbox, iam: Any, observed: bool) -> None:
    record_role(sandbox, observed=observed)
    add_inline_policy(iam)
    plan = sandbox.plan()
    assert plan.resources == ()
    (removal,) = plan.removals
    assert [(item.path, item.how) for item in removal.items] == [("Policies.break-glass", "DeleteRolePolicy")]
    (result,) = sandbox.create_reverter().revert(plan, removals=SELECT_ALL)
    assert (result.status, result.reason) == (RevertStatus.REVERTED, "")
    assert list_policies(iam) == []
    assert sandbox.plan().removals == ()


def test_nothing_is_removed_without_approval(sandbox: Sandbox, iam: Any) -> None:
    record_role(sandbox, observed=True)
    add_inline_policy(iam)
    sandbox.clear_calls()
    assert sandbox.create_reverter().revert(sandbox.plan()) == []
    assert (list_policies(iam), sandbox.list_writes()) == (["break-glass"], [])


def test_only_approved_paths_are_removed(sandbox: Sandbox, iam: Any) -> None:
    record_role(sandbox, observed=True)
    add_inline_policy(iam)
    iam.tag_role(RoleName="worker", Tags=[{"Key": "hand", "Value": "1"}])
    sandbox.create_reverter().revert(sandbox.plan(), removals=ResourceSelector.parse(["Worker:Tags"]))
    assert list_policies(iam) == ["break-glass"]
    assert iam.list_role_tags(RoleName="worker")["Tags"] == []


def test_a_policy_that_a_sibling_owns_stays(sandbox: Sandbox, iam: Any) -> None:
    record_role(sandbox, observed=True)
    owned = {"PolicyName": "owned", "PolicyDocument": build_document("s3:GetObject"), "Roles": ["worker"]}
    iam.put_role_policy(
        RoleName="worker", PolicyName="owned", PolicyDocument=json.dumps(build_document("s3:GetObject"))
    )
    sandbox.record("Owned", "AWS::IAM::Policy", "owned:worker", owned)
    add_inline_policy(iam)
    sandbox.create_reverter().revert(sandbox.plan(), removals=SELECT_ALL)
    assert list_policies(iam) == ["owned"]


def test_value_added_after_planning_is_not_removed(sandbox: Sandbox, iam: Any) -> None:
    record_role(sandbox, observed=True)
    add_inline_policy(iam)
    plan = sandbox.plan()
    add_inline_policy(iam, "another")
    (result,) = sandbox.create_reverter().revert(plan, removals=SELECT_ALL)
    assert result.status is RevertStatus.CHANGED
    assert sorted(list_policies(iam)) == ["another", "break-glass"]


def test_revert_and_removal_combine_on_one_resource(sandbox: Sandbox, iam: Any) -> None:
    iam.update_role(RoleName="worker", Description="recorded")
    sandbox.record(
        "Worker", "AWS::IAM::Role", "worker", {"AssumeRolePolicyDocument": TRUST, "Description": "recorded"}
    )
    iam.update_role(RoleName="worker", Description="edited")
    add_inline_policy(iam)
    (result,) = sandbox.create_reverter().revert(sandbox.plan(), removals=SELECT_ALL)
    assert result.status is RevertStatus.REVERTED
    assert (list_policies(iam), sandbox.find_drift()) == ([], {})


class TestSecurityGroup:
    @pytest.fixture(autouse=True)
    def group(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.ec2 = boto3.client("ec2", region_name=REGION)
        self.id = self.ec2.create_security_group(GroupName="web", Description="web")["GroupId"]

    def list_cidrs(self) -> list[str]:
        (group,) = self.ec2.describe_security_groups(GroupIds=[self.id])["SecurityGroups"]
        return [ip_range["CidrIp"] for rule in group["IpPermissions"] for ip_range in rule["IpRanges"]]

    @pytest.mark.parametrize("observed", [True, False], ids=["captured empty", "template only"])
    def test_public_ingress_rule_is_removed(self, observed: bool) -> None:
        self.sandbox.record(
            "Web", "AWS::EC2::SecurityGroup", self.id, {"GroupDescription": "web"}, observed=observed
        )
        self.ec2.authorize_security_group_ingress(GroupId=self.id, IpPermissions=[PUBLIC_SSH])
        (removal,) = self.sandbox.plan().removals
        assert [(item.warnings, len(item.effects)) for item in removal.items] == [((), 1)]
        (result,) = self.sandbox.create_reverter().revert(self.sandbox.plan(), removals=SELECT_ALL)
        assert (result.status, result.reason) == (RevertStatus.REVERTED, "")
        assert self.list_cidrs() == []

    def test_a_rule_that_a_sibling_owns_stays(self) -> None:
        self.sandbox.record("Web", "AWS::EC2::SecurityGroup", self.id, {"GroupDescription": "web"})
        owned = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": "10.0.0.0/8"}
        self.ec2.authorize_security_group_ingress(GroupId=self.id, **owned)
        self.sandbox.record(
            "Rule",
            "AWS::EC2::SecurityGroupIngress",
            "sgr-1",
            {"GroupId": self.id, **owned},
            observed=False,
        )
        self.ec2.authorize_security_group_ingress(GroupId=self.id, IpPermissions=[PUBLIC_SSH])
        self.sandbox.create_reverter().revert(self.sandbox.plan(), removals=SELECT_ALL)
        assert self.list_cidrs() == ["10.0.0.0/8"]


def test_only_selected_paths_of_a_request_are_reverted(sandbox: Sandbox) -> None:
    sqs = boto3.client("sqs", region_name=REGION)
    recorded = {"VisibilityTimeout": 60, "DelaySeconds": 1}
    url = sqs.create_queue(QueueName="q", Attributes={k: str(v) for k, v in recorded.items()})["QueueUrl"]
    sandbox.record("Queue", "AWS::SQS::Queue", url, recorded)
    edited = {"VisibilityTimeout": "77", "DelaySeconds": "9"}
    sqs.set_queue_attributes(QueueUrl=url, Attributes=edited)
    sandbox.create_reverter().revert(sandbox.plan(), only=ResourceSelector.parse(["Queue:DelaySeconds"]))
    assert sandbox.find_drift() == {"Queue": ["VisibilityTimeout"]}
