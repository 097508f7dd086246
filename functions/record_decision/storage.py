"""Load and store the one decision on a request. A stored decision is forged if no execution submitted it."""

from __future__ import annotations

from typing import NamedTuple

from driftwarden.core.errors import UnverifiedInvocationError
from driftwarden.gate.documents import ApprovalRequest, Decision
from driftwarden.gate.execution_verifier import ExecutionInfo
from driftwarden.gate.rules import matches_plan
from runtime.gate import GateEnvironment, report_rejected_invocation


class StoredDecision(NamedTuple):
    """What S3 has for a run. `decision` is None if the object is missing or malformed."""

    decision: Decision | None
    etag: str
    forgery_error: UnverifiedInvocationError | None


def load_decision(
    plan_id: str, approval: ApprovalRequest, run: ExecutionInfo, environment: GateEnvironment
) -> StoredDecision:
    """Load and verify a run's decision. Raise if it is forged and may no longer be replaced."""
    stored, etag = environment.audit_store.get_decision_with_etag(plan_id, approval.number)
    forgery_error = None
    if etag:  # An object exists, although it may be malformed.
        forgery_error = _detect_forgery(stored, approval, run, environment)
    # Once the run no longer waits, a forged decision is preserved as evidence.
    if forgery_error and not environment.verifier.find_waiting_state(run):
        raise forgery_error
    return StoredDecision(stored, etag, forgery_error)


def store_decision(decision: Decision, existing: StoredDecision, environment: GateEnvironment) -> Decision:
    """Store the decision before it takes effect, so that only one concurrent decision wins.

    Concurrent approvals that count each other as votes are one decision.
    """
    if existing.forgery_error is None:
        return environment.audit_store.put_decision(decision)
    # Write access to the bucket must not be enough to block decisions.
    environment.audit_store.replace_forged_decision(decision, existing.etag)
    report_rejected_invocation(
        environment, f"{existing.forgery_error} It was replaced by the decision from {decision.execution}."
    )
    return decision


def _detect_forgery(
    stored: Decision | None, approval: ApprovalRequest, run: ExecutionInfo, environment: GateEnvironment
) -> UnverifiedInvocationError | None:
    """Return an error unless a real execution submitted the stored decision for this run."""
    advice = "it was not delivered. Check the object's version history to find who wrote it."
    prefix = f"The stored decision on plan {approval.plan_id} does not match"
    if stored is None:
        return UnverifiedInvocationError(f"{prefix} the decision schema; {advice}")

    verifier = environment.verifier
    try:
        source = verifier.require_execution(stored.execution, environment.decide_arn, environment.revert_arn)
    except UnverifiedInvocationError as error:
        return UnverifiedInvocationError(f"{prefix} any execution ({error}); {advice}")

    mismatch = UnverifiedInvocationError(f"{prefix} the input of {stored.execution}; {advice}")
    if not verifier.is_submitted_by(stored, source, run) or stored.run_fields != approval.run_fields:
        return mismatch
    if stored.decision == "approve":
        plan = environment.audit_store.get_plan(stored.ref, stored.plan_id)
        if not matches_plan(stored, plan):
            return mismatch
    return None
