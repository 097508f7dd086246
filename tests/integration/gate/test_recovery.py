"""Tests that undelivered, cancelled, waiting and interrupted runs recover or are reported."""

import json
from typing import Any

import pytest

from driftwarden.core.errors import (
    AlreadyDecided,
    DeadlineExceededError,
    GateError,
    LockHeld,
    PlanMismatch,
    PublishError,
    UnverifiedInvocationError,
)
from tests.support.gate.harness import GateHarness
from tests.support.gate.step_functions import DECIDE, RUN

LOCK = "cdkd/Shop/us-east-1/lock.json"


@pytest.fixture
def plan(gate: GateHarness) -> dict[str, Any]:
    """A plan that waits for a decision."""
    gate.drift()
    pending: dict[str, Any] = gate.plan()
    gate.request_approval(pending)
    gate.harness.alerts()
    return pending


def receive_notifications(gate: GateHarness) -> list[dict[str, Any]]:
    return [json.loads(notification["Message"]) for notification in gate.harness.alerts()]


class TestUndeliveredDecision:
    @pytest.fixture
    def recorded(self, gate: GateHarness, plan: dict[str, Any]) -> dict[str, Any]:
        gate.calls.fail("SendTaskSuccess")
        with pytest.raises(PublishError, match="Submit it again to retry the delivery"):
            gate.decide(plan)
        gate.calls.recover()
        gate.states.end(f"{DECIDE}:d-1", "FAILED")
        return plan

    def test_repeated_decision_delivers_it(self, gate: GateHarness, recorded: dict[str, Any]) -> None:
        assert gate.decide(recorded, by="d-2")["decision"] == "approve"
        assert gate.calls.tokens == ["token-1"]
        assert gate.execute(recorded) == {"results": {"reverted": 2}}

    def test_different_decision_delivers_stored_one(
        self, gate: GateHarness, recorded: dict[str, Any]
    ) -> None:
        with pytest.raises(AlreadyDecided, match="has now been delivered"):
            gate.decide(recorded, "reject", by="d-2")
        assert (
            gate.states.get_state_input(f"{RUN}:{recorded['name']}")["decision"]["execution"]
            == f"{DECIDE}:d-1"
        )

    @pytest.mark.parametrize(
        "forged",
        [
            {"resources": ["Orders", "Returns", "Other"]},
            {"execution": f"{DECIDE}:nobody"},
            {"decision": "reject"},
            {"decision": "perhaps"},
        ],
    )
    def test_forged_decision_is_reported_and_replaced(
        self, gate: GateHarness, recorded: dict[str, Any], forged: dict[str, Any]
    ) -> None:
        key = f"decisions/{recorded['planId']}/1.json"
        tampered = {**gate.harness.report(key), **forged}
        gate.harness.s3.put_object(Bucket="reports", Key=key, Body=json.dumps(tampered))
        gate.harness.alerts()
        assert gate.decide(recorded, by="d-2")["decision"] == "approve"
        (alert,) = gate.harness.alerts()
        assert "find who wrote it" in alert["Message"].lower()
        assert gate.execute(recorded) == {"results": {"reverted": 2}}
        assert (gate.live("Orders"), gate.live("Returns")) == (30, 30)

    def test_forgery_after_delivery_is_kept_as_evidence(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        gate.decide(plan)
        key = f"decisions/{plan['planId']}/1.json"
        tampered = {**gate.harness.report(key), "resources": ["Orders"]}
        gate.harness.s3.put_object(Bucket="reports", Key=key, Body=json.dumps(tampered))
        gate.states.enter(f"{RUN}:{plan['name']}", "Execute")
        with pytest.raises(UnverifiedInvocationError, match="does not match the input of"):
            gate.decide(plan, by="d-2")
        assert gate.harness.report(key) == tampered


class TestCancellation:
    def test_a_requester_cancels(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.cancel(plan)
        assert gate.calls.tokens == ["token-1"]
        assert gate.notify(plan, "cancelled")["ending"] == "cancelled"
        (notification,) = gate.harness.alerts()
        assert notification["Subject"] == "INFO [revert] Shop us-east-1: cancelled, nothing was changed"

    def test_late_cancellation_reports_existing_decision(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        gate.decide(plan)
        with pytest.raises(AlreadyDecided, match="approve at"):
            gate.cancel(plan)

    def test_cancelled_run_is_not_executed(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.cancel(plan)
        with pytest.raises(UnverifiedInvocationError):
            gate.execute(plan)
        assert gate.calls.writes == []

    def test_a_plan_that_is_missing_can_be_rejected_and_not_approved(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        (key,) = [key for key in gate.harness.stored() if key.startswith("plans/")]
        gate.harness.s3.delete_object(Bucket="reports", Key=key)
        with pytest.raises(PlanMismatch, match="There is no plan"):
            gate.decide(plan)
        assert gate.list_documents("decisions") == []
        assert gate.decide(plan, "reject", by="d-2")["decision"] == "reject"


class TestNotifications:
    def test_reminder_is_sent_while_waiting(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        assert gate.remind(plan) == {"reminded": True}
        (notification,) = receive_notifications(gate)
        assert (notification["kind"], notification["decide"]["approve"]["planId"]) == (
            "approvalReminder",
            plan["planId"][:12],
        )
        assert len(gate.list_documents("approvals")) == 1

    @pytest.mark.parametrize("response", ["approve", "reject"])
    def test_no_reminder_after_decision(self, gate: GateHarness, plan: dict[str, Any], response: str) -> None:
        gate.decide(plan, response)
        assert gate.remind(plan) == {"reminded": False}
        assert receive_notifications(gate) == []

    def test_lock_wait_is_published(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan)
        cause = json.dumps({"errorMessage": "Stack Shop is locked by deploy."})
        gate.wait(plan, Error="LockHeld", Cause=cause)
        (notification,) = receive_notifications(gate)
        assert notification["kind"] == "waitingForLock"
        assert "locked by deploy" in notification["reason"]

    def test_stopped_run_is_published_with_results(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan)
        gate.execute(plan)
        gate.harness.alerts()
        assert gate.stop(plan, cause="wrong stack")["ending"] == "stopped"
        (notification,) = receive_notifications(gate)
        assert notification["kind"] == "stopped"
        assert "at Execute; wrong stack" in notification["error"]
        assert "Nothing was changed" not in notification["error"]
        assert [result["status"] for result in notification["results"]] == ["reverted", "reverted"]

    def test_run_stopped_before_approval_says_that_nothing_was_changed(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        gate.stop(plan, cause="wrong stack")
        (notification,) = receive_notifications(gate)
        assert "Nothing was changed" in notification["error"]
        assert "wrong stack" in notification["error"]

    def test_changed_values_give_retry_input(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan)
        gate.drift("Orders", seconds=121)
        gate.execute(plan)
        gate.verify(plan)
        response = gate.notify(plan)
        (notification,) = receive_notifications(gate)
        assert notification["again"]["input"] == {
            "account": "123456789012",
            "stack": "Shop",
            "region": "us-east-1",
            "source": "cdkd",
            "removals": False,
            "reason": "undo",
            "requestedBy": "",
        }
        assert "Orders: left alone: something changed since the plan" in response["cause"]
        assert response["outcome"] in response["cause"]
        assert "Returns" not in response["cause"]


class TestProgress:
    def test_no_start_is_recorded_while_locked(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan)
        lock = {"owner": "deploy", "timestamp": 0, "expiresAt": 32_503_680_000_000, "operation": "deploy"}
        gate.harness.s3.put_object(Bucket="state", Key=LOCK, Body=json.dumps(lock))
        with pytest.raises(LockHeld):
            gate.execute(plan)
        assert gate.list_documents("results") == []

    def test_no_update_is_sent_if_start_cannot_be_recorded(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved("Orders")
        gate.calls.fail("PutObject", key="results/", times=1)
        gate.execute(plan)
        assert gate.calls.writes == []

    @pytest.fixture
    def sequential_reverts(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr("driftwarden.gate.executor._BATCH_SIZE", 1)

    @pytest.mark.usefixtures("sequential_reverts")
    def test_deadline_stops_between_resources_and_retry_resumes(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        gate.decide(plan)
        gate.milliseconds[:] = [60_000]
        with pytest.raises(DeadlineExceededError):
            gate.execute(plan)
        assert gate.calls.writes == ["SetQueueAttributes orders"]
        assert gate.execute(plan) == {"results": {"reverted": 2}}
        assert gate.calls.writes == ["SetQueueAttributes orders", "SetQueueAttributes returns"]

    @pytest.mark.usefixtures("sequential_reverts")
    def test_a_run_that_is_stopped_stops_between_resources(
        self, gate: GateHarness, plan: dict[str, Any], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        from driftwarden.gate.audit_store import AuditStore

        gate.decide(plan)
        real = AuditStore.put_final_result

        def finish(self: AuditStore, result: Any) -> None:
            real(self, result)
            gate.states.end(f"{RUN}:{plan['name']}", "ABORTED")

        monkeypatch.setattr(AuditStore, "put_final_result", finish)
        with pytest.raises(GateError, match="was stopped"):
            gate.execute(plan)
        assert receive_notifications(gate) == []
        assert gate.calls.writes == ["SetQueueAttributes orders"]


class TestEmptyPlan:
    def test_unrevertible_drift_is_reported(self, gate: GateHarness) -> None:
        gate.harness.sqs.delete_queue(QueueUrl=gate.queues["Orders"])
        response = gate.plan()
        assert response["outcome"] == "nothingRevertible"
        assert "Orders: the resource was deleted" in response["why"]

    def test_empty_state_is_not_reported_as_clean(self, gate: GateHarness) -> None:
        gate.queues.clear()
        gate.record()
        response = gate.plan()
        assert response["outcome"] == "nothingRecorded"
        assert "has no resource" in response["why"]
