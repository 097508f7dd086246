"""One edit, from its alert to an approved revert, through the scanner and the gate's four handlers."""

import json
from typing import Any

import pytest

from tests.support.cli.printed_commands import find_command, find_input
from tests.support.gate.actions import get_last_email
from tests.support.gate.harness import GateHarness
from tests.support.notifications.alerts import format_email


def scan(gate: GateHarness, request_id: str) -> list[dict[str, Any]]:
    """Scan the stack, and return the alerts of that scan."""
    gate.harness.alerts()  # Discard the gate's messages, which arrive in the same queue.
    gate.harness.invoke({"stack": "Shop", "region": "us-east-1"}, request_id=request_id)
    return [json.loads(envelope["Message"]) for envelope in gate.harness.alerts()]


def test_edit_is_alerted_approved_reverted_and_resolved(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HAS_GATE", "true")
    assert scan(gate, "before-the-edit") == []

    gate.drift("Orders", seconds=120)
    (alert,) = scan(gate, "after-the-edit")
    (finding,) = alert["findings"]
    assert (finding["logicalId"], finding["path"]) == ("Orders", "VisibilityTimeout")
    assert finding["id"] in find_command(format_email(alert), "request")

    plan = gate.plan(findings=[finding["id"]])
    gate.request_approval(plan)
    _, approval_email = get_last_email(gate)
    assert gate.calls.writes == []

    gate.decide(plan, **find_input(approval_email, "Approve") | {"reason": "checked"})
    gate.execute(plan)
    assert gate.calls.writes == ["SetQueueAttributes orders"]
    assert gate.live("Orders") == 30

    gate.verify(plan)
    gate.notify(plan)
    (outcome,) = gate.list_documents("outcomes")
    assert outcome["ending"] == "reverted"

    (resolution,) = scan(gate, "after-the-revert")
    assert resolution["kind"] == "resolved"
