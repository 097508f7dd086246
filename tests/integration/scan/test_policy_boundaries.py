"""A managed policy that roles and users have as their permissions boundary."""

import json
from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.model import ResourceState
from tests.support.cloudformation.account import Account
from tests.support.resources.responses import StubResponses, responses
from tests.support.scan.captures import SOURCES
from tests.support.scan.stubbed_resource import StubbedResource
from tests.support.scanners import make_record

__all__ = ["responses"]

ARN = "arn:aws:iam::111122223333:policy/limit"
DOCUMENT = {
    "Version": "2012-10-17",
    "Statement": [{"Effect": "Allow", "Action": "sqs:ListQueues", "Resource": "*"}],
}

each_source = pytest.mark.parametrize("source", SOURCES)
each_declaration = pytest.mark.parametrize("declared", [[], ["own"]], ids=["none declared", "one declared"])


class Policy:
    """Answers ListEntitiesForPolicy as its API reference says: without a filter, it lists both uses."""

    def __init__(self, responses: StubResponses, kind: str) -> None:
        self.kind = kind
        self.attached: list[str] = []
        self.bounded: list[str] = []
        self._responses = responses
        responses["iam:ListEntitiesForPolicy"] = self._list_entities
        responses["iam:GetPolicy"] = lambda _: {
            "Policy": {"PolicyName": "limit", "PermissionsBoundaryUsageCount": len(self.bounded)}
        }

    def _list_entities(self, request: dict[str, Any]) -> dict[str, Any]:
        names = self._list_names(request.get("PolicyUsageFilter", ""))
        return {f"Policy{self.kind}s": [{f"{self.kind}Name": name} for name in names]}

    def _list_names(self, usage: str) -> list[str]:
        by_usage = {"PermissionsPolicy": self.attached, "PermissionsBoundary": self.bounded}
        return by_usage.get(usage, sorted({*self.attached, *self.bounded}))

    def deploy(self, source: str, declared: list[str], *siblings: ResourceState) -> StubbedResource:
        self.attached += declared
        name = f"{self.kind}s"
        record = make_record("IAM::ManagedPolicy", {name: declared} if declared else {}, physical_id=ARN)
        resource = StubbedResource(self._responses, source, record, siblings)
        if source == "cdkd":
            resource.record = replace(record, cdkd_capture={name: self._list_names("")})
        return resource


@pytest.fixture(params=["Role", "User"])
def policy(responses: StubResponses, request: pytest.FixtureRequest) -> Policy:
    return Policy(responses, request.param)


@each_source
@each_declaration
def test_boundary_is_quiet_until_the_policy_is_attached_too(
    policy: Policy, source: str, declared: list[str]
) -> None:
    policy.bounded = ["early"]
    resource = policy.deploy(source, declared)
    assert resource.scan() == {}
    policy.bounded.append("late")
    assert resource.scan() == {}
    policy.attached += ["early", "late"]
    assert sorted(resource.scan()) == [f"{policy.kind}s.early", f"{policy.kind}s.late"]


@each_source
def test_detachment_is_reported_although_the_boundary_remains(policy: Policy, source: str) -> None:
    policy.bounded = ["own"]
    resource = policy.deploy(source, ["own"])
    assert resource.scan() == {}
    policy.attached.clear()
    assert list(resource.scan()) == [f"{policy.kind}s.own"]


@each_source
def test_removed_boundary_of_the_stacks_own_principal_is_no_detachment(policy: Policy, source: str) -> None:
    policy.bounded = ["worker"]
    worker = make_record(
        f"IAM::{policy.kind}", {"PermissionsBoundary": ARN}, logical_id="Worker", physical_id="worker"
    )
    resource = policy.deploy(source, ["own"], worker)
    policy.bounded.clear()
    assert resource.scan() == {}


def test_unknown_declaration_may_name_a_principal_with_both_uses(policy: Policy) -> None:
    policy.bounded = ["own", "other"]
    resource = policy.deploy("cdkd", ["own"])
    resource.record = replace(resource.record, properties={f"{policy.kind}s": ["***"]})
    assert resource.scan() == {}


def test_upgrade_adopts_the_attachment_that_cdkd_captured(policy: Policy) -> None:
    policy.bounded = ["captured"]
    resource = policy.deploy("cdkd", ["own"])
    assert resource.scan() == {}
    resource.forget_read(f"{policy.kind}s")
    policy.attached.append("captured")
    assert resource.scan() == {}


@each_source
@each_declaration
def test_upgrade_does_not_adopt_a_new_attachment(policy: Policy, source: str, declared: list[str]) -> None:
    resource = policy.deploy(source, declared)
    assert resource.scan() == {}
    resource.forget_read(f"{policy.kind}s")
    policy.attached.append("intruder")
    assert list(resource.scan()) == [f"{policy.kind}s.intruder"]


def test_boundary_in_another_stack_does_not_explain_an_attachment(account: Account) -> None:
    iam = account.client("iam")
    account.create_role()
    arn = iam.create_policy(PolicyName="limit", PolicyDocument=json.dumps(DOCUMENT))["Policy"]["Arn"]
    account.cfn.deploy("Shop", {"Limit": ("AWS::IAM::ManagedPolicy", arn, {"PolicyDocument": DOCUMENT})})
    account.cfn.deploy("Team", {"Worker": ("AWS::IAM::Role", "worker", {"PermissionsBoundary": arn})})
    iam.put_role_permissions_boundary(RoleName="worker", PermissionsBoundary=arn)
    assert account.find_drift() == []
    iam.attach_role_policy(RoleName="worker", PolicyArn=arn)
    assert account.find_drift() == ["Limit:Roles.worker"]
