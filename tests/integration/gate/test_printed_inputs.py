"""Pastes the JSON inputs from the gate's emails and errors, and checks that they have the promised effect."""

import json
import re
from typing import Any

import pytest

import plan_revert.handler
import record_decision.handler
from driftwarden.core.errors import UsageError
from tests.support.cli.printed_commands import extract_commands, find_command, find_input
from tests.support.gate.actions import get_last_email
from tests.support.gate.harness import GateHarness, get_id
from tests.support.gate.step_functions import DECIDE, RUN

CONSOLE_DEFAULT = {"Comment": "Insert your JSON here"}


@pytest.fixture
def plan(gate: GateHarness) -> Any:
    """A waiting plan that reverts both queues and keeps a tag."""
    gate.harness.sqs.tag_queue(QueueUrl=gate.queues["Returns"], Tags={"by": "hand"})
    gate.drift()
    planned = gate.plan()
    gate.request_approval(planned)
    return planned


@pytest.mark.parametrize(("label", "timeouts"), [("Approve", (30, 30)), ("Reject", (120, 120))])
def test_decision_in_request_and_reminder(
    gate: GateHarness, plan: Any, label: str, timeouts: tuple[int, int]
) -> None:
    _, request = get_last_email(gate)
    gate.remind(plan)
    subject, reminder = get_last_email(gate)
    assert (
        subject
        == "MEDIUM [revert] Shop us-east-1: still to undo: VisibilityTimeout changed from 30 to 120, 1 more"
    )
    assert extract_commands(reminder) == extract_commands(request)
    decision = find_input(reminder, label)
    assert decision == find_input(request, label)
    assert decision.keys() == {"planId", "number", "decision", "decidedBy", "reason"}
    assert decision == plan["review"]["decisions"][label.lower()]

    if gate.decide(plan, **decision)["decision"] == "approve":
        gate.execute(plan)
    assert [stored["reason"] for stored in gate.list_documents("decisions")] == [""]
    live = gate.harness.sqs.list_queue_tags(QueueUrl=gate.queues["Returns"])
    assert (gate.live("Orders"), gate.live("Returns")) == timeouts
    assert live["Tags"]


@pytest.mark.parametrize("blank", ["", " \t"])
def test_name_and_reason_can_stay_blank(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch, blank: str
) -> None:
    monkeypatch.setenv("FOUR_EYES", "true")
    gate.drift()
    plan = gate.plan(requestedBy=blank)
    gate.request_approval(plan)
    assert re.search(r'\nRequested .* UTC \(no name was given\): "undo"\n', get_last_email(gate)[1])
    gate.decide(plan, decidedBy=blank, reason=blank)
    gate.notify(plan, "failed")
    assert re.search(r"\nApproved .* UTC\n", get_last_email(gate)[1])


def test_decision_can_omit_the_reason(gate: GateHarness, plan: Any) -> None:
    execution = gate.states.start(f"{DECIDE}:short", {"planId": plan["planId"], "decision": "reject"})
    gate.call(record_decision.handler, {"step": "decide", "execution": execution})
    assert [stored["reason"] for stored in gate.list_documents("decisions")] == [""]


def test_input_in_expiry_email_opens_a_new_request(gate: GateHarness, plan: Any) -> None:
    gate.notify(plan, "expired")
    gate.states.end(f"{RUN}:{plan['name']}", "FAILED")
    request = find_input(get_last_email(gate)[1], "start it with")
    assert request.keys() == {"account", "stack", "region", "source", "removals", "reason", "requestedBy"}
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


def list_examples(error: Exception, **replacements: str) -> list[Any]:
    """Return the JSON inputs in an error's message, with its placeholders filled in."""
    message = str(error)
    for placeholder, value in replacements.items():
        message = message.replace(placeholder, value)
    return [json.loads(text) for text in re.findall(r"\{.*?\}", message)]


@pytest.mark.parametrize(
    "given",
    [CONSOLE_DEFAULT, {"planId": "a" * 12, "decision": "approve", "reason": "looked"}, {"findings": []}],
)
def test_wrong_input_of_revert_gets_working_examples(gate: GateHarness, given: dict[str, Any]) -> None:
    gate.drift()
    with pytest.raises(UsageError, match="ends in -decide") as raised:
        gate.call(plan_revert.handler, {"step": "plan", "execution": gate.request(given)})
    by_finding, by_stack = list_examples(raised.value, FINDING_ID=get_id("Orders"))
    assert gate.plan(**by_finding)["resources"] == 1
    assert gate.plan(**by_stack | {"region": "us-east-1"})["resources"] == 2


@pytest.mark.parametrize("given", [CONSOLE_DEFAULT, {"findings": [get_id("Orders")], "reason": "undo"}])
def test_wrong_input_of_decide_gets_a_working_example(
    gate: GateHarness, plan: Any, given: dict[str, Any]
) -> None:
    execution = gate.states.start(f"{DECIDE}:wrong", given)
    with pytest.raises(UsageError, match="ends in -revert") as raised:
        gate.call(record_decision.handler, {"step": "decide", "execution": execution})
    (example,) = list_examples(raised.value, PLAN_ID=plan["planId"])
    assert example.keys() == {"planId", "number", "decision", "decidedBy", "reason"}
    assert gate.decide(plan, **example)["decision"] == "approve"


def test_incomplete_cancellation_gets_a_working_example(gate: GateHarness, plan: Any) -> None:
    def cancel(given: dict[str, Any]) -> Any:
        return gate.call(record_decision.handler, {"step": "cancel", "execution": gate.request(given)})

    with pytest.raises(UsageError) as raised:
        cancel({"cancel": plan["planId"]})
    (example,) = list_examples(raised.value, PLAN_ID=plan["planId"])
    assert cancel(example)["decision"] == "cancel"


def test_wrong_value_gets_no_example_because_the_command_prints_it_too(gate: GateHarness) -> None:
    with pytest.raises(UsageError, match=r"revert request is not valid\. Check region") as raised:
        gate.plan(region="moon")
    assert list_examples(raised.value) == []
