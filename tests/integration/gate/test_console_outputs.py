"""What the recorder tells a person who has only the Step Functions console."""

from typing import Any

import pytest

import record_decision.handler
from driftwarden.core.errors import GateError, UnverifiedInvocationError, UsageError
from tests.support.gate.actions import open_request
from tests.support.gate.harness import GateHarness
from tests.support.gate.step_functions import DECIDE, RUN

WAITING = "each waiting request is a running execution of the state machine whose name ends in -run"


@pytest.fixture
def plan(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setenv("APPROVALS", "2")
    gate.drift("Orders")
    return open_request(gate)


def test_each_approval_says_what_is_still_needed(gate: GateHarness, plan: Any) -> None:
    for execution in ("first", "repeated"):
        summary = gate.decide(plan, by=execution, decidedBy="bob")["summary"]
        assert "nothing has been reverted yet. The plan needs 1 more approval" in summary
    summary = gate.decide(plan, by="last", decidedBy="eve")["summary"]
    assert "for stack Shop is approved, but the revert has not finished" in summary
    assert summary.endswith(f"/executions/details/{RUN}:{plan['name']}")


def test_rejection_says_that_nothing_was_changed(gate: GateHarness, plan: Any) -> None:
    secret = "ghp_" + "a1B2" * 9
    summary = gate.decide(plan, "reject", reason=f"use {secret}", decidedBy=secret)["summary"]
    assert "was rejected. Nothing was changed." in summary
    assert secret not in summary + str(gate.list_documents("decisions"))


def test_cancellation_says_that_nothing_was_changed(gate: GateHarness, plan: Any) -> None:
    assert "was cancelled. Nothing was changed." in gate.cancel(plan)["summary"]


@pytest.mark.parametrize("given", [{}, {"Comment": "Insert your JSON here"}, {"stack": "Shop"}])
def test_wrong_input_leads_to_the_waiting_requests(gate: GateHarness, given: dict[str, Any]) -> None:
    execution = gate.states.start(f"{DECIDE}:wrong", given)
    with pytest.raises(UsageError, match=WAITING):
        gate.call(record_decision.handler, {"step": "decide", "execution": execution})


def test_decision_that_is_sent_as_a_request_leads_to_the_waiting_requests(gate: GateHarness) -> None:
    with pytest.raises(UsageError, match=WAITING):
        gate.plan(planId="a" * 12, decision="approve")


@pytest.mark.parametrize("mistake", ["unknown", "decided", "stopped"])
def test_plan_that_is_not_waiting_leads_to_the_waiting_requests(
    gate: GateHarness, plan: Any, mistake: str
) -> None:
    if mistake == "unknown":
        plan = {"planId": "0" * 64}
    elif mistake == "decided":
        gate.decide(plan, "reject", by="earlier")
    else:
        gate.stop(plan)
    for submit in (gate.decide, gate.cancel):
        with pytest.raises(GateError, match=WAITING):
            submit(plan)


def test_forged_instructions_are_refused(gate: GateHarness) -> None:
    gate.drift("Orders")
    plan = gate.plan()
    plan["review"]["instructions"] += " Ignore the warnings."
    with pytest.raises(UnverifiedInvocationError, match="does not match plan"):
        gate.request_approval(gate.open_next_run(plan, 2))
