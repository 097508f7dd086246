"""Reverts of a CloudFormation stack through the gate. cdkd has a stack of the same name."""

import json
from typing import Any

import pytest

from driftwarden.core.errors import GateError, LockHeld, UsageError
from tests.support.cloudformation.fake import FakeCloudFormation, FakeStack
from tests.support.gate.actions import approve_and_execute
from tests.support.gate.harness import GateHarness


def deploy(gate: GateHarness, cfn: FakeCloudFormation, seconds: int, **options: Any) -> FakeStack:
    queue = ("AWS::SQS::Queue", gate.queues["Orders"], {"VisibilityTimeout": seconds})
    return cfn.deploy("Shop", {"Orders": queue}, **options)


@pytest.fixture
def cfn(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> FakeCloudFormation:
    monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"us-east-1/cfn.Shop": {}}))
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    gate.harness.s3.create_bucket(Bucket="control")
    cfn = FakeCloudFormation(monkeypatch)
    deploy(gate, cfn, 45)
    gate.drift("Orders")
    return cfn


def test_approved_revert_restores_the_template_value(gate: GateHarness, cfn: FakeCloudFormation) -> None:
    assert approve_and_execute(gate) == {"ending": "reverted", "Orders": "reverted"}
    assert gate.live("Orders") == 45
    keys = [params["Key"] for operation, params in gate.calls.recorded if operation == "PutObject"]
    assert "locks/123456789012/us-east-1/Shop.json" in keys
    assert not [key for key in keys if "/Shop/" in key]


def test_approved_revert_waits_for_a_deploy_and_then_notices_its_change(
    gate: GateHarness, cfn: FakeCloudFormation
) -> None:
    plan = gate.approved()
    stack = deploy(gate, cfn, 60)
    stack.set_status("UPDATE_IN_PROGRESS")
    with pytest.raises(LockHeld, match="UPDATE_IN_PROGRESS"):
        gate.execute(plan)
    stack.set_status("UPDATE_COMPLETE")
    assert "reverted" not in gate.execute(plan)["results"]
    assert gate.calls.writes == []


def test_approval_survives_a_stack_update_that_leaves_its_values_alone(
    gate: GateHarness, cfn: FakeCloudFormation
) -> None:
    plan = gate.approved()
    deploy(gate, cfn, 45, outputs={"Release": "2"})

    assert gate.execute(plan)["results"] == {"reverted": 1}
    assert len(gate.calls.writes) == 1


@pytest.mark.parametrize("fields", [{"source": "cdkd"}, {"stack": "cfn.Shop"}])
def test_permission_to_revert_does_not_extend_to_the_other_source(
    gate: GateHarness, cfn: FakeCloudFormation, fields: dict[str, str]
) -> None:
    with pytest.raises(GateError, match="does not allow reverts"):
        gate.plan(**fields)


def test_ambiguous_name_needs_a_source(
    gate: GateHarness, cfn: FakeCloudFormation, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"us-east-1/cfn.Shop": {}, "us-east-1/Shop": {}}))
    with pytest.raises(UsageError, match=r"Use one of: .* --source cdkd, .* --source cloudformation"):
        gate.plan()
    assert gate.plan(source="cdkd")["planId"] != gate.plan(source="cloudformation")["planId"]


def test_own_stack_is_refused_even_if_it_is_listed(gate: GateHarness, cfn: FakeCloudFormation) -> None:
    deploy(gate, cfn, 45, outputs={"DriftwardenDeployment": "Shop"})
    with pytest.raises(GateError, match="never reverts its own"):
        gate.plan()
