"""The count of missing approvals, and decisions that name their run."""

from __future__ import annotations

from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import PublishError, UnknownPlan
from driftwarden.gate.audit_store import AuditStore
from driftwarden.gate.client import ApprovalClient, GateResources
from driftwarden.gate.status_text import describe_approvals, render_plan_status
from record_decision import handler
from tests.support.gate.actions import open_request
from tests.support.gate.harness import GateHarness
from tests.support.gate.step_functions import DECIDE, MACHINES, RUN


def load_approvals(plan: dict[str, Any]) -> tuple[int | None, str]:
    machines = {name.removesuffix("_ARN").lower(): arn for name, arn in MACHINES.items()}
    client = ApprovalClient(
        clients=get_default_clients(), gate_resources=GateResources(reports="reports", **machines)
    )
    with pytest.MonkeyPatch.context() as patch:
        patch.delattr(AuditStore, "list_votes")  # The approver policy does not allow it.
        status = client.get_plan_status(plan["planId"])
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
        with pytest.raises(UnknownPlan, match="Request 1 is not the latest"):
            gate.decide(first, decision, by=decision, number=1)
    execution = gate.request({"cancel": first["planId"], "number": 1, "reason": "not needed"})
    with pytest.raises(UnknownPlan, match="Request 1 is not the latest"):
        gate.call(handler, {"step": "cancel", "execution": execution})
    assert load_approvals(second) == (1, "It needs 1 approval.")

    gate.decide(second, number=2)
    assert gate.execute(second) == {"results": {"reverted": 2}}
