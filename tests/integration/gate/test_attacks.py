"""Attacks by principals that can invoke the functions, start executions or write to the bucket."""

import json
from datetime import timedelta
from typing import Any

import pytest

import execute_revert.handler
import plan_revert.handler
import record_decision.handler
import request_approval.handler
from driftwarden.core.errors import (
    ApprovalExpired,
    NotAllowed,
    PlanMismatch,
    UnknownPlan,
    UnverifiedInvocationError,
    UsageError,
)
from tests.support.gate.harness import GateHarness
from tests.support.gate.step_functions import DECIDE, REVERT, RUN


@pytest.fixture
def plan(gate: GateHarness) -> dict[str, Any]:
    """A plan that waits for a decision."""
    gate.drift()
    pending: dict[str, Any] = gate.plan()
    gate.request_approval(pending)
    gate.harness.alerts()
    return pending


def make_decision(plan: dict[str, Any], *resources: str, by: str = "d-1") -> dict[str, Any]:
    return {
        "schemaVersion": 1,
        "planId": plan["planId"],
        "number": plan["number"],
        "stack": "Shop",
        "region": "us-east-1",
        "source": "cdkd",
        "decision": "approve",
        "resources": list(resources or ("Orders", "Returns")),
        "reason": "looked at it",
        "decidedBy": "the boss",
        "decidedAt": "2025-01-31T08:20:00Z",
        "execution": f"{DECIDE}:{by}",
    }


def forge(gate: GateHarness, key: str, document: dict[str, Any]) -> None:
    """Write to the bucket as a principal that bypasses its policy."""
    gate.harness.s3.put_object(Bucket="reports", Key=key, Body=json.dumps(document))


def receive_notification_kinds(gate: GateHarness) -> list[str]:
    return [json.loads(notification["Message"])["kind"] for notification in gate.harness.alerts()]


def is_unmodified(gate: GateHarness) -> bool:
    return not gate.calls.writes and (gate.live("Orders"), gate.live("Returns")) == (120, 120)


