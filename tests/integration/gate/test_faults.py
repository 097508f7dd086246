"""Tests that retries, crashes and service failures never cause an extra write."""

import json
from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import (
    AlreadyDecided,
    ApprovalExpired,
    LockHeld,
    PlanMismatch,
    PublishError,
    StateError,
    UnknownPlan,
)
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.scan.sources import open_source
from driftwarden.state.lock import LockOperation, StackLock
from tests.support.gate.harness import GateHarness

LONG_AGO = datetime(2020, 1, 1, tzinfo=UTC)


class TestApprovalRequest:
    def test_request_is_idempotent(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.plan()
        gate.request_approval(plan)
        gate.request_approval(plan)
        assert len(gate.list_documents("approvals")) == 1
        gate.decide(plan)
        assert gate.calls.tokens == ["token-1"]

    def test_retry_after_failed_publish_uses_new_token(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.plan()
        gate.calls.fail("Publish")
        with pytest.raises(PublishError, match=r"Publish to .* failed"):
            gate.request_approval(plan)
        gate.calls.recover()
        gate.request_approval(plan, token="token-2")
        gate.decide(plan)
        assert gate.calls.tokens == ["token-2"]

    def test_no_notification_if_token_is_not_stored(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.plan()
        gate.calls.fail("PutObject", key="approvals/")
        with pytest.raises(PublishError):
            gate.request_approval(plan)
        assert gate.harness.alerts() == []

    def test_write_conflict_is_retried(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.plan()
        gate.calls.fail("PutObject", "ConditionalRequestConflict", key="approvals/", times=1)
        gate.request_approval(plan)
        assert len(gate.list_documents("approvals")) == 1


class TestDecision:
    @pytest.fixture
    def plan(self, gate: GateHarness) -> dict[str, Any]:
        gate.drift()
        plan: dict[str, Any] = gate.plan()
        gate.request_approval(plan)
        return plan

    def test_a_second_decision_is_refused_and_the_first_one_stands(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        gate.decide(plan)
        with pytest.raises(AlreadyDecided, match=r"approve at .* That decision stands"):
            gate.decide(plan, "reject", by="d-2")
        assert gate.calls.tokens == ["token-1"]
        assert [d["decision"] for d in gate.list_documents("decisions")] == ["approve"]

    def test_only_one_concurrent_decision_wins(
        self, gate: GateHarness, plan: dict[str, Any], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        from driftwarden.gate.audit_store import AuditStore

        gate.decide(plan)
        real, stale_reads = AuditStore.get_decision, [True]

        def read_stale_decision(self: AuditStore, plan_id: str, number: int) -> Any:
            return None if stale_reads.pop() else real(self, plan_id, number)

        stale_reads[:] = [False, True]
        monkeypatch.setattr(AuditStore, "get_decision", read_stale_decision)
        with pytest.raises(AlreadyDecided):
            gate.decide(plan, by="d-2")
        assert gate.calls.tokens == ["token-1"]

    def test_failed_delivery_is_retried(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.calls.fail("SendTaskSuccess")
        with pytest.raises(PublishError, match="The decision is stored"):
            gate.decide(plan)
        gate.calls.recover()
        gate.decide(plan)
        assert gate.calls.tokens == ["token-1"]
        assert len(gate.list_documents("decisions")) == 1

    def test_retry_after_delivery_is_idempotent(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        first = gate.decide(plan)
        assert gate.decide(plan) == first
        assert gate.calls.tokens == ["token-1"]

    def test_a_request_that_ended_meanwhile_is_expired(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.states.waiting.clear()
        with pytest.raises(ApprovalExpired, match="expired or was stopped"):
            gate.decide(plan)

    def test_late_decision_is_not_stored(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.plan()
        gate.request_approval(plan, requested_at=LONG_AGO)
        with pytest.raises(ApprovalExpired, match="expired at 2020-01-01 01:00 UTC"):
            gate.decide(plan)
        assert (gate.calls.tokens, gate.list_documents("decisions")) == ([], [])

    def test_unknown_plan_is_rejected(self, gate: GateHarness) -> None:
        with pytest.raises(UnknownPlan, match="No approval is pending"):
            gate.decide({"planId": "0" * 64})

    def test_decision_applies_to_latest_run(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan, "reject")
        second_run = gate.open_next_run(plan, 2)
        gate.request_approval(second_run, token="token-2")
        gate.decide(second_run, by="d-2")
        assert gate.calls.tokens == ["token-1", "token-2"]


class TestExecution:
    def test_second_execution_writes_nothing(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved()
        first = gate.execute(plan)
        gate.calls.recorded.clear()
        assert gate.execute(plan) == first
        assert gate.calls.writes == []

    def test_new_drift_is_not_reverted_on_retry(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved()
        gate.execute(plan)
        gate.drift("Orders")
        gate.execute(plan)
        assert gate.calls.writes == []
        assert gate.live("Orders") == 120

    def test_crash_after_write_recovers_without_second_write(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved("Orders")
        gate.calls.fail("PutObject", key="results/")
        gate.calls.failures[:] = [(_is_final_result_write, gate.calls.failures[0][1])]
        with pytest.raises(PublishError):
            gate.execute(plan)
        assert gate.calls.writes == ["SetQueueAttributes orders"]
        gate.calls.recover()
        assert gate.execute(plan) == {"results": {"reverted": 1}}
        assert gate.calls.writes == ["SetQueueAttributes orders"]

    def test_crash_before_write_recovers(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved("Orders")
        gate.calls.fail("GetObject", key="cdkd/", times=1)
        with pytest.raises(StateError):
            gate.execute(plan)
        assert gate.execute(plan) == {"results": {"reverted": 1}}
        assert gate.calls.writes == ["SetQueueAttributes orders"]

    def test_interrupted_resource_is_not_modified_again(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved("Orders")
        gate.execute(plan)
        (key,) = [key for key in gate.harness.stored() if key.startswith("results/")]
        started = {**gate.harness.report(key), "status": "started"}
        gate.harness.s3.put_object(Bucket="reports", Key=key, Body=json.dumps(started))
        gate.drift("Orders", seconds=77)
        assert gate.execute(plan) == {"results": {"failed": 1}}
        assert gate.calls.writes == []
        assert "an earlier attempt was interrupted" in gate.list_documents("results")[0]["reason"]

    def test_changed_resource_does_not_block_others(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved()
        gate.drift("Orders", seconds=121)
        assert gate.execute(plan) == {"results": {"changedSincePlanned": 1, "reverted": 1}}
        assert gate.calls.writes == ["SetQueueAttributes returns"]
        reasons = {r["logicalId"]: r["reason"] for r in gate.list_documents("results")}
        assert "the resource's live values changed" in reasons["Orders"]
        gate.verify(plan)
        assert gate.notify(plan)["ending"] == "partiallyReverted"

    def test_a_record_that_changed_since_is_refused(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved()
        gate.record(VisibilityTimeout=45)
        assert gate.execute(plan) == {"results": {"changedSincePlanned": 2}}
        assert gate.calls.writes == []
        reason = gate.list_documents("results")[0]["reason"]
        assert "the resource's expected values or its physical id changed" in reason

    def test_manually_reverted_resource_needs_no_write(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved()
        gate.drift("Orders", seconds=30)
        assert gate.execute(plan) == {"results": {"reverted": 2}}
        assert gate.calls.writes == ["SetQueueAttributes returns"]

    def test_deploy_lock_defers_execution(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved()
        lock = {"owner": "deploy", "timestamp": 0, "expiresAt": 32_503_680_000_000, "operation": "deploy"}
        gate.harness.s3.put_object(Bucket="state", Key="cdkd/Shop/us-east-1/lock.json", Body=json.dumps(lock))
        with pytest.raises(LockHeld, match="locked by deploy"):
            gate.execute(plan)
        assert gate.calls.writes == []
        gate.harness.s3.delete_object(Bucket="state", Key="cdkd/Shop/us-east-1/lock.json")
        assert gate.execute(plan) == {"results": {"reverted": 2}}

    def test_lock_names_the_running_revert(self, gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> None:
        gate.drift()
        plan = gate.approved()
        monkeypatch.setattr(StackLock, "_delete", lambda _: None)
        gate.execute(plan)
        control = open_source(SourceKind.CDKD, Clients(), state_bucket="state", state_prefix="cdkd").control
        ref, revert = (
            StackRef("Shop", "us-east-1", SourceKind.CDKD),
            f"the revert of plan {plan['planId'][:12]}",
        )
        assert control.get_lock_status(ref).activity == f"the stack is locked for {revert}"
        with pytest.raises(LockHeld, match=f"locked by {revert} "):
            control.lock(ref, LockOperation.ACCEPT).acquire()

    def test_modified_plan_is_not_executed(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved()
        (key,) = [key for key in gate.harness.stored() if key.startswith("plans/")]
        stored = gate.harness.report(key)
        stored["plan"]["resources"][0]["changes"] = []
        gate.harness.s3.put_object(Bucket="reports", Key=key, Body=json.dumps(stored))
        with pytest.raises(PlanMismatch):
            gate.execute(plan)
        assert gate.calls.writes == []

    def test_denied_write_fails_only_its_resource(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved()
        gate.calls.fail("SetQueueAttributes", "AccessDenied", times=1)
        assert gate.execute(plan) == {"results": {"failed": 1, "reverted": 1}}
        (failed,) = [r for r in gate.list_documents("results") if r["status"] == "failed"]
        assert "sqs:SetQueueAttributes" in failed["reason"]


class TestOutcome:
    def test_outcome_is_stored_if_publish_fails(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved()
        gate.execute(plan)
        gate.verify(plan)
        gate.calls.fail("Publish")
        with pytest.raises(PublishError):
            gate.notify(plan)
        (outcome,) = gate.list_documents("outcomes")
        assert outcome["ending"] == "reverted"
        gate.calls.recover()
        assert gate.notify(plan)["ending"] == "reverted"
        assert len(gate.harness.alerts()) == 1

    def test_unverified_revert_is_partial(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved()
        gate.execute(plan)
        assert gate.notify(plan)["ending"] == "partiallyReverted"

    def test_drift_before_verification_makes_revert_partial(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.approved()
        gate.execute(plan)
        gate.drift("Orders", seconds=77)  # The earlier value could be a stale read.
        assert gate.verify(plan) == {"inSync": 1}
        assert gate.notify(plan)["ending"] == "partiallyReverted"

    def test_expiry_is_published(self, gate: GateHarness) -> None:
        gate.drift()
        plan = gate.plan()
        gate.request_approval(plan)
        gate.harness.alerts()
        assert gate.notify(plan, "expired")["ending"] == "expired"
        (notification,) = gate.harness.alerts()
        assert notification["Subject"] == "INFO [revert] Shop us-east-1: expired, nothing was changed"


def _is_final_result_write(operation: str, arguments: dict[str, Any]) -> bool:
    if operation != "PutObject" or not arguments["Key"].startswith("results/"):
        return False
    return bool(json.loads(arguments["Body"])["status"] != "started")
