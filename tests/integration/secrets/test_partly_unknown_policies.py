"""Another stack attaches a policy that contains a NoEcho value."""

import json
from collections.abc import Callable, Mapping
from typing import Any

import pytest

from tests.support.cloudformation.fake import FakeCloudFormation, FakeStack, use_physical_ids
from tests.support.leaks.canaries import make_canary
from tests.support.leaks.harness import REPORTS_BUCKET, STACK, LeakHarness

FIRST, SECOND = (f"arn:aws:s3:::{make_canary(name)}/*" for name in ("first", "second"))


def build_policy(resource: Any, action: str = "s3:GetObject") -> dict[str, Any]:
    document = {"Statement": [{"Effect": "Allow", "Action": action, "Resource": resource}]}
    return {"PolicyName": "reader", "PolicyDocument": document}


class Stacks:
    def __init__(self, harness: LeakHarness, monkeypatch: pytest.MonkeyPatch) -> None:
        self.harness, self.api = harness, FakeCloudFormation(monkeypatch)
        self.api.deploy(STACK, {"Role": ("AWS::IAM::Role", "Role", {"Path": "/"})})

    def deploy_team(self) -> FakeStack:
        grant = {**build_policy({"Ref": "Masked"}), "Roles": ["Role"]}
        resources = {"Grant": ("AWS::IAM::Policy", "reader", grant)}
        return self.api.deploy("Team", resources, parameters={"Masked": "****"})

    def is_drifted(self, resource: str, action: str = "s3:GetObject") -> bool:
        self.harness.live["Role"] = {"Path": "/", "Policies": [build_policy(resource, action)]}
        self.outputs = self.harness.run_scanner(source="cloudformation") | self.harness.read_new_objects()
        s3 = self.harness.s3
        (latest,) = s3.list_objects_v2(Bucket=REPORTS_BUCKET, Prefix="latest/")["Contents"]
        return bool(json.load(s3.get_object(Bucket=REPORTS_BUCKET, Key=latest["Key"])["Body"])["exitStatus"])


@pytest.fixture
def stacks(harness: LeakHarness, monkeypatch: pytest.MonkeyPatch) -> Stacks:
    use_physical_ids(monkeypatch, "cc-api")
    monkeypatch.setenv("CONTROL_BUCKET", REPORTS_BUCKET)
    return Stacks(harness, monkeypatch)


def test_policy_is_quiet_until_its_unknown_part_changes_outside_a_deploy(
    stacks: Stacks, assert_no_leaks: Callable[[Mapping[str, str]], None]
) -> None:
    stacks.deploy_team()
    assert not stacks.is_drifted(FIRST)
    assert_no_leaks(stacks.outputs)
    assert stacks.is_drifted(SECOND)
    assert_no_leaks(stacks.outputs)
    assert not stacks.is_drifted(FIRST)
    stacks.deploy_team()
    assert not stacks.is_drifted(SECOND)


@pytest.mark.parametrize(("resource", "action"), [("*", "s3:GetObject"), (FIRST, "s3:PutObject")])
def test_first_read_is_not_trusted_with_a_wildcard_or_another_known_part(
    stacks: Stacks, resource: str, action: str
) -> None:
    stacks.deploy_team()
    assert stacks.is_drifted(resource, action)


def test_unknown_declaration_ends_no_finding(stacks: Stacks) -> None:
    assert stacks.is_drifted(FIRST)
    stacks.deploy_team()
    assert stacks.is_drifted(FIRST)


def test_deleted_policy_must_return_with_its_earlier_document(stacks: Stacks) -> None:
    stacks.deploy_team()
    assert not stacks.is_drifted(FIRST)
    stacks.harness.live["Role"] = {"Path": "/"}
    stacks.harness.run_scanner(source="cloudformation")
    assert stacks.is_drifted(SECOND)


def test_deploy_does_not_explain_a_critical_document(stacks: Stacks) -> None:
    stacks.deploy_team()
    assert not stacks.is_drifted(FIRST)
    stacks.deploy_team()
    assert stacks.is_drifted("arn:aws:sqs:us-east-1:777788889999:stolen")
