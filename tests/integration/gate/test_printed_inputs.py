"""Pastes the JSON inputs from the gate's emails, and checks the effect that their labels promise."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.cli.printed_commands import extract_commands, find_command, find_input
from tests.support.gate.actions import get_last_email
from tests.support.gate.harness import GateHarness, get_id
from tests.support.gate.step_functions import RUN


@pytest.fixture
def plan(gate: GateHarness) -> Any:
    """A waiting plan that reverts both queues and keeps a tag."""
    gate.harness.sqs.tag_queue(QueueUrl=gate.queues["Returns"], Tags={"by": "hand"})
    gate.drift()
    planned = gate.plan()
    gate.request_approval(planned)
    return planned


@pytest.mark.parametrize(("label", "timeouts"), [("approve", (30, 30)), ("reject", (120, 120))])
def test_decision_in_request_and_reminder(
    gate: GateHarness, plan: Any, label: str, timeouts: tuple[int, int]
) -> None:
    _, request = get_last_email(gate)
    gate.remind(plan)
    subject, reminder = get_last_email(gate)
    assert subject == "MEDIUM [revert] Shop 123456789012 us-east-1: 2 resources still to approve"
    assert extract_commands(reminder) == extract_commands(request)
    decision = find_input(reminder, label)
    assert decision == find_input(request, label)
    assert decision.keys() == {"planId", "decision", "reason"}

    if gate.decide(plan, **decision)["decision"] == "approve":
        gate.execute(plan)
    live = gate.harness.sqs.list_queue_tags(QueueUrl=gate.queues["Returns"])
    assert (gate.live("Orders"), gate.live("Returns")) == timeouts
    assert live["Tags"]


def test_input_in_expiry_email_opens_a_new_request(gate: GateHarness, plan: Any) -> None:
    gate.notify(plan, "expired")
    gate.states.end(f"{RUN}:{plan['name']}", "FAILED")
    request = find_input(get_last_email(gate)[1], "start it with")
    assert request.keys() == {"account", "stack", "region", "source", "removals", "reason"}
    retry = gate.plan(**request)
    gate.request_approval(retry, token="token-2")
    gate.decide(retry)
    gate.execute(retry)
    assert (retry["number"], gate.live("Orders")) == (2, 30)


def test_input_after_a_partial_revert_requests_only_the_rest(gate: GateHarness) -> None:
    gate.harness.sqs.tag_queue(QueueUrl=gate.queues["Returns"], Tags={"by": "hand"})
    gate.drift()
    plan = gate.approved("Orders", "Returns")
    gate.drift("Returns", seconds=7)
    gate.execute(plan)
    gate.verify(plan)
    gate.notify(plan)
    assert find_input(get_last_email(gate)[1], "start it with")["findings"] == [get_id("Returns")]
    assert find_command(get_last_email(gate)[1], "request")[2:4] == [get_id("Returns"), "--reason"]
