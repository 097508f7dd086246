"""Builders of the approval gate's SNS notifications. They perform no I/O."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Iterable
from typing import Any, Final

from driftwarden.alert.message import MAX_SUBJECT, Alert
from driftwarden.frozen import dataclass
from driftwarden.gate.chosen import pushed_back, removable
from driftwarden.gate.console import execution_page, start_page
from driftwarden.gate.documents import (
    SCHEMA_VERSION,
    Approval,
    Ending,
    PlanDocument,
    RunOutcome,
)
from driftwarden.gate.notice_parts import (
    NAME,
    PROSE,
    counted,
    maybe,
    omitted,
    refused_entry,
    removal_entry,
    resource_entry,
    result_entry,
)
from driftwarden.gate.notice_text import approval_text, outcome_text, refused_call_text, waiting_text
from driftwarden.model import StackRef
from driftwarden.remedy.steps import PlanContent, Status
from driftwarden.reports_bucket.location import ReportLocation
from driftwarden.wording.excerpt import shorten
from driftwarden.wording.plain_json import dumps

MAX_BYTES: Final = 250_000
"""The SNS limit is 262,144 bytes, including message attributes."""
WAITING: Final = "waitingForLock"
"""The `kind` of a lock-wait notification. Outcome notifications use the run status as their `kind`."""
_FIRST: Final = 16
"""List length to try first. Rendering a very large plan in full takes seconds."""
_SUBJECTS: Final = {
    Ending.REVERTED: "reverted",
    Ending.PARTIALLY_REVERTED: "partially reverted",
    Ending.REJECTED: "rejected, nothing was changed",
    Ending.EXPIRED: "expired, nothing was changed",
    Ending.CANCELLED: "cancelled, nothing was changed",
    Ending.STOPPED: "the run was stopped",
    Ending.FAILED: "the revert failed",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Where:
    """Link targets of a notification: a stored document and the `decide` and `revert` state machine ARNs."""

    document: ReportLocation
    decide: str
    revert: str = ""
    approvals: int = 1
    """Number of approvals required."""


class Notice(Alert):
    """An alert that sends its JSON only as the default SNS message, which leaves space for more detail."""

    __slots__ = ()

    def message(self) -> str:
        """Return the `MessageStructure=json` body: text for email, the subject for SMS, otherwise JSON."""
        return json.dumps({"default": self.json, "email": self.text, "sms": self.subject}, ensure_ascii=False)


def approval_notice(approval: Approval, plan: PlanDocument, where: Where) -> Alert:
    """Build the notification that requests approval of a plan. It never includes the task token."""
    return _asking(approval, plan, where, "approvalWanted", "to approve")


def reminder_notice(approval: Approval, plan: PlanDocument, where: Where) -> Alert:
    """Build the reminder that is sent before an approval request expires."""
    return _asking(approval, plan, where, "approvalReminder", "still to approve")


def outcome_notice(outcome: RunOutcome, where: Where) -> Alert:
    """Build the notification of a run's outcome, truncated to the SNS size limit."""
    return _fullest(
        lambda limit: _made(_ended(outcome, where, limit), outcome_text, _SUBJECTS[outcome.ending]),
        max(len(outcome.results), len(outcome.verification.resources) if outcome.verification else 0),
    )


def waiting_notice(ref: StackRef, plan_id: str, number: int, execution: str, why: str) -> Alert:
    """Build the notification that an approved revert is waiting for the stack lock."""
    told = {
        "schemaVersion": SCHEMA_VERSION,
        "kind": WAITING,
        "planId": plan_id,
        "number": number,
        "stack": shorten(ref.name, NAME),
        "region": shorten(ref.region, NAME),
        "reason": shorten(why, PROSE),
        "execution": execution,
        "watch": execution_page(execution),
    }
    return _made(told, waiting_text, "approved, waiting for the stack lock")


def refused_call(why: str, *, function: str) -> Alert:
    """Build the notification that a gate function rejected an invocation that it could not verify."""
    told = {
        "schemaVersion": SCHEMA_VERSION,
        "kind": "callRefused",
        "planId": None,
        "stack": "-",
        "region": "-",
        "function": shorten(function, NAME),
        "reason": shorten(why, 2 * PROSE),
    }
    return _notice(told, refused_call_text, "[revert] The approval gate rejected an invocation")


