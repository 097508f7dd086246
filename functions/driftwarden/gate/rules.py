"""Validation rules for plans and decisions. They perform no I/O."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, TypeAlias

from driftwarden.core.answer import YES, Answer
from driftwarden.core.errors import AlreadyDecided, ApprovalExpired, PlanMismatch, UnknownPlan, UsageError
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import StackRef
from driftwarden.gate.documents import (
    SCHEMA_VERSION,
    SHORT_ID_LENGTH,
    ApprovalRequest,
    Decision,
    DecisionType,
    PlanDocument,
    ResourceResult,
    RunStatus,
    Verification,
    VerificationStatus,
    VerifiedResource,
)
from driftwarden.remediation.model.plan import PlanContent, PlannedResource, RefusalKind, RemovableResource
from driftwarden.remediation.model.status import RevertStatus

PlanEntry: TypeAlias = PlannedResource | RemovableResource


def build_plan_document(content: PlanContent, *, now: datetime) -> PlanDocument:
    """Wrap a plan in a document whose id is the digest of its content."""
    return PlanDocument(
        schema_version=SCHEMA_VERSION,
        plan_id=content.id,
        planned_at=format_timestamp(now),
        plan=content,
    )


def validate_plan(document: PlanDocument, plan_id: str, ref: StackRef) -> PlanDocument:
    """Return a stored plan after checking its id and stack.

    Raises:
        PlanMismatch: The content does not hash to `plan_id`, or the plan is for another stack.
    """
    if document.plan_id != plan_id or document.plan.id != plan_id:
        raise PlanMismatch(
            f"The content of the stored plan {plan_id} does not match its id. No action was taken. "
            "Find out who wrote it, and request a new revert."
        )
    if document.plan.ref != ref:
        raise PlanMismatch(
            f"Plan {plan_id} is for stack {document.plan.stack} in {document.plan.region}, "
            f"not for {ref.name} in {ref.region}."
        )
    return document


@dataclass(frozen=True, slots=True, kw_only=True)
class DecisionRequest:
    """A submitted approval, rejection or cancellation, before validation against the plan."""

    plan_id: str
    """The id as submitted, which may be short."""
    decision: DecisionType
    reason: str
    decided_by: str | None
    execution: str


def is_expired(approval: ApprovalRequest, now: datetime) -> bool:
    """Return whether the approval deadline has passed."""
    return format_timestamp(now) >= approval.expires_at


def build_decision(
    approval: ApprovalRequest, plan: PlanDocument | None, request: DecisionRequest, *, now: datetime
) -> Decision:
    """Validate a submitted decision and build the document to store.

    Args:
        approval: The pending approval request.
        plan: The plan. Only an approval requires it.
        request: The submitted decision.
        now: The current time.

    Raises:
        ApprovalExpired: The deadline has passed.
        UnknownPlan: An approval has no plan.
        UsageError: Warnings were omitted, and the complete plan id does not acknowledge them.
    """
    if is_expired(approval, now):
        raise ApprovalExpired(
            f"The request for plan {approval.plan_id} expired at {approval.expires_at}; nothing was "
            "changed. Request the revert again."
        )

    resources: list[str] = []
    removals: list[str] = []
    if request.decision == "approve":
        if plan is None:
            raise UnknownPlan("The plan is missing, so it cannot be approved.")
        if approval.hidden_warnings and request.plan_id != approval.plan_id:
            raise UsageError(
                f"The notification or console omitted {approval.hidden_warnings} warnings. Read them in the "
                "full plan, then approve it with the complete plan id that it contains."
            )
        resources, removals = _list_logical_ids(plan.plan)

    return Decision(
        **approval.run_fields,
        decision=request.decision,
        resources=resources,
        removals=removals,
        reason=request.reason,
        decided_by=request.decided_by,
        decided_at=format_timestamp(now),
        execution=request.execution,
    )


def matches_execution_input(
    decision: Decision, execution_input: Mapping[str, Any], *, by_approver: bool
) -> bool:
    """Return whether a stored decision agrees with the input of the execution that it refers to.

    Args:
        decision: The stored decision.
        execution_input: Parsed input of that execution.
        by_approver: True for a `decide` execution; False for `revert`, which may only cancel.
    """
    id_field = "planId" if by_approver else "cancel"
    prefix = str(execution_input.get(id_field))
    if len(prefix) < SHORT_ID_LENGTH or not decision.plan_id.startswith(prefix):
        return False
    if not by_approver:
        return decision.decision == "cancel"
    # The recorder refuses any other field, which could be meant to narrow the approval.
    is_valid = execution_input.keys() <= {"planId", "decision", "reason", "decidedBy"}
    return is_valid and execution_input.get("decision") == decision.decision and decision.decision != "cancel"


def matches_plan(decision: Decision, plan: PlanDocument) -> bool:
    """Return whether a stored approval lists exactly the resources of its plan."""
    return (decision.resources, decision.removals) == _list_logical_ids(plan.plan)


def _list_logical_ids(plan: PlanContent) -> tuple[list[str], list[str]]:
    return sorted(s.logical_id for s in plan.resources), sorted(r.logical_id for r in plan.removals)


def build_already_decided_error(existing: Decision, *, delivered_now: bool = False) -> AlreadyDecided:
    """Build the error for a decision that arrives after `existing` was stored.

    Args:
        existing: The stored decision.
        delivered_now: Whether this invocation delivered that decision to the waiting run.
    """
    actor = ""
    if existing.decided_by:
        actor = f" by {existing.decided_by}"
    delivery_note = ""
    if delivered_now:
        delivery_note = " It had not reached the waiting run and has now been delivered."
    return AlreadyDecided(
        f"Plan {existing.plan_id} was already decided: {existing.decision}{actor} at {existing.decided_at} "
        f"({existing.execution}). That decision stands.{delivery_note} For another one, "
        f"request the revert again."
    )


def is_unchanged(before: PlanEntry, current: PlanEntry) -> bool:
    """Return whether a plan entry is identical to the approved one."""
    return before.to_dict() == current.to_dict()


def describe_plan_change(before: PlanEntry, current: PlanEntry) -> str:
    """Describe how a plan entry differs from the approved one."""
    if not (isinstance(before, PlannedResource) and isinstance(current, PlannedResource)):
        return "its undeclared values changed"

    reasons = []
    if before.live_digest != current.live_digest:
        reasons.append("its live values changed")
    is_replaced = before.physical_id != current.physical_id
    if is_replaced or _get_baseline_values(before) != _get_baseline_values(current):
        reasons.append("its expected values or its physical id changed")
    return " and ".join(reasons) or "its planned update changed"


def _get_baseline_values(planned: PlannedResource) -> list[dict[str, Any]]:
    changes: list[dict[str, Any]] = planned.to_dict()["changes"]
    return [{name: change[name] for name in ("path", "to") if name in change} for change in changes]


def verify_resources(
    decision: Decision, current: PlanContent, reverted: Mapping[str, Answer]
) -> list[VerifiedResource]:
    """Determine the drift status of each approved resource after a revert.

    Args:
        decision: The approval that was executed.
        current: A plan of the same scope, created after the revert. What it still lists counts as drift.
        reverted: Whether the scan behind that plan read the planned values, by logical id.
    """
    unread = {
        r.logical_id: r for r in current.refused if r.kind in (RefusalKind.NOT_COMPARED, RefusalKind.DELETED)
    }
    still_drifted, still_undeclared = _list_logical_ids(current)

    results = []
    for name in decision.logical_ids:
        answer = reverted.get(name, YES)
        status = VerificationStatus.IN_SYNC
        reason = ""
        if name in still_drifted:
            status = VerificationStatus.DRIFTED
            reason = "it differs from the expected values after the revert"
        elif name in still_undeclared:
            status = VerificationStatus.DRIFTED
            reason = "undeclared values are present after the revert"
        elif name in unread:
            status = VerificationStatus.UNKNOWN
            reason = unread[name].reason
        elif not answer.is_yes:
            status = VerificationStatus.DRIFTED if answer.is_no else VerificationStatus.UNKNOWN
            reason = answer.reason
        results.append(VerifiedResource(logical_id=name, proof=status, reason=reason))
    return results


def reconcile_results(
    results: Sequence[ResourceResult], verification: Verification
) -> tuple[list[ResourceResult], Verification]:
    """Update the executor's results with what the later rescan found.

    1. REVERTED becomes UNCONFIRMED if the rescan read the earlier values again (`stale_paths`). SQS can
       return either for a minute (SetQueueAttributes reference).
    2. UNCONFIRMED becomes FAILED if the resource was deleted, or REVERTED if it is now in sync.

    What is then still unconfirmed may yet take effect, so its paths are removed from the rescan's drift.
    """
    stale = {entry.logical_id: entry.stale_paths for entry in verification.resources}
    in_sync = list_in_sync(verification)
    drifted = {(entry.logical_id, entry.path) for entry in verification.still_drifted}

    def settle(result: ResourceResult) -> ResourceResult:
        name = result.logical_id
        if result.status is RevertStatus.REVERTED and stale.get(name):
            reason = "a second read returned the earlier value; the next scan shows which one stays"
            return result.model_copy(update={"status": RevertStatus.UNCONFIRMED, "reason": reason})
        if result.status is not RevertStatus.UNCONFIRMED:
            return result
        if (name, "") in drifted:  # The finding of a deleted resource has no path.
            return result.model_copy(update={"status": RevertStatus.FAILED, "reason": "it was deleted"})
        if name not in in_sync or any((name, change.path) in drifted for change in result.remaining):
            return result
        return result.model_copy(update={"status": RevertStatus.REVERTED, "reason": "", "remaining": []})

    settled = list(map(settle, results))
    pending: set[tuple[str, str]] = set()
    for result in settled:
        if result.status is RevertStatus.UNCONFIRMED:
            pending.update((result.logical_id, change.path) for change in result.remaining)
            pending.update((result.logical_id, path) for path in stale.get(result.logical_id, ()))

    drift = [entry for entry in verification.still_drifted if (entry.logical_id, entry.path) not in pending]
    return settled, verification.model_copy(update={"still_drifted": drift})


def determine_run_status(
    decision: Decision, results: Sequence[ResourceResult], verification: Verification | None
) -> RunStatus:
    """Return REVERTED if all approved resources were reverted and verified.

    The status is UNCONFIRMED if the only exceptions await confirmation, FAILED if nothing was applied, and
    PARTIALLY_REVERTED otherwise.

    Args:
        decision: The approval, which lists the logical ids to revert.
        results: The revert result of each resource.
        verification: The check after the revert. With None, no resource counts as verified.
    """
    reverted = {result.logical_id for result in results if result.status is RevertStatus.REVERTED}
    unconfirmed = {result.logical_id for result in results if result.status is RevertStatus.UNCONFIRMED}
    unverified = set(decision.logical_ids) - (reverted & list_in_sync(verification))
    if not unverified:
        return RunStatus.REVERTED
    if not any(
        r.status.is_applied or r.is_partial or r.status is RevertStatus.NOT_CONVERGED for r in results
    ):
        return RunStatus.FAILED
    if unverified <= unconfirmed:
        return RunStatus.UNCONFIRMED
    return RunStatus.PARTIALLY_REVERTED


def list_in_sync(verification: Verification | None) -> set[str]:
    """Return the logical ids of the resources that the rescan found in sync."""
    if verification is None:
        return set()
    return {entry.logical_id for entry in verification.resources if entry.proof is VerificationStatus.IN_SYNC}
