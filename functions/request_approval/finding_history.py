"""Records the outcome of a run in the event log and the finding history."""

from __future__ import annotations

from driftwarden.core.errors import DriftwardenError, PlanMismatch, UnknownPlan
from driftwarden.findings.lifecycle import mark_reverted
from driftwarden.findings.store import load_history
from driftwarden.gate.documents import RunOutcome, RunStatus
from driftwarden.gate.event_log import log_outcome
from driftwarden.gate.verification import list_in_sync
from driftwarden.remediation.model.status import RevertStatus
from runtime.function import logger
from runtime.gate import GateEnvironment


def apply_expiry(outcome: RunOutcome, environment: GateEnvironment) -> RunOutcome:
    """Report a run as expired if it timed out or skipped every resource, and all its findings have ended.

    A finding ends when its drift is gone, for example after a fix by hand. The executor then skips the
    resource with the status CHANGED, which would otherwise be reported as a failed revert.
    """
    skipped = [result.status is RevertStatus.CHANGED and not result.is_partial for result in outcome.results]
    is_skipped = bool(skipped) and all(skipped)
    if outcome.error or not (is_skipped or outcome.ending is RunStatus.EXPIRED):
        return outcome

    store = environment.audit_store
    try:
        ended = store.get_ended_findings(store.get_plan(outcome.ref, outcome.plan_id or "").plan)
    except DriftwardenError:
        logger.exception("Failed to check whether the findings have ended")
        return outcome

    if not ended.is_expired:
        return outcome
    error = f"All findings of the request had ended by {ended.latest}."
    return outcome.model_copy(update={"ending": RunStatus.EXPIRED, "error": error})


def record_outcome_events(outcome: RunOutcome, environment: GateEnvironment) -> None:
    """Log how a run ended. Raises `PublishError` if S3 fails, so that the state machine retries."""
    try:
        plan = environment.audit_store.get_plan(outcome.ref, outcome.plan_id or "").plan
    except (UnknownPlan, PlanMismatch):
        logger.exception("No events were logged, because only the plan names the findings")
    else:
        log_outcome(environment.bucket, plan, outcome)


def record_reverted_findings(outcome: RunOutcome, environment: GateEnvironment) -> None:
    """Mark the findings that a verified revert resolved. The next scan alerts that they were reverted.

    Failures are only logged, because the next scan resolves the findings anyway.
    """
    reverted_ids = {entry.logical_id for entry in outcome.results if entry.status is RevertStatus.REVERTED}
    verified_ids = reverted_ids & list_in_sync(outcome.verification)
    if not verified_ids or outcome.plan_id is None:
        return
    try:
        plan = environment.audit_store.get_plan(outcome.ref, outcome.plan_id).plan
        paths = {(name, item.path) for name, item in plan.list_items() if name in verified_ids}
        stored = load_history(environment.bucket, plan.stack_id)
        if stored.record.open_findings:
            stored.update(lambda history: mark_reverted(history, paths, outcome.ended_at))
    except DriftwardenError:
        logger.exception("Failed to mark findings as reverted")