def hidden_warnings(notice: Alert) -> int:
    """Return the number of plan warnings omitted from an approval notification."""
    return int(json.loads(notice.json)["hidden"].get("warnings", 0))


def _asking(approval: Approval, plan: PlanDocument, where: Where, kind: str, wanted: str) -> Alert:
    facts = f"{counted(_concerned(plan.plan), 'resource')} {wanted}"
    warnings = _warnings(plan.plan)

    def make(limit: int, warned: int = len(warnings)) -> Alert:
        told = _question(approval, plan, where, limit=limit, warnings=warnings, warned=warned)
        return _made({**told, "kind": kind}, approval_text, facts)

    most = max(len(plan.plan.resources), len(plan.plan.refused), len(plan.plan.removals))
    found = _fullest(make, most)
    # Warnings have priority. They are truncated only if they exceed the limit on their own.
    return found if _fits(found) else _fullest(lambda warned: make(0, warned), len(warnings))


def _fullest(make: Callable[[int], Alert], most: int) -> Alert:
    """Search for the largest notification that fits in SNS. Return the smallest if none fits."""
    low, high, found = 0, min(most, _FIRST), make(0)
    while _fits(made := make(high)):
        low, found = high, made
        if high == most:
            return found
        high = min(most, 2 * high)
    while low + 1 < high:
        middle = (low + high) // 2
        if _fits(made := make(middle)):
            low, found = middle, made
        else:
            high = middle
    return found


def _fits(made: Alert) -> bool:
    return len(made.message().encode()) <= MAX_BYTES


def _made(told: dict[str, Any], text: Callable[[dict[str, Any]], str], facts: str) -> Alert:
    tail = f" {told['region']}: {facts}"
    room = MAX_SUBJECT - len("[revert] ") - len(tail)
    stack = told["stack"] if len(told["stack"]) <= room else f"{told['stack'][: max(room - 3, 0)]}..."
    return _notice(told, text, f"[revert] {stack}{tail}")


def _notice(told: dict[str, Any], text: Callable[[dict[str, Any]], str], subject: str) -> Alert:
    attributes = {"stack": told["stack"], "region": told["region"], "kind": told["kind"]}
    return Notice(
        subject=subject[:MAX_SUBJECT].encode("ascii", "replace").decode(),
        text=text(told),
        json=dumps(told).decode(),
        attributes=attributes | ({"planId": told["planId"]} if told["planId"] else {}),
    )


def _question(
    approval: Approval,
    plan: PlanDocument,
    where: Where,
    *,
    limit: int,
    warnings: list[dict[str, str]],
    warned: int,
) -> dict[str, Any]:
    content = plan.plan
    ordered = sorted(content.resources, key=lambda one: not one.warnings)
    return {
        "schemaVersion": SCHEMA_VERSION,
        "planId": plan.plan_id,
        "number": approval.number,
        "stack": shorten(content.stack, NAME),
        "region": shorten(content.region, NAME),
        "account": content.account,
        "requestedBy": maybe(approval.requested_by),
        "reason": shorten(approval.reason, PROSE),
        "requestedAt": approval.requested_at,
        "expiresAt": approval.expires_at,
        "execution": approval.execution,
        "warnings": warnings[:warned],
        "resources": [resource_entry(resource) for resource in ordered[:limit]],
        "removals": [removal_entry(removal) for removal in content.removals[:limit]],
        "refused": [refused_entry(resource) for resource in content.refused[:limit]],
        "omitted": omitted(
            limit,
            resources=len(content.resources),
            removals=len(content.removals),
            refused=len(content.refused),
        ),
        "hidden": {
            **_kinds("resources", (one.type for one in ordered[limit:])),
            **_kinds("removals", (one.type for one in content.removals[limit:])),
            **_kinds("refused", (one.kind.value for one in content.refused[limit:])),
            **({"warnings": len(warnings) - warned} if len(warnings) > warned else {}),
        },
        "decide": {
            "approvals": where.approvals,
            "stateMachine": where.decide,
            "console": start_page(where.decide),
            **_answers(plan),
        },
        "plan": {"uri": where.document.uri, "console": where.document.console_url},
        "watch": execution_page(approval.execution),
    }


