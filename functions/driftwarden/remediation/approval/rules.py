"""Validation rules for plans and decisions. They perform no I/O."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, TypeAlias

from driftwarden.core.answer import YES, Answer
from driftwarden.core.errors import (
    AlreadyDecided,
    ApprovalExpired,
    NotInPlan,
    PlanMismatch,
    UnknownPlan,
    UsageError,
)
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import StackRef
from driftwarden.remediation.approval.documents import (
    SCHEMA_VERSION,
    ApprovalRequest,
    Decision,
    DecisionType,
    PlanDocument,
    ResourceResult,
    RunStatus,
    SelectionEntry,
    Verification,
    VerificationStatus,
    VerifiedResource,
)
from driftwarden.remediation.approval.selection import (
    ALL,
    ApprovedSelection,
    is_same_selection,
    resolve_selection,
    select_paths,
)
from driftwarden.remediation.plan_models import (
    PlanContent,
    PlannedResource,
    RefusalKind,
    RemovableResource,
    RevertStatus,
)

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

    decision: DecisionType
    selection: ApprovedSelection
    reason: str
    decided_by: str | None
    execution: str
    digest: str | None = None
    """The plan id again, to acknowledge warnings that the notification omitted."""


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
        NotInPlan: A selected resource or path is not in the plan.
        UsageError: The selection is invalid, or omitted warnings were not acknowledged.
    """
    if is_expired(approval, now):
        raise ApprovalExpired(
            f"The request for plan {approval.plan_id} expired at {approval.expires_at}; nothing was "
            "changed. Request the revert again."
        )
    selection = request.selection
    approves_all = request.decision == "approve" and (
        selection.resources is None or selection.removals == ALL
    )
    hidden_count = approval.hidden_warnings if approves_all else 0
    if hidden_count and request.digest != approval.plan_id:
        raise UsageError(
            f"The notification or console omitted {hidden_count} warnings of plan {approval.plan_id}. "
            f"Read them in the plan, "
            f'then approve all of it with "digest": "{approval.plan_id}" in the input, or name the resources.'
        )
    resources, removals = _resolve_request(plan, request)
    return Decision(
        schema_version=SCHEMA_VERSION,
        plan_id=approval.plan_id,
        number=approval.number,
        stack=approval.stack,
        region=approval.region,
        source=approval.source,
        decision=request.decision,
        resources=resources,
        removals=removals,
        reason=request.reason,
        decided_by=request.decided_by,
        decided_at=format_timestamp(now),
        execution=request.execution,
    )


def is_same_decision(existing: Decision, request: DecisionRequest) -> bool:
    """Return whether a request repeats the stored decision."""
    return existing.decision == request.decision and _is_compatible(request.selection, existing)


def matches_execution_input(
    decision: Decision, execution_input: Mapping[str, Any], *, by_approver: bool
) -> bool:
    """Return whether a stored decision agrees with the input of the execution that it refers to.

    Args:
        decision: The stored decision.
        execution_input: Parsed input of that execution.
        by_approver: True for a `decide` execution; False for `revert`, which may only cancel.
    """
    if not by_approver:
        return decision.decision == "cancel" and execution_input.get("cancel") == decision.plan_id
    selection = ApprovedSelection.from_input(execution_input)
    return (
        (execution_input.get("planId"), execution_input.get("decision"))
        == (decision.plan_id, decision.decision)
        and decision.decision != "cancel"
        and selection is not None
        and _is_compatible(selection, decision)
    )


def _is_compatible(selection: ApprovedSelection, decision: Decision) -> bool:
    """Compare the explicitly listed entries. Checking an "all" selection would require the plan."""
    resources_match = selection.resources is None or is_same_selection(
        selection.resources, decision.resources
    )
    return resources_match and (
        selection.removals == ALL or is_same_selection(selection.removals, decision.removals)
    )


def matches_approved_selection(
    decision: Decision, plan: PlanDocument, execution_input: Mapping[str, Any]
) -> bool:
    """Return whether the decision lists exactly what the execution input selects from the plan.

    Args:
        decision: The stored approval, which may have been tampered with.
        plan: The plan that it approves.
        execution_input: Parsed input of the `decide` execution. An invalid selection gives False.
    """
    selection = ApprovedSelection.from_input(execution_input)
    try:
        return selection is not None and resolve_selection(plan.plan, selection) == (
            decision.resources,
            decision.removals,
        )
    except (NotInPlan, UsageError):
        return False


def build_already_decided_error(existing: Decision, *, delivered_now: bool = False) -> AlreadyDecided:
    """Build the error for a decision that arrives after `existing` was stored.

    Args:
        existing: The stored decision.
        delivered_now: Whether this invocation delivered that decision to the waiting run.
    """
    actor = f" by {existing.decided_by}" if existing.decided_by else ""
    delivery_note = " It had not reached the waiting run and has now been delivered." if delivered_now else ""
    return AlreadyDecided(
        f"Plan {existing.plan_id} was already decided: {existing.decision}{actor} at {existing.decided_at} "
        f"({existing.execution}). That decision stands.{delivery_note} For another one, "
        f"request the revert again."
    )


