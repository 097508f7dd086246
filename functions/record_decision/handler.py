"""Entry point of the recorder, the only function that can read and use task tokens.

A run is the Step Functions execution that waits for a decision on a plan. A decision is first stored in S3,
where only one can win, and then delivered to the run with its task token. A stored decision is forged if no
real execution submitted it.
"""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from driftwarden.core.errors import ApprovalExpired, UnknownPlan, UnverifiedInvocationError
from driftwarden.gate.audit_store import AuditStore
from driftwarden.gate.documents import ApprovalRequest, Decision
from driftwarden.gate.execution_verifier import IDENTIFY_STATE, RUNNING, ExecutionInfo
from driftwarden.gate.rules import DecisionRequest, build_already_decided_error, build_decision
from driftwarden.gate.run_names import PlanReference, list_run_names
from record_decision.inputs import CancellationInput, DecisionInput
from record_decision.storage import load_decision, store_decision
from record_decision.task_token import resume_execution
from record_decision.votes import add_vote
from runtime.function import logger
from runtime.gate import GateEnvironment, dispatch_step
from runtime.gate_events import parse_input

if TYPE_CHECKING:
    from aws_lambda_powertools.utilities.typing import LambdaContext


@logger.inject_lambda_context(clear_state=True)
def handler(event: dict[str, Any], context: LambdaContext) -> dict[str, Any]:
    """Record a decision and resume the waiting run, or check its approvers (step `identify`)."""
    return dispatch_step(event, {"decide": _decide, "cancel": _cancel, "identify": _identify})