class TestDirectRecorderInvocation:
    def call(self, gate: GateHarness, plan: dict[str, Any], execution: str, **extra: Any) -> Any:
        forged = {"planId": plan["planId"], "decision": "approve", "reason": "forged", "decidedBy": "boss"}
        event = {"step": "decide", "execution": execution, "decision": forged, **extra}
        return gate.call(record_decision.handler, event)

    @pytest.mark.parametrize(
        "execution",
        [f"{DECIDE}:never-started", "arn:aws:states:us-east-1:123456789012:execution:Mine:x", "x", "../"],
    )
    def test_unknown_execution_is_rejected_and_reported(
        self, gate: GateHarness, plan: dict[str, Any], execution: str
    ) -> None:
        with pytest.raises(UnverifiedInvocationError):
            self.call(gate, plan, execution)
        assert (gate.calls.tokens, gate.list_documents("decisions")) == ([], [])
        assert receive_notification_kinds(gate) == ["callRefused"]

    def test_ended_execution_is_rejected(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        ended = gate.states.start(f"{DECIDE}:old", {"planId": plan["planId"], "decision": "approve"})
        gate.states.end(ended, "SUCCEEDED")
        with pytest.raises(UnverifiedInvocationError, match="not running"):
            self.call(gate, plan, ended)
        assert gate.list_documents("decisions") == []

    def test_revert_execution_cannot_approve(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        request_arn = gate.request({"planId": plan["planId"], "decision": "approve", "reason": "let me"})
        with pytest.raises(UnverifiedInvocationError):
            self.call(gate, plan, request_arn)

    def test_execution_input_overrides_event(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        running = gate.states.start(
            f"{DECIDE}:no", {"planId": plan["planId"], "decision": "reject", "reason": "not now"}
        )
        self.call(gate, plan, running)
        (decision,) = gate.list_documents("decisions")
        assert (decision["decision"], decision["reason"], decision["decidedBy"]) == (
            "reject",
            "not now",
            None,
        )


class TestDirectExecutorInvocation:
    def test_forged_decision_is_rejected_while_run_waits(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        forge(gate, f"decisions/{plan['planId']}/1.json", make_decision(plan))
        run = {
            **gate.run(plan),
            "decision": {"decision": "approve", "execution": "x", "decisionHash": "0" * 64},
        }
        with pytest.raises(UnverifiedInvocationError, match="is not in state Execute"):
            gate.execute(plan, run=run)
        assert is_unmodified(gate)
        assert receive_notification_kinds(gate) == ["callRefused"]

    def test_widened_decision_is_rejected(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan)
        (recorded,) = gate.list_documents("decisions")
        forge(gate, f"decisions/{plan['planId']}/1.json", {**recorded, "removals": ["Orders"]})
        with pytest.raises(
            UnverifiedInvocationError, match="does not match the one that the execution received"
        ):
            gate.execute(plan)
        assert is_unmodified(gate)
        assert receive_notification_kinds(gate) == ["callRefused"]

    def test_overwritten_rejection_is_not_executed(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan, "reject")
        forge(gate, f"decisions/{plan['planId']}/1.json", make_decision(plan))
        with pytest.raises(UnverifiedInvocationError):
            gate.execute(plan)
        assert is_unmodified(gate)

    def test_matching_hash_without_approver_is_rejected(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        """Simulates a stolen task token."""
        from driftwarden.remediation.model.hashes import compute_hash

        forged = make_decision(plan, by="d-9")
        gate.states.start(f"{DECIDE}:d-9", {"planId": "0" * 64, "decision": "approve", "reason": "another"})
        forge(gate, f"decisions/{plan['planId']}/1.json", forged)
        reference = {
            "decision": "approve",
            "execution": forged["execution"],
            "decisionHash": compute_hash(forged),
        }
        gate.states.enter(f"{RUN}:{plan['name']}", "Execute", decision=reference)
        with pytest.raises(UnverifiedInvocationError):
            gate.execute(plan)
        assert is_unmodified(gate)

    def test_approval_of_earlier_run_is_rejected(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan)
        (recorded,) = gate.list_documents("decisions")
        description = gate.states.executions[recorded["execution"]]
        description["startDate"] -= timedelta(days=1)
        with pytest.raises(UnverifiedInvocationError, match="does not match the input of"):
            gate.execute(plan)
        assert is_unmodified(gate)

    @pytest.mark.parametrize("which", ["run", "decision", "request"])
    def test_redriven_execution_is_rejected(
        self, gate: GateHarness, plan: dict[str, Any], which: str
    ) -> None:
        """A failed or stopped execution can be redriven days later."""
        gate.decide(plan)
        run = f"{RUN}:{plan['name']}"
        state_input = gate.states.get_state_input(run)
        redriven = {
            "run": run,
            "decision": state_input["decision"]["execution"],
            "request": state_input["request"],
        }
        gate.states.executions[redriven[which]]["redriveCount"] = 1
        with pytest.raises(UnverifiedInvocationError, match="was redriven"):
            gate.execute(plan)
        assert is_unmodified(gate)

    def test_executor_enforces_four_eyes(
        self, gate: GateHarness, plan: dict[str, Any], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """An administrator could remove the Identify state from the state machine."""
        monkeypatch.setenv("FOUR_EYES", "true")
        gate.decide(plan)
        request = gate.states.get_state_input(f"{RUN}:{plan['name']}")["request"]
        gate.calls.trail = {request: "ann", f"{DECIDE}:d-1": "ann"}
        with pytest.raises(NotAllowed, match="may be the same person"):
            gate.execute(plan)
        assert is_unmodified(gate)

    def test_after_the_run_was_stopped_nothing_is_executed(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        gate.decide(plan)
        gate.states.end(f"{RUN}:{plan['name']}", "ABORTED")
        with pytest.raises(UnverifiedInvocationError, match=r"not running \(ABORTED\)"):
            gate.execute(plan)
        assert is_unmodified(gate)

    def test_after_the_request_expired_nothing_is_executed(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        gate.states.enter(f"{RUN}:{plan['name']}", "NotifyExpired")
        forge(gate, f"decisions/{plan['planId']}/1.json", make_decision(plan))
        with pytest.raises(UnverifiedInvocationError):
            gate.execute(plan)
        gate.states.end(f"{RUN}:{plan['name']}", "SUCCEEDED")
        with pytest.raises(UnverifiedInvocationError):
            gate.execute(plan)
        assert is_unmodified(gate)

    def test_completed_run_is_not_executed_again(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan)
        gate.execute(plan)
        gate.verify(plan)
        gate.drift()
        with pytest.raises(UnverifiedInvocationError, match="is not in state Execute"):
            gate.execute(plan)
        assert is_unmodified(gate)


class TestShortPlanIds:
    def announce_twin(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        """Store what a request leaves behind if its plan was crafted to have the same short id."""
        (approval,) = gate.list_documents("approvals")
        twin = plan["planId"][:12].ljust(64, "0")
        forge(gate, f"approvals/{twin}/1-x.json", {**approval, "planId": twin})

    def test_shared_short_id_is_refused(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        self.announce_twin(gate, plan)
        with pytest.raises(UnknownPlan, match="Several plan ids"):
            gate.decide(plan)
        assert gate.calls.tokens == []
        gate.decide(plan, by="d-2", planId=plan["planId"])
        assert gate.execute(plan) == {"results": {"reverted": 2}}

    def test_executor_checks_the_short_id_itself(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan)
        self.announce_twin(gate, plan)
        with pytest.raises(UnknownPlan, match="Several plan ids"):
            gate.execute(plan)
        assert is_unmodified(gate)

    def test_shorter_prefix_is_refused(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        with pytest.raises(UsageError, match="Check planId: not a plan id"):
            gate.decide(plan, planId=plan["planId"][:11])


class TestStaleDecisions:
    def test_after_the_run_was_stopped_nothing_is_recorded(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        gate.states.end(f"{RUN}:{plan['name']}", "ABORTED")
        with pytest.raises(ApprovalExpired, match=r"has ended \(ABORTED\)"):
            gate.decide(plan)
        assert (gate.calls.tokens, gate.list_documents("decisions")) == ([], [])

    def test_retried_approval_does_not_apply_to_next_run(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        execution_input = {"planId": plan["planId"], "decision": "approve", "reason": "looked at it"}
        old = gate.states.start(f"{DECIDE}:old", execution_input)
        gate.states.executions[old]["startDate"] -= timedelta(minutes=5)
        with pytest.raises(ApprovalExpired, match="an earlier request"):
            gate.call(record_decision.handler, {"step": "decide", "execution": old})
        assert (gate.calls.tokens, gate.list_documents("decisions")) == ([], [])

    def test_decided_run_number_is_not_reused(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        """Stored decisions outlive the 90-day execution history."""
        gate.decide(plan)
        del gate.states.executions[f"{RUN}:{plan['name']}"]
        assert gate.plan()["number"] == 2


class TestForgedRuns:
    @pytest.mark.parametrize("field", ["planId", "number", "decision", "request", "plan"])
    def test_a_request_with_the_fields_of_a_run_is_refused(self, gate: GateHarness, field: str) -> None:
        gate.drift()
        with pytest.raises(UsageError, match=f"revert request is not valid. Check {field}"):
            gate.plan(**{field: "x"})
        assert gate.list_documents("plans") == []

    def start_forged_run(self, gate: GateHarness, plan: dict[str, Any], request: str) -> dict[str, Any]:
        """Start a run of an existing plan directly, bypassing `revert`."""
        forged_run = {**plan, "number": 2, "name": f"{plan['planId']}-2"}
        decision = {"decision": "approve", "execution": f"{DECIDE}:d-1", "decisionHash": "0" * 64}
        execution_input = {**gate.run(forged_run), "request": request, "decision": decision}
        gate.states.start(f"{RUN}:{forged_run['name']}", execution_input)
        return forged_run

    @pytest.mark.parametrize("request_", ["", "x", f"{REVERT}:request-1", f"{REVERT}:none", f"{DECIDE}:d-1"])
    def test_forged_run_is_neither_announced_nor_executed(
        self, gate: GateHarness, plan: dict[str, Any], request_: str
    ) -> None:
        forged_run = self.start_forged_run(gate, plan, request_)
        with pytest.raises(UnverifiedInvocationError):
            gate.request_approval(forged_run, token="mine")
        gate.states.enter(f"{RUN}:{forged_run['name']}", "Execute")
        with pytest.raises(UnverifiedInvocationError):
            gate.execute(forged_run)
        assert is_unmodified(gate)
        assert len(gate.list_documents("approvals")) == 1
        assert receive_notification_kinds(gate) == ["callRefused", "callRefused"]

    def test_modified_run_input_is_rejected(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        execution = f"{RUN}:{plan['name']}"
        state_input = json.loads(gate.states.executions[execution]["input"])
        gate.states.executions[execution]["input"] = json.dumps({**state_input, "reason": "something else"})
        with pytest.raises(UnverifiedInvocationError, match="was not started by"):
            gate.request_approval(plan)

    def test_approval_request_of_forged_run_is_skipped(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        (approval,) = gate.list_documents("approvals")
        forged_run = self.start_forged_run(gate, plan, "x")
        forged = {**approval, "number": 2, "execution": f"{RUN}:{forged_run['name']}", "taskToken": "mine"}
        forge(gate, f"approvals/{plan['planId']}/2-x.json", forged)
        gate.decide(plan)
        assert gate.calls.tokens == ["token-1"]

    def test_approval_request_with_wrong_execution_is_skipped(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        (approval,) = gate.list_documents("approvals")
        forge(gate, f"approvals/{plan['planId']}/9-x.json", {**approval, "number": 9, "taskToken": "mine"})
        gate.decide(plan)
        assert gate.calls.tokens == ["token-1"]

    def test_decision_requires_valid_approval_request(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        (key,) = [key for key in gate.harness.stored() if key.startswith("approvals/")]
        forge(gate, key, {**gate.harness.report(key), "number": 9})
        with pytest.raises(PlanMismatch, match="no valid run"):
            gate.decide(plan)


class TestOtherDirectInvocations:
    def test_forged_outcome_is_not_published(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        event = {"step": "notifyOutcome", "ending": "executed", "execution": f"{RUN}:{plan['name']}"}
        with pytest.raises(UnverifiedInvocationError, match="is not in state Notify"):
            gate.call(request_approval.handler, event)
        assert (gate.list_documents("outcomes"), receive_notification_kinds(gate)) == ([], ["callRefused"])

    def test_running_execution_is_not_reported_as_stopped(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        with pytest.raises(UnverifiedInvocationError, match="was not stopped"):
            gate.send_stop_event(plan)
        assert gate.list_documents("outcomes") == []

    def test_early_verification_is_rejected(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        gate.decide(plan)
        with pytest.raises(UnverifiedInvocationError, match="is not in state Verify"):
            gate.call(plan_revert.handler, {"step": "verify", "execution": f"{RUN}:{plan['name']}"})
        assert gate.list_documents("verifications") == []

    def test_forged_token_does_not_block_real_token(self, gate: GateHarness, plan: dict[str, Any]) -> None:
        event = {"step": "requestApproval", "execution": f"{RUN}:{plan['name']}", "taskToken": "made-up"}
        gate.call(request_approval.handler, event)
        gate.decide(plan)
        assert gate.calls.tokens == ["token-1"]

    @pytest.mark.parametrize("module", [execute_revert, record_decision, request_approval, plan_revert])
    def test_invalid_event_is_rejected(self, gate: GateHarness, module: Any) -> None:
        for event in ({}, {"step": "x", "execution": "y"}, {"execution": 7}, {"step": "execute"}):
            with pytest.raises(UsageError):
                gate.call(module.handler, event)


class TestAuditIntegrity:
    def test_request_named_like_run_keeps_both_outcomes(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        """Callers choose the names of `revert` executions."""
        gate.notify(plan, "expired")
        request = {"stack": "Shop", "region": "us-east-1", "reason": "undo"}
        named = gate.states.start(f"{REVERT}:{plan['name']}", request)
        gate.states.enter(named, "NotifyFailed", error={"Error": "GateError", "Cause": "no"})
        gate.call(request_approval.handler, {"step": "notifyOutcome", "execution": named})
        assert sorted(document["ending"] for document in gate.list_documents("outcomes")) == [
            "expired",
            "failed",
        ]

    def test_decision_overwritten_after_execution_fails_run(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        gate.decide(plan)
        gate.execute(plan)
        (recorded,) = gate.list_documents("decisions")
        forge(gate, f"decisions/{plan['planId']}/1.json", {**recorded, "decidedBy": "the boss"})
        with pytest.raises(
            UnverifiedInvocationError, match="does not match the one that the execution received"
        ):
            gate.verify(plan)
        assert gate.notify(plan)["ending"] == "failed"
        (outcome,) = gate.list_documents("outcomes")
        assert outcome["decision"] is None
        assert "was not received by the execution" in outcome["error"]

    def test_undelivered_decision_is_omitted_from_outcome(
        self, gate: GateHarness, plan: dict[str, Any]
    ) -> None:
        forge(gate, f"decisions/{plan['planId']}/1.json", make_decision(plan))
        gate.notify(plan, "expired")
        (outcome,) = gate.list_documents("outcomes")
        assert (outcome["ending"], outcome["decision"]) == ("expired", None)
        assert "find who wrote it" in outcome["error"]
