"""The count of missing approvals, and decisions that name their run."""

import json
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import PublishError, UnknownPlan, UnverifiedInvocationError
from driftwarden.gate.audit_store import AuditStore
from driftwarden.gate.client import ApprovalClient, GateResources
from driftwarden.gate.status_text import describe_approvals, render_plan_status
from record_decision import handler
from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.harness import GateHarness
from tests.support.gate.step_functions import DECIDE, MACHINES, RUN


def create_client() -> ApprovalClient:
    machines = {name.removesuffix("_ARN").lower(): arn for name, arn in MACHINES.items()}
    return ApprovalClient(
        clients=get_default_clients(), gate_resources=GateResources(reports="reports", **machines)
    )


def load_approvals(plan: dict[str, Any]) -> tuple[int | None, str]:
    with pytest.MonkeyPatch.context() as patch:
        patch.delattr(AuditStore, "list_votes")  # The approver policy does not allow it.
        status = create_client().get_plan_status(plan["planId"])
    assert describe_approvals(status) in "\n".join(render_plan_status(status))
    return status.missing_approvals, describe_approvals(status)


def test_missing_approvals_count_only_genuine_votes(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("APPROVALS", "3")
    gate.drift()
    plan = open_request(gate)
    with pytest.raises(UnknownPlan):
        gate.decide(plan, by="refused", number=2)
    gate.decide(plan, by="forged")
    gate.states.executions[f"{DECIDE}:forged"]["input"] = "{}"
    assert load_approvals(plan) == (3, "It needs 3 approvals.")

    assert gate.decide(plan, number=1)["missing"] == 2
    assert load_approvals(plan) == (2, "It has 1 of 3 approvals, and needs 2 more.")
    monkeypatch.setattr(AuditStore, "get_vote", Mock(side_effect=PublishError("Throttled.")))
    assert load_approvals(plan) == (None, "It needs 3 approvals, and the number still missing is unknown.")
    gate.decide(plan, by="d-2")
    gate.decide(plan, by="d-3")
    assert load_approvals(plan) == (0, "")


@pytest.mark.parametrize("permission_set", ["Ops", "Admin"])
def test_two_votes_of_one_person_count_once(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch, permission_set: str
) -> None:
    session = "arn:aws:sts::123456789012:assumed-role/AWSReservedSSO_{}_0123/{}".format
    monkeypatch.setenv("APPROVALS", "2")
    gate.drift()
    plan = open_request(gate)
    gate.decide(plan, decidedBy=session("Ops", "bob"))
    assert gate.decide(plan, by="d-2", decidedBy=session(permission_set, "bob"))["missing"] == 1
    assert load_approvals(plan) == (1, "It has 1 of 2 approvals, and needs 1 more.")

    assert gate.decide(plan, by="d-3", decidedBy=session("Ops", "eve"))["missing"] == 0
    assert gate.execute(plan) == {"results": {"reverted": 2}}


def test_decision_on_a_cancelled_request_does_not_apply_to_its_repetition(gate: GateHarness) -> None:
    gate.drift()
    first = open_request(gate)
    gate.cancel(first)
    gate.states.end(f"{RUN}:{first['name']}", "SUCCEEDED")
    second = gate.plan()
    gate.request_approval(second, token="token-2")
    assert (second["planId"], second["number"]) == (first["planId"], 2)

    for decision in ("approve", "reject"):
        with pytest.raises(UnknownPlan, match=r"is for request 1 .* the latest is request 2"):
            gate.decide(first, decision, by=decision, number=1)
    execution = gate.request({"cancel": first["planId"], "number": 1, "reason": "not needed"})
    with pytest.raises(UnknownPlan, match=r"is for request 1 .* the latest is request 2"):
        gate.call(handler, {"step": "cancel", "execution": execution})
    assert load_approvals(second) == (1, "It needs 1 approval.")

    gate.decide(second, number=2)
    assert gate.execute(second) == {"results": {"reverted": 2}}


@pytest.fixture
def second(gate: GateHarness) -> dict[str, Any]:
    """The second request for a plan whose first request was rejected."""
    gate.drift()
    first = open_request(gate)
    gate.decide(first, "reject", by="first")
    gate.states.end(f"{RUN}:{first['name']}", "SUCCEEDED")
    second = gate.plan()
    gate.request_approval(second, token="token-2")
    return second


def test_approval_without_a_number_is_only_for_the_first_request(
    gate: GateHarness, second: dict[str, Any]
) -> None:
    with pytest.raises(UnknownPlan, match='the input must have "number": 2'):
        gate.decide(second, by="old", number=None)
    assert load_approvals(second) == (1, "It needs 1 approval.")

    printed = second["review"]["decisions"]["approve"]
    assert f"Approve: {json.dumps(printed)}" in get_last_email(gate)[1]
    gate.decide({"planId": ""}, **printed)
    assert gate.execute(second) == {"results": {"reverted": 2}}


def test_executor_checks_the_number_that_the_approver_gave(gate: GateHarness, second: dict[str, Any]) -> None:
    gate.decide(second)
    unnumbered = {"planId": second["planId"], "decision": "approve"}
    gate.states.executions[f"{DECIDE}:d-1"]["input"] = json.dumps(unnumbered)
    with pytest.raises(UnverifiedInvocationError, match="does not match the input"):
        gate.execute(second)
    assert gate.calls.writes == []


def test_name_of_the_run_replaces_its_number(gate: GateHarness, second: dict[str, Any]) -> None:
    gate.decide(second, planId=second["name"], number=None)
    assert gate.execute(second) == {"results": {"reverted": 2}}


def test_rejection_without_a_number_is_for_the_latest_request(
    gate: GateHarness, second: dict[str, Any]
) -> None:
    gate.decide(second, "reject", number=None)
    assert [decision["number"] for decision in gate.list_documents("decisions")] == [1, 2]


@pytest.mark.parametrize("ending", ["rejected", "expired"])
def test_repeated_request_keeps_the_record_of_a_run_that_step_functions_forgot(
    gate: GateHarness, ending: str
) -> None:
    gate.drift()
    first = open_request(gate)
    if ending == "rejected":
        gate.decide(first, "reject", by="first")
    gate.notify(first, ending)
    gate.states.executions.clear()
    assert "Run 1: ended" in render_plan_status(create_client().get_plan_status(first["planId"]))

    second = gate.plan()
    gate.request_approval(second, token="token-2")
    status = create_client().get_plan_status(first["planId"])
    assert (status.number, status.missing_approvals) == (2, 1)
    earlier = create_client().get_plan_status(first["planId"], run_number=1)
    assert earlier.outcome and earlier.outcome.ending == ending

    gate.decide(second)
    gate.execute(second)
    gate.verify(second)
    gate.notify(second)
    assert [outcome["ending"] for outcome in gate.list_documents("outcomes")] == [ending, "reverted"]
