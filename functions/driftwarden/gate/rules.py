"""Validation rules for plans and decisions. They perform no I/O."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, TypeAlias

from driftwarden.errors import (
    AlreadyDecided,
    ApprovalExpired,
    NotInPlan,
    PlanMismatch,
    UnknownPlan,
    UsageError,
)
from driftwarden.frozen import dataclass
from driftwarden.gate.chosen import (
    ALL,
    Offer,
    Wanted,
    approved,
    covers,
    name_of,
    pushed_back,
    removable,
    same,
)
from driftwarden.gate.documents import (
    SCHEMA_VERSION,
    Answer,
    Approval,
    Chosen,
    Decision,
    Ending,
    PlanDocument,
    Proof,
    ResourceResult,
    Verification,
    VerifiedResource,
)
from driftwarden.model import StackRef
from driftwarden.remedy.steps import PlanContent, PlannedResource, Refusal, RemovableResource, Status
from driftwarden.wording.moments import timestamp

Planned: TypeAlias = PlannedResource | RemovableResource


def plan_document(content: PlanContent, *, now: datetime) -> PlanDocument:
    """Wrap a plan in a document whose id is the digest of its content."""
    return PlanDocument(
        schema_version=SCHEMA_VERSION,
        plan_id=content.id,
        planned_at=timestamp(now),
        plan=content,
    )


def checked(found: PlanDocument, wanted: str, ref: StackRef) -> PlanDocument:
    """Return a stored plan after checking its id and stack.

    Raises:
        PlanMismatch: The content does not hash to `plan_id`, or the plan is for another stack.
    """
    if found.plan_id != wanted or found.plan.id != wanted:
        raise PlanMismatch(
            f"The content of the stored plan {wanted} does not match its id. No action was taken. "
            "Find out who wrote it, and request a new revert."
        )
    if found.plan.ref != ref:
        raise PlanMismatch(
            f"Plan {wanted} is for stack {found.plan.stack} in {found.plan.region}, "
            f"not for {ref.name} in {ref.region}."
        )
    return found


@dataclass(frozen=True, slots=True, kw_only=True)
class Answered:
    """A submitted approval, rejection or cancellation, before validation against the plan."""

    decision: Answer
    wanted: Wanted
    reason: str
    decided_by: str | None
    execution: str
    digest: str | None = None
    """The plan id again, to acknowledge warnings that the notification omitted."""


def is_expired(approval: Approval, now: datetime) -> bool:
    """Return whether the approval deadline has passed."""
    return timestamp(now) >= approval.expires_at


def decide(approval: Approval, plan: PlanDocument | None, answered: Answered, *, now: datetime) -> Decision:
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
    wanted = answered.wanted
    sweeping = answered.decision == "approve" and (wanted.resources is None or wanted.removals == ALL)
    blind = approval.hidden_warnings if sweeping else 0
    if blind and answered.digest != approval.plan_id:
        raise UsageError(
            f"The notification omitted {blind} warnings of plan {approval.plan_id}. Read them in the plan, "
            f'then approve all of it with "digest": "{approval.plan_id}" in the input, or name the resources.'
        )
    resources, removals = _named(plan, answered)
    return Decision(
        schema_version=SCHEMA_VERSION,
        plan_id=approval.plan_id,
        number=approval.number,
        stack=approval.stack,
        region=approval.region,
        decision=answered.decision,
        resources=resources,
        removals=removals,
        reason=answered.reason,
        decided_by=answered.decided_by,
        decided_at=timestamp(now),
        execution=answered.execution,
    )


def same_answer(standing: Decision, answered: Answered) -> bool:
    """Return whether a request repeats the stored decision."""
    return standing.decision == answered.decision and _is_meant(answered.wanted, standing)


def is_claimed(decision: Decision, given: Mapping[str, Any], *, by_approver: bool) -> bool:
    """Return whether a stored decision agrees with the input of the execution that it refers to.

    Args:
        decision: The stored decision.
        execution_input: Parsed input of that execution.
        by_approver: True for a `decide` execution; False for `revert`, which may only cancel.
    """
    if not by_approver:
        return decision.decision == "cancel" and given.get("cancel") == decision.plan_id
    wanted = Wanted.said(given)
    return (
        (given.get("planId"), given.get("decision")) == (decision.plan_id, decision.decision)
        and decision.decision != "cancel"
        and wanted is not None
        and _is_meant(wanted, decision)
    )


def _is_meant(wanted: Wanted, decision: Decision) -> bool:
    """Compare the explicitly listed entries. Checking an "all" selection would require the plan."""
    pushed = wanted.resources is None or same(wanted.resources, decision.resources)
    return pushed and (wanted.removals == ALL or same(wanted.removals, decision.removals))


def is_pinned(decision: Decision, plan: PlanDocument, given: Mapping[str, Any]) -> bool:
    """Return whether the decision lists exactly what the execution input selects from the plan."""
    wanted = Wanted.said(given)
    try:
        return wanted is not None and approved(plan.plan, wanted) == (decision.resources, decision.removals)
    except (NotInPlan, UsageError):
        return False


def already_decided(standing: Decision, *, delivered_now: bool = False) -> AlreadyDecided:
    """Build the error for a decision that arrives after `existing` was stored."""
    by = f" by {standing.decided_by}" if standing.decided_by else ""
    late = " It had not reached the waiting run and has now been delivered." if delivered_now else ""
    return AlreadyDecided(
        f"Plan {standing.plan_id} was already decided: {standing.decision}{by} at {standing.decided_at} "
        f"({standing.execution}). That decision stands.{late} For another one, request the revert again."
    )


def _named(plan: PlanDocument | None, answered: Answered) -> tuple[list[Chosen], list[Chosen]]:
    if answered.decision == "approve":
        if plan is None:
            raise UnknownPlan("The plan is missing, so it cannot be approved.")
        return approved(plan.plan, answered.wanted)
    if answered.wanted.resources is not None or answered.wanted.removals:
        raise UsageError(
            "A rejection applies to the whole plan. To revert only some resources, approve those."
        )
    return [], []


def unchanged(before: Planned, now: Planned) -> bool:
    """Return whether a plan entry is identical to the approved one."""
    return before.plain() == now.plain()


def what_changed(before: Planned, now: Planned) -> str:
    """Describe how a plan entry differs from the approved one."""
    if not (isinstance(before, PlannedResource) and isinstance(now, PlannedResource)):
        return "its undeclared values changed"
    differs = {
        "its live values changed": before.live_digest != now.live_digest,
        "its record changed": before.physical_id != now.physical_id or _recorded(before) != _recorded(now),
    }
    found = [text for text, is_so in differs.items() if is_so]
    return " and ".join(found) or "its planned update changed"


def _recorded(planned: PlannedResource) -> list[dict[str, Any]]:
    changes: list[dict[str, Any]] = planned.plain()["changes"]
    return [{name: change[name] for name in ("path", "to") if name in change} for change in changes]


def verified(decision: Decision, now: PlanContent) -> list[VerifiedResource]:
    """Determine the drift status of each approved resource after a revert.

    Args:
        decision: The approval that was executed.
        current: A plan created after the revert. Approved changes that it still lists count as drift.
    """
    unread = {r.logical_id: r for r in now.refused if r.kind in (Refusal.NOT_COMPARED, Refusal.DELETED)}
    differs = _still(decision.resources, pushed_back(now))
    stands = _still(decision.removals, removable(now))
    found = []
    for name in decision.logical_ids:
        proof, reason = Proof.IN_SYNC, ""
        if name in differs:
            proof, reason = Proof.DRIFTED, "it differs from the baseline after the revert"
        elif name in stands:
            proof, reason = Proof.DRIFTED, "undeclared values are present after the revert"
        elif name in unread:
            proof, reason = Proof.UNKNOWN, unread[name].reason
        found.append(VerifiedResource(logical_id=name, proof=proof, reason=reason))
    return found


def _still(chosen: Iterable[Chosen], planned: Offer) -> set[str]:
    """Return the logical ids with a selected path that is still in the plan."""
    return {
        name_of(one) for one in chosen if any(covers(one, path) for path in planned.get(name_of(one), ()))
    }


def ending(
    decision: Decision, results: Sequence[ResourceResult], verification: Verification | None
) -> Ending:
    """Return REVERTED if all approved resources were reverted and verified, else PARTIALLY_REVERTED."""
    done = {result.logical_id for result in results if result.status is Status.REVERTED}
    proved = {
        one.logical_id
        for one in (verification.resources if verification else ())
        if one.proof is Proof.IN_SYNC
    }
    return Ending.REVERTED if set(decision.logical_ids) <= done & proved else Ending.PARTIALLY_REVERTED