def _decide(event: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    caller = environment.verifier.require_running(execution, environment.decide_arn)
    execution_input = parse_input(DecisionInput, caller.input, "a decision")
    request = DecisionRequest(**execution_input.model_dump(), execution=execution)
    return _process_decision(request, caller, environment)


def _cancel(event: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    caller = environment.verifier.require_running(execution, environment.revert_arn)
    execution_input = parse_input(CancellationInput, caller.input, "a cancellation")
    request = DecisionRequest(**execution_input.model_dump(), decision="cancel", execution=execution)
    return _process_decision(request, caller, environment)


def _identify(event: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    """Enforce the approver policy before an approved plan is executed."""
    run, _ = environment.require_run(execution, IDENTIFY_STATE)
    info = environment.verifier.require_execution(execution, environment.run_arn)
    requester, approvers = environment.approver_policy.verify_identities(
        info, environment.load_verified_decision(run), environment.verifier
    )
    return {"requester": requester.arn, "approver": ", ".join(approver.arn for approver in approvers)}


def _process_decision(
    request: DecisionRequest, caller: ExecutionInfo, environment: GateEnvironment
) -> dict[str, Any]:
    """Store the decision unless the run already has one. Then deliver the stored decision to the run.

    A forged decision is replaced while the run still waits. If more approvals are needed, only a vote is
    stored, and nothing is delivered.

    Raises:
        AlreadyDecided: Another caller's decision was stored first. That is no error if it is the same
            decision and this call delivered it.
        ApprovalExpired: The run no longer waits, or started after the caller.
        UnknownPlan: The request names no plan with a run, or another run than the latest.
        UnverifiedInvocationError: The stored decision is forged, and the run no longer waits.
    """
    audit_store = environment.audit_store
    plan_id = audit_store.expand_plan_id(request.plan_id)
    approval_requests, run = _find_latest_run(audit_store.list_approvals(plan_id), environment)
    if caller.started_at < run.started_at:
        raise ApprovalExpired(
            f"{caller.name} decided on an earlier request for plan {plan_id}, which has ended; nothing was "
            "changed. Submit a new decision for the pending request."
        )

    approval = approval_requests[0]
    PlanReference.parse(request.plan_id).require_latest(approval.stack, plan_id, approval.number)
    existing = load_decision(plan_id, approval, run, environment)
    if existing.decision and not existing.forgery_error:
        stored = existing.decision
        was_stored_earlier = True
    else:
        proposed = _build_new_decision(approval, run, request, environment)
        if proposed.decision == "approve" and environment.approvals > 1:
            proposed = add_vote(proposed, run, environment)
            missing = environment.approvals - len(proposed.executions)
            if missing > 0:
                return _build_response(proposed, run, missing=missing)
        stored = store_decision(proposed, existing, environment)
        was_stored_earlier = stored is not proposed

    if run.status != RUNNING:
        _require_same_decision(request, stored, delivered=False)
        raise _build_just_expired_error(plan_id)

    delivered = resume_execution(environment.clients, approval_requests, stored)
    _require_same_decision(request, stored, delivered=delivered)
    # A token works only once, so a retry cannot deliver again what its first attempt has delivered.
    if not delivered and not was_stored_earlier:
        raise _build_just_expired_error(plan_id)
    return _build_response(stored, run, missing=0)


def _build_just_expired_error(plan_id: str) -> ApprovalExpired:
    return ApprovalExpired(
        f"The request for plan {plan_id} just expired or was stopped; nothing was changed. "
        "Request the revert again."
    )


def _require_same_decision(request: DecisionRequest, stored: Decision, *, delivered: bool) -> None:
    """Raise AlreadyDecided unless the decision is the caller's, or this call delivered one that agrees."""
    is_own_decision = request.execution in stored.executions
    if not is_own_decision and not (delivered and stored.decision == request.decision):
        raise build_already_decided_error(stored, delivered_now=delivered)


def _build_response(decision: Decision, run: ExecutionInfo, *, missing: int) -> dict[str, Any]:
    """Log and return the response. `missing` is the number of approvals still required."""
    counts = {"resources": len(decision.resources), "removals": len(decision.removals), "missing": missing}
    response = {"planId": decision.plan_id, "decision": decision.decision, **counts}
    logger.info("Decision recorded", extra={"result": response})
    return {**response, "revert": run.arn}


def _find_latest_run(
    approval_requests: list[ApprovalRequest], environment: GateEnvironment
) -> tuple[list[ApprovalRequest], ExecutionInfo]:
    """Return the approval requests and the execution of the newest run that `revert` started."""
    arn_prefix = environment.run_arn.replace(":stateMachine:", ":execution:")
    for newest in approval_requests:
        names = list_run_names(newest.stack, newest.plan_id, newest.number)
        if newest.execution not in (f"{arn_prefix}:{name}" for name in names):
            continue
        try:
            run = environment.verifier.require_execution(newest.execution, environment.run_arn)
            environment.verifier.verify_parent(run)
        except UnverifiedInvocationError as error:
            # A forged run must not block decisions on the legitimate one.
            logger.warning("Skipped an unverified run", extra={"why": str(error)})
            continue
        return [approval for approval in approval_requests if approval.execution == newest.execution], run
    raise UnknownPlan(
        f"No approval is pending for plan {approval_requests[0].plan_id}: its stored requests refer to no "
        "valid run. Check the objects' version history to find who wrote them."
    )


def _build_new_decision(
    approval: ApprovalRequest, run: ExecutionInfo, request: DecisionRequest, environment: GateEnvironment
) -> Decision:
    audit_store: AuditStore = environment.audit_store
    # Rejecting and cancelling must work even if the plan is missing.
    plan = None
    if request.decision == "approve":
        plan = audit_store.get_plan(approval.ref, approval.plan_id)
    decision = build_decision(approval, plan, request, now=datetime.now(UTC))

    if run.status != RUNNING:
        raise ApprovalExpired(
            f"The execution of plan {approval.plan_id} has ended ({run.status}); nothing was changed, and "
            "nothing can be decided any more. Request the revert again."
        )
    if request.decision == "approve" and environment.four_eyes:
        environment.approver_policy.refuse_self_approval(approval.requested_by, request.decided_by)
    return decision
