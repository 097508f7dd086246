"""Tests for the warning that reverting a shared resource causes drift in another stack."""

import json
from typing import Any

import pytest

from tests.support.gate.harness import GateHarness

CONFLICT_WARNING = "stack Shed records another value of VisibilityTimeout for the same resource"


@pytest.fixture
def gate_with_shared_queues(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> GateHarness:
    """Another stack that allows reverts records the same queues, with another time-out."""
    watched: dict[str, Any] = {"us-east-1/Shop": {}, "us-east-1/Shed": {}, "eu-west-1/Shed": {}}
    monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps(watched))
    gate.record("Shed", VisibilityTimeout=45)
    gate.drift("Orders")
    return gate


def get_conflict_warnings(gate: GateHarness) -> list[str]:
    gate.request_approval(gate.plan())
    (plan,) = gate.list_documents("plans")
    (resource,) = plan["plan"]["resources"]
    return [
        text for item in resource["changes"] for text in item.get("warnings", ()) if "another value" in text
    ]


def test_plan_and_notification_warn_about_other_stack(gate_with_shared_queues: GateHarness) -> None:
    (warning,) = get_conflict_warnings(gate_with_shared_queues)
    assert warning.startswith(CONFLICT_WARNING)
    (notification,) = gate_with_shared_queues.harness.alerts()
    assert CONFLICT_WARNING in json.dumps(notification)


def test_same_value_gives_no_warning(gate_with_shared_queues: GateHarness) -> None:
    gate_with_shared_queues.record("Shed")
    assert get_conflict_warnings(gate_with_shared_queues) == []


def test_other_stack_need_not_be_watched(
    gate_with_shared_queues: GateHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"us-east-1/Shop": {}}))
    assert len(get_conflict_warnings(gate_with_shared_queues)) == 1


def test_unreadable_sibling_state_does_not_block_plan(gate_with_shared_queues: GateHarness) -> None:
    gate_with_shared_queues.harness.s3.put_object(
        Bucket="state", Key="cdkd/Shed/us-east-1/state.json", Body=b"{"
    )
    assert get_conflict_warnings(gate_with_shared_queues) == []


def test_a_plan_without_drift_reads_no_other_state(gate_with_shared_queues: GateHarness) -> None:
    gate_with_shared_queues.drift("Orders", seconds=30)
    gate_with_shared_queues.plan()
    read = [
        arguments["Key"] for name, arguments in gate_with_shared_queues.calls.recorded if name == "GetObject"
    ]
    assert "cdkd/Shop/us-east-1/state.json" in read
    assert "cdkd/Shed/us-east-1/state.json" not in read