def _resolve_request(
    plan: PlanDocument | None, request: DecisionRequest
) -> tuple[list[SelectionEntry], list[SelectionEntry]]:
    if request.decision == "approve":
        if plan is None:
            raise UnknownPlan("The plan is missing, so it cannot be approved.")
        return resolve_selection(plan.plan, request.selection)
    if request.selection.resources is not None or request.selection.removals:
        raise UsageError(
            "A rejection applies to the whole plan. To revert only some resources, approve those."
        )
    return [], []


def is_unchanged(before: PlanEntry, current: PlanEntry) -> bool:
    """Return whether a plan entry is identical to the approved one."""
    return before.to_dict() == current.to_dict()


def describe_plan_change(before: PlanEntry, current: PlanEntry) -> str:
    """Describe how a plan entry differs from the approved one."""
    if not (isinstance(before, PlannedResource) and isinstance(current, PlannedResource)):
        return "its undeclared values changed"
    differs = {
        "its live values changed": before.live_digest != current.live_digest,
        "its entry in the state changed": before.physical_id != current.physical_id
        or _get_baseline_values(before) != _get_baseline_values(current),
    }
    reasons = [text for text, applies in differs.items() if applies]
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
        current: A plan created after the revert. Approved changes that it still lists count as drift.
        reverted: Whether the scan behind that plan read the planned values, by logical id.
    """
    unread = {
        r.logical_id: r for r in current.refused if r.kind in (RefusalKind.NOT_COMPARED, RefusalKind.DELETED)
    }
    still_drifted, still_undeclared = select_paths(current, decision.resources, decision.removals)
    results = []
    for name in decision.logical_ids:
        status, reason = VerificationStatus.IN_SYNC, ""
        if name in still_drifted:
            status, reason = VerificationStatus.DRIFTED, "it differs from the baseline after the revert"
        elif name in still_undeclared:
            status, reason = VerificationStatus.DRIFTED, "undeclared values are present after the revert"
        elif name in unread:
            status, reason = VerificationStatus.UNKNOWN, unread[name].reason
        elif not (answer := reverted.get(name, YES)).is_yes:
            status = VerificationStatus.DRIFTED if answer.is_no else VerificationStatus.UNKNOWN
            reason = answer.reason
        results.append(VerifiedResource(logical_id=name, proof=status, reason=reason))
    return results


def reconcile_results(
    results: Sequence[ResourceResult], verification: Verification
) -> tuple[list[ResourceResult], Verification]:
    """Settle the unconfirmed results that the rescan can, and drop the others' paths from its drift.

    A result becomes unconfirmed if the executor read the restored values and the rescan the earlier ones. SQS
    can return either for a minute (SetQueueAttributes reference).
    """
    stale = {entry.logical_id: entry.stale_paths for entry in verification.resources}
    in_sync = _list_in_sync(verification)
    drifted = {(entry.logical_id, entry.path) for entry in verification.still_drifted}

    def settle(result: ResourceResult) -> ResourceResult:
        name = result.logical_id
        if result.status is RevertStatus.REVERTED and stale.get(name):
            reason = "a second read returned the earlier value; the next scan shows which one stays"
            return result.model_copy(update={"status": RevertStatus.UNCONFIRMED, "reason": reason})
        if result.status is not RevertStatus.UNCONFIRMED:
            return result
        if (name, "") in drifted:
            return result.model_copy(update={"status": RevertStatus.FAILED, "reason": "it was deleted"})
        if name not in in_sync or any((name, change.path) in drifted for change in result.remaining):
            return result
        return result.model_copy(update={"status": RevertStatus.REVERTED, "reason": "", "remaining": []})

    settled = list(map(settle, results))
    pending = {
        (result.logical_id, path)
        for result in settled
        if result.status is RevertStatus.UNCONFIRMED
        for path in (*(change.path for change in result.remaining), *stale.get(result.logical_id, ()))
    }
    drift = [entry for entry in verification.still_drifted if (entry.logical_id, entry.path) not in pending]
    return settled, verification.model_copy(update={"still_drifted": drift})


def determine_run_status(
    decision: Decision, results: Sequence[ResourceResult], verification: Verification | None
) -> RunStatus:
    """Return REVERTED if all approved resources were reverted and verified.

    The status is UNCONFIRMED if the only exceptions await confirmation, and PARTIALLY_REVERTED otherwise.

    Args:
        decision: The approval, which lists the logical ids to revert.
        results: The revert result of each resource.
        verification: The check after the revert. With None, no resource counts as verified.
    """
    reverted = {result.logical_id for result in results if result.status is RevertStatus.REVERTED}
    unconfirmed = {result.logical_id for result in results if result.status is RevertStatus.UNCONFIRMED}
    others = set(decision.logical_ids) - (reverted & _list_in_sync(verification))
    if not others:
        return RunStatus.REVERTED
    return RunStatus.UNCONFIRMED if others <= unconfirmed else RunStatus.PARTIALLY_REVERTED


def _list_in_sync(verification: Verification | None) -> set[str]:
    verified = verification.resources if verification else ()
    return {entry.logical_id for entry in verified if entry.proof is VerificationStatus.IN_SYNC}
