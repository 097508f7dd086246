"""Tests for scanning and reverting the nested stacks of a watched stack."""

from __future__ import annotations

import json
from typing import Any

import pytest

from driftwarden.core.errors import DriftwardenError, GateError

EVENT = {"stack": "Shop", "region": "us-east-1", "stateBucket": "state"}
NESTED = "Shop~Data~Queues"


@pytest.fixture
def nested(gate: Any) -> Any:
    """Move the queues two levels down, and change one of them."""
    for stack, child in (("Shop", "Data"), ("Shop~Data", "Queues")):
        row = {"resourceType": "AWS::CloudFormation::Stack", "physicalId": child, "properties": {}}
        body = json.dumps({"version": 8, "resources": {child: row}})
        gate.harness.s3.put_object(Bucket="state", Key=f"cdkd/{stack}/us-east-1/state.json", Body=body)
    gate.record(NESTED)
    gate.drift("Orders")
    return gate


def list_alerted_stacks(gate: Any) -> list[str]:
    return [json.loads(envelope["Message"])["stack"] for envelope in gate.harness.alerts()]


@pytest.mark.parametrize("can_list", [True, False])
def test_drift_in_a_nested_stack_is_alerted_once(nested: Any, can_list: bool) -> None:
    if not can_list:
        nested.calls.fail("ListObjectsV2", "AccessDenied")
    response = nested.harness.invoke(EVENT)
    assert response["exitStatus"] == 1
    assert [entry["stack"] for entry in response["nested"]] == ["Shop~Data", NESTED]
    nested.harness.invoke(EVENT | {"stack": NESTED, "nested": False})
    assert list_alerted_stacks(nested) == [NESTED]


def test_unreadable_parent_does_not_stop_nested_scans(nested: Any) -> None:
    nested.harness.s3.put_object(Bucket="state", Key="cdkd/Shop/us-east-1/state.json", Body=b"{")
    with pytest.raises(DriftwardenError):
        nested.harness.invoke(EVENT)
    assert list_alerted_stacks(nested) == ["Shop", NESTED]


def test_stacks_with_another_scanner_are_skipped(nested: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    assert "nested" not in nested.harness.invoke(EVENT | {"nested": False})
    monkeypatch.setenv("EXCLUDED_NESTED_STACKS", '["Shop~Data"]')
    assert "nested" not in nested.harness.invoke(EVENT)


def test_nested_stack_inherits_the_permission_to_revert(nested: Any) -> None:
    assert NESTED in nested.plan()["why"]
    assert nested.plan(stack=NESTED)["resources"] == 1
    with pytest.raises(GateError):
        nested.plan(stack="Shopping")
