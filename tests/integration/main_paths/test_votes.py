"""Tests for deployments that require several approvals."""

import json
from datetime import timedelta
from typing import Any

import pytest

from driftwarden.core.errors import AlreadyDecided, NotAllowed, UnverifiedInvocationError
from driftwarden.gate.audit_store import AuditStore
from driftwarden.gate.documents import Decision
from tests.support.gate.actions import open_request
from tests.support.gate.harness import GateHarness, get_id
from tests.support.gate.step_functions import ACCOUNT, DECIDE, RUN


@pytest.fixture
def quorum_gate(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> GateHarness:
    """A gate that takes two approvals."""
    monkeypatch.setenv("APPROVALS", "2")
    gate.drift()
    return gate


@pytest.fixture
def plan(quorum_gate: GateHarness) -> dict[str, Any]:
    """A plan that waits for both approvals."""
    return open_request(quorum_gate)


def test_first_approval_does_not_resume_run(quorum_gate: GateHarness, plan: dict[str, Any]) -> None:
    response = quorum_gate.decide(plan)
    assert (response["missing"], quorum_gate.calls.tokens) == (1, [])


def test_second_approval_resumes_run(quorum_gate: GateHarness, plan: dict[str, Any]) -> None:
    quorum_gate.decide(plan)
    response = quorum_gate.decide(plan, by="d-2")
    assert (response["missing"], quorum_gate.calls.tokens) == (0, ["token-1"])
    quorum_gate.execute(plan)
    assert (quorum_gate.live("Orders"), quorum_gate.live("Returns")) == (30, 30)


def test_reminders_end_with_the_last_approval(quorum_gate: GateHarness, plan: dict[str, Any]) -> None:
    quorum_gate.decide(plan)
    assert quorum_gate.remind(plan) == {"reminded": True}
    quorum_gate.decide(plan, by="d-2")
    assert quorum_gate.remind(plan) == {"reminded": False}


def test_outcome_is_stored_under_its_plan_and_run(quorum_gate: GateHarness, plan: dict[str, Any]) -> None:
    quorum_gate.decide(plan, "reject")
    assert quorum_gate.notify(plan, "rejected")["outcome"].endswith(f"/{plan['planId']}-1.json")


def test_repeated_approval_counts_once(quorum_gate: GateHarness, plan: dict[str, Any]) -> None:
    responses = [quorum_gate.decide(plan, by="d-1") for _ in range(2)]
    assert ([response["missing"] for response in responses], quorum_gate.calls.tokens) == ([1, 1], [])


def test_concurrent_approvals_form_one_decision(
    quorum_gate: GateHarness, plan: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each sees both votes. The one that loses the write must still succeed."""
    real = AuditStore.put_decision

    def decide(self: AuditStore, decision: Decision) -> Decision:
        monkeypatch.setattr(AuditStore, "put_decision", real)
        assert quorum_gate.decide(plan, by="d-1")["missing"] == 0
        return real(self, decision)

    quorum_gate.decide(plan, by="d-1")
    monkeypatch.setattr(AuditStore, "put_decision", decide)
    assert quorum_gate.decide(plan, by="d-2")["missing"] == 0
    assert quorum_gate.calls.tokens == ["token-1"]
    assert quorum_gate.execute(plan) == {"results": {"reverted": 2}}


def test_approval_loses_race_with_rejection(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    gate.drift()
    plan = gate.plan()
    gate.request_approval(plan)
    real = AuditStore.put_decision

    def decide(self: AuditStore, decision: Decision) -> Decision:
        monkeypatch.setattr(AuditStore, "put_decision", real)
        gate.decide(plan, "reject", by="d-1")
        return real(self, decision)

    monkeypatch.setattr(AuditStore, "put_decision", decide)
    with pytest.raises(AlreadyDecided, match="reject at"):
        gate.decide(plan, by="d-2")
    with pytest.raises(UnverifiedInvocationError):
        gate.execute(plan)
    assert gate.calls.writes == []


def test_approvals_of_different_requests_do_not_add_up(
    quorum_gate: GateHarness, plan: dict[str, Any]
) -> None:
    other = quorum_gate.plan(findings=[get_id("Orders")])
    quorum_gate.request_approval(other, token="token-2")
    assert quorum_gate.decide(plan)["missing"] == 1
    assert quorum_gate.decide(other, by="d-2")["missing"] == 1


def test_vote_whose_execution_predates_the_run_does_not_count(
    quorum_gate: GateHarness, plan: dict[str, Any]
) -> None:
    quorum_gate.decide(plan)
    quorum_gate.states.executions[f"{DECIDE}:d-1"]["startDate"] -= timedelta(seconds=1)
    assert quorum_gate.decide(plan, by="d-2")["missing"] == 1


def test_single_rejection_ends_run(quorum_gate: GateHarness, plan: dict[str, Any]) -> None:
    quorum_gate.decide(plan)
    assert quorum_gate.decide(plan, "reject", by="d-2")["decision"] == "reject"
    assert quorum_gate.calls.tokens == ["token-1"]


def test_an_approval_of_an_earlier_run_of_the_plan_does_not_count(
    quorum_gate: GateHarness, plan: dict[str, Any]
) -> None:
    quorum_gate.decide(plan)
    quorum_gate.states.end(f"{RUN}:{plan['name']}", "ABORTED")
    second_run = quorum_gate.open_next_run(plan, 2)
    quorum_gate.request_approval(second_run, token="token-2")
    assert quorum_gate.decide(second_run, by="d-2")["missing"] == 1


class TestForgedVotes:
    def forge(self, gate: GateHarness, execution: str, **fields: Any) -> None:
        (key,) = [key for key in gate.harness.stored() if key.startswith("decisions/")]
        vote = {**gate.harness.report(key), "execution": execution, **fields}
        gate.harness.s3.put_object(
            Bucket="reports", Key=f"{key.rpartition('/')[0]}/forged.json", Body=json.dumps(vote)
        )

    def test_vote_without_execution_is_ignored(self, quorum_gate: GateHarness, plan: dict[str, Any]) -> None:
        quorum_gate.decide(plan)
        self.forge(quorum_gate, f"{DECIDE}:nobody")
        assert quorum_gate.decide(plan, by="d-1")["missing"] == 1
        assert quorum_gate.calls.tokens == []

    def test_vote_with_mismatched_input_is_ignored(
        self, quorum_gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        quorum_gate.decide(plan)
        other = quorum_gate.states.start(f"{DECIDE}:other", {"planId": "0" * 64, "decision": "approve"})
        self.forge(quorum_gate, other)
        assert quorum_gate.decide(plan, by="d-1")["missing"] == 1

    @pytest.mark.parametrize("body", [b"", b"{}", b"[]", b"\xff"])
    def test_malformed_vote_is_ignored(
        self, quorum_gate: GateHarness, plan: dict[str, Any], body: bytes
    ) -> None:
        quorum_gate.decide(plan)
        (key,) = [key for key in quorum_gate.harness.stored() if key.startswith("decisions/")]
        quorum_gate.harness.s3.put_object(Bucket="reports", Key=f"{key.rpartition('/')[0]}/x.json", Body=body)
        assert quorum_gate.decide(plan, by="d-1")["missing"] == 1

    def test_executor_checks_approval_count(
        self, quorum_gate: GateHarness, plan: dict[str, Any], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setenv("APPROVALS", "1")
        quorum_gate.decide(plan)
        monkeypatch.setenv("APPROVALS", "2")
        with pytest.raises(UnverifiedInvocationError, match="1 of 2 approvals"):
            quorum_gate.execute(plan)
        assert quorum_gate.calls.writes == []


class TestApproverIdentities:
    def approve_twice(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan)
        gate.decide(plan, by="d-2")

    def test_all_approvers_are_identified(self, quorum_gate: GateHarness, plan: dict[str, Any]) -> None:
        self.approve_twice(quorum_gate, plan)
        identities = quorum_gate.identify(plan, "ann", "bob", "eve")
        expected = {f"arn:aws:iam::{ACCOUNT}:user/{name}" for name in ("bob", "eve")}
        assert set(identities["approver"].split(", ")) == expected

    @pytest.mark.parametrize("users", [("ann", "bob", "bob"), ("ann", "ann", "bob"), ("ann", "bob", "ann")])
    def test_same_person_counts_once(
        self, quorum_gate: GateHarness, plan: dict[str, Any], users: tuple[str, str, str]
    ) -> None:
        self.approve_twice(quorum_gate, plan)
        with pytest.raises(NotAllowed, match="may be the same person"):
            quorum_gate.identify(plan, *users)


@pytest.mark.usefixtures("plan")
def test_notification_includes_required_approvals(quorum_gate: GateHarness) -> None:
    (alert,) = quorum_gate.harness.alerts()
    assert json.loads(alert["Message"])["decide"]["approvals"] == 2