def _concerned(content: PlanContent) -> int:
    return len(pushed_back(content).keys() | removable(content).keys())


def _warnings(content: PlanContent) -> list[dict[str, str]]:
    pushed = [(one.logical_id, text) for one in content.resources for text in one.warnings]
    removed = [
        (one.logical_id, f"if {item.path} is removed: {text}")
        for one in content.removals
        for item in one.items
        for text in item.warnings
    ]
    return [
        {"logicalId": shorten(name, NAME), "warning": shorten(text, PROSE)} for name, text in pushed + removed
    ]


def _answers(plan: PlanDocument) -> dict[str, Any]:
    """Build `decide` inputs for approvers to paste. Only `approveRemovals` removes undeclared values."""
    content, going = plan.plan, sorted(removable(plan.plan))
    answer: dict[str, Any] = {"planId": plan.plan_id, "decision": "approve", "reason": "..."}
    some = [one.logical_id for one in content.resources[:1]]
    pushing = {"approve": answer, "approveSome": {**answer, "resources": some}} if some else {}
    removing = {"approveRemovals": {**answer, "resources": some, "removals": going[:1]}} if going else {}
    return {**pushing, **removing, "reject": {**answer, "decision": "reject"}}


def _kinds(name: str, kinds: Iterable[str]) -> dict[str, dict[str, int]]:
    found = Counter(kinds)
    return {name: {shorten(kind, NAME): number for kind, number in found.most_common()}} if found else {}


def _again(outcome: RunOutcome, where: Where) -> dict[str, Any] | None:
    """Return the link and input for a new request, or None if a retry does not apply."""
    moved = any(result.status is Status.CHANGED for result in outcome.results)
    if not where.revert or not (moved or outcome.ending in (Ending.PARTIALLY_REVERTED, Ending.EXPIRED)):
        return None
    given = {"stack": outcome.stack, "region": outcome.region, "reason": outcome.reason or "..."}
    return {"console": start_page(where.revert), "input": given}


def _ended(outcome: RunOutcome, where: Where, limit: int) -> dict[str, Any]:
    decision, verification = outcome.decision, outcome.verification
    results = sorted(outcome.results, key=lambda one: (one.status == "reverted", one.logical_id))
    looked = verification.resources if verification else []
    unproved = [one for one in looked if one.proof != "inSync"]
    return {
        "schemaVersion": SCHEMA_VERSION,
        "kind": outcome.ending.value,
        "planId": outcome.plan_id,
        "number": outcome.number,
        "stack": shorten(outcome.stack, NAME),
        "region": shorten(outcome.region, NAME),
        "requestedBy": maybe(outcome.requested_by),
        "reason": shorten(outcome.reason, PROSE),
        "requester": maybe(outcome.requester),
        "approver": maybe(outcome.approver),
        "endedAt": outcome.ended_at,
        "execution": outcome.execution,
        "decision": None
        if decision is None
        else {
            "decision": decision.decision,
            "decidedBy": maybe(decision.decided_by),
            "decidedAt": decision.decided_at,
            "reason": shorten(decision.reason, PROSE),
            "execution": decision.execution,
            "resources": len(decision.resources),
            "removals": len(decision.removals),
        },
        "results": [result_entry(result) for result in results[:limit]],
        "unproved": [
            {"logicalId": shorten(one.logical_id, NAME), "reason": shorten(one.reason, PROSE)}
            for one in unproved[:limit]
        ],
        "omitted": omitted(limit, results=len(results), unproved=len(unproved)),
        "error": None if outcome.error is None else shorten(outcome.error, 2 * PROSE),
        "outcome": {"uri": where.document.uri, "console": where.document.console_url},
        "watch": execution_page(outcome.execution),
        "again": _again(outcome, where),
    }
