"""Builders of the approval gate's SNS notifications. They perform no I/O."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.core.advice import DEFAULT_DEPLOYMENT, format_cli_command
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import StackId
from driftwarden.gate.documents import (
    SCHEMA_VERSION,
    SHORT_ID_LENGTH,
    ApprovalRequest,
    Decision,
    PlanDocument,
    RunOutcome,
    RunStatus,
)
from driftwarden.gate.messages.console_links import build_execution_url, build_state_machine_url
from driftwarden.gate.messages.fields import (
    MAX_NAME_LENGTH,
    MAX_TEXT_LENGTH,
    build_decision_inputs,
    build_nested_input,
    build_plan_entries,
    build_remaining_entry,
    build_result_entry,
    build_stack_fields,
    count_omitted,
    truncate_optional,
)
from driftwarden.gate.messages.size import build_largest_fitting, fits_in_message
from driftwarden.gate.messages.text import (
    render_approval_text,
    render_outcome_text,
    render_rejected_invocation_text,
    render_waiting_text,
)
from driftwarden.gate.scope import describe_scope
from driftwarden.notifications.alert.message import Alert, format_subject
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.reports.storage.location import ReportLocation

_SUBJECTS: Final = {
    RunStatus.REVERTED: "reverted",
    RunStatus.UNCONFIRMED: "applied, not yet confirmed",
    RunStatus.PARTIALLY_REVERTED: "partially reverted",
    RunStatus.REJECTED: "rejected, nothing was changed",
    RunStatus.EXPIRED: "expired, nothing was changed",
    RunStatus.CANCELLED: "cancelled, nothing was changed",
    RunStatus.STOPPED: "the execution was stopped",
    RunStatus.FAILED: "the revert failed",
}
_LEVELS: Final = {
    RunStatus.REVERTED: "info",
    RunStatus.UNCONFIRMED: "info",
    RunStatus.REJECTED: "info",
    RunStatus.CANCELLED: "info",
    RunStatus.FAILED: "error",
}
"""Starts the subject of an outcome that lists no remaining drift. Other outcomes are warnings."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationLinks:
    """Link targets of a notification: a stored document and the `decide` and `revert` state machine ARNs."""

    document: ReportLocation
    decide: str
    revert: str = ""
    deployment: str = DEFAULT_DEPLOYMENT
    approvals: int = 1
    """Number of approvals required."""
    timeout_seconds: int = 0


class GateNotification(Alert):
    """An alert that sends its JSON only as the default SNS message, which leaves space for more detail."""

    __slots__ = ()

    def to_sns_message(self) -> str:
        """Return the `MessageStructure=json` body: text for email, the subject for SMS, otherwise JSON."""
        return json.dumps({"default": self.json, "email": self.text, "sms": self.subject}, ensure_ascii=False)


def build_approval_notification(
    approval: ApprovalRequest,
    plan: PlanDocument,
    links: NotificationLinks,
    editors: Mapping[str, str],
    *,
    is_reminder: bool = False,
) -> Alert:
    """Build the notification that requests approval of a plan. It never includes the task token.

    Args:
        approval: The pending request, with its requester, reason and deadline.
        plan: The redacted plan.
        links: Locations of the stored plan and the state machines.
        editors: Who made each edit, by finding id.
        is_reminder: Whether the `kind` is `approvalReminder` instead of `approvalRequested`.

    Returns:
        An alert that fits in an SNS message. See `count_hidden_warnings`.
    """
    count = format_count(len({name for name, _ in plan.plan.list_items()}), "resource")
    if is_reminder:
        kind = "approvalReminder"
        summary = f"{count} still to approve"
    else:
        kind = "approvalRequested"
        summary = f"{count} to approve"

    header = _build_request_header(approval, plan, links)
    if any(item.reopens_access for _, item in plan.plan.list_items()):
        summary = f"REOPENS ACCESS, {summary}"
        header["reopensAccess"] = True
    header["kind"] = kind

    lists = build_plan_entries(plan.plan, editors)
    warnings = lists.pop("warnings")

    # `omitted` counts the entries that do not fit. `hidden` counts such warnings, which an approver must
    # acknowledge by giving the complete plan id.
    def make(limit: int, warning_limit: int = len(warnings)) -> Alert:
        payload = {
            **header,
            "warnings": warnings[:warning_limit],
            **{name: entries[:limit] for name, entries in lists.items()},
            "omitted": count_omitted(limit, **{name: len(entries) for name, entries in lists.items()}),
            "hidden": count_omitted(warning_limit, warnings=len(warnings)),
        }
        return _build_stack_notification(payload, render_approval_text, plan.plan.severity or "info", summary)

    best = build_largest_fitting(make, max(map(len, lists.values())))
    # Warnings have priority. They are truncated only if they exceed the limit on their own.
    if fits_in_message(best):
        return best
    return build_largest_fitting(lambda warning_limit: make(0, warning_limit), len(warnings))


def build_outcome_notification(outcome: RunOutcome, links: NotificationLinks) -> Alert:
    """Build the notification of a run's outcome, truncated to the SNS size limit."""
    remaining = outcome.still_drifted
    verified = outcome.verified_resources
    summary = _SUBJECTS[outcome.ending]
    level = _LEVELS.get(outcome.ending, "warning")

    # A request for a whole stack has no `findings`, and covers all drift. The most severe is listed first.
    requested = (outcome.scope or {}).get("findings")
    requested_but_open = [entry for entry in remaining if requested is None or entry.id in requested]
    if requested_but_open:
        level = requested_but_open[0].severity
        summary += f", {len(remaining):,} still drifted"
        if outcome.ending is RunStatus.REVERTED:
            summary = f"{format_count(len(requested_but_open), 'finding')} left out, the rest reverted"
    elif remaining:
        # They have alerts of their own, so they do not make a successful revert urgent.
        summary += f", {format_count(len(remaining), 'other finding')} open"

    if nested := outcome.nested_stacks:
        summary += f", {len(nested):,} nested stack(s) not reverted"
    if steps := outcome.follow_ups:
        summary += f", {format_count(len(steps), 'step')} to take"
    if level == "info" and (nested or steps):
        level = "warning"

    def make(limit: int) -> Alert:
        payload = _build_outcome_payload(outcome, links, limit)
        return _build_stack_notification(payload, render_outcome_text, level, summary)

    longest = max(len(outcome.results), len(verified), len(remaining), len(nested), len(steps))
    return build_largest_fitting(make, longest)


def build_waiting_notification(
    stack: StackId, plan_id: str, number: int, execution: str, reason: str
) -> Alert:
    """Build the notification that an approved revert is waiting for the stack lock.

    Args:
        stack: The locked stack.
        plan_id: Id of the approved plan.
        number: The plan's run number.
        execution: ARN of the Step Functions execution.
        reason: Why the revert is waiting; truncated if long.
    """
    payload = {
        "schemaVersion": SCHEMA_VERSION,
        "kind": "waitingForLock",
        "planId": plan_id,
        "number": number,
        **build_stack_fields(stack),
        "reason": shorten(reason, MAX_TEXT_LENGTH),
        "execution": execution,
        "watch": build_execution_url(execution),
    }
    return _build_stack_notification(
        payload, render_waiting_text, "info", "approved, waiting for the stack lock"
    )


def build_rejected_invocation_notification(reason: str, *, function: str) -> Alert:
    """Build the notification that a gate function rejected an invocation that it could not verify."""
    payload = {
        "schemaVersion": SCHEMA_VERSION,
        "kind": "callRefused",
        "planId": None,
        "stack": "-",
        "region": "-",
        "function": shorten(function, MAX_NAME_LENGTH),
        "reason": shorten(reason, 2 * MAX_TEXT_LENGTH),
    }
    return _build_notification(
        payload, render_rejected_invocation_text, "ERROR [revert] The approval gate rejected an invocation"
    )


def count_hidden_warnings(notification: Alert) -> int:
    """Return the number of plan warnings omitted from an approval notification."""
    return int(json.loads(notification.json)["hidden"].get("warnings", 0))


def _build_stack_notification(
    payload: dict[str, Any], render_text: Callable[[dict[str, Any]], str], level: str, summary: str
) -> Alert:
    location = f"{payload['account']} {payload['region']}".lstrip()
    subject = format_subject(level, "revert", payload["stack"], summary, location)
    return _build_notification(payload, render_text, subject)


def _build_notification(
    payload: dict[str, Any], render_text: Callable[[dict[str, Any]], str], subject: str
) -> Alert:
    names = ("account", "stack", "region", "kind", "planId")
    return GateNotification(
        subject=subject,
        text=render_text(payload),
        json=dumps(payload).decode(),
        attributes={name: payload[name] for name in names if payload.get(name)},
    )


def _build_request_header(
    approval: ApprovalRequest, plan: PlanDocument, links: NotificationLinks
) -> dict[str, Any]:
    """Return the fields of a request that are the same at every size."""
    content = plan.plan
    arguments = ("revert", "approve", plan.plan_id[:SHORT_ID_LENGTH], "--reason", "reviewed")
    return {
        "schemaVersion": SCHEMA_VERSION,
        "planId": plan.plan_id,
        "number": approval.number,
        **build_stack_fields(content.stack_id),
        "requestedBy": truncate_optional(approval.requested_by),
        "reason": shorten(approval.reason, MAX_TEXT_LENGTH),
        "requestedAt": approval.requested_at,
        "expiresAt": approval.expires_at,
        "execution": approval.execution,
        "scope": describe_scope(content),
        "decide": {
            "approvals": links.approvals,
            "stateMachine": links.decide,
            "console": build_state_machine_url(links.decide),
            **build_decision_inputs(plan.plan_id),
        },
        "commands": {"approve": format_cli_command(links.deployment, *arguments)},
        "plan": {"uri": links.document.uri, "console": links.document.console_url},
        "watch": build_execution_url(approval.execution),
    }


def _build_retry_instructions(outcome: RunOutcome, links: NotificationLinks) -> dict[str, Any] | None:
    """Return the link and input that request the rest of the scope, or None if a retry does not apply."""
    has_failed = any(not result.status.is_applied for result in outcome.results)
    is_unfinished = has_failed or outcome.ending in (RunStatus.PARTIALLY_REVERTED, RunStatus.EXPIRED)
    if not links.revert or not is_unfinished:
        return None

    scope = outcome.scope or {}
    # A request for a stack is repeated whole, with the untruncated name. One for findings is narrowed to
    # those that the rescan still found.
    if "findings" not in scope:
        scope = {**build_stack_fields(outcome.stack_id), "stack": outcome.stack, **scope}
    elif outcome.verification:
        scope = {"findings": [e.id for e in outcome.verification.still_drifted if e.id in scope["findings"]]}
    if scope.get("findings") == []:
        return None

    execution_input = {**scope, "reason": outcome.reason or "retry"}
    again = {"console": build_state_machine_url(links.revert), "input": execution_input}
    if ids := scope.get("findings"):
        again["command"] = format_cli_command(
            links.deployment, "revert", "request", *ids, "--reason", "retry"
        )
    return again


def _build_outcome_payload(outcome: RunOutcome, links: NotificationLinks, limit: int) -> dict[str, Any]:
    # Problems come first, because the list may be truncated.
    results = sorted(
        outcome.results, key=lambda entry: (entry.status == "reverted", not entry.reason, entry.logical_id)
    )
    verified = outcome.verified_resources
    remaining = outcome.still_drifted
    nested = outcome.nested_stacks
    pending = {result.logical_id for result in results if result.status is RevertStatus.UNCONFIRMED}
    unverified = [entry for entry in verified if entry.proof != "inSync" and entry.logical_id not in pending]
    return {
        "schemaVersion": SCHEMA_VERSION,
        "kind": outcome.ending.value,
        "planId": outcome.plan_id,
        "number": outcome.number,
        **build_stack_fields(outcome.stack_id),
        "requestedBy": truncate_optional(outcome.requested_by),
        "reason": shorten(outcome.reason, MAX_TEXT_LENGTH),
        "requester": truncate_optional(outcome.requester),
        "approver": truncate_optional(outcome.approver),
        "endedAt": outcome.ended_at,
        "execution": outcome.execution,
        "decision": _build_decision_fields(outcome.decision),
        "results": [build_result_entry(result) for result in results[:limit]],
        "unproved": [
            {
                "logicalId": shorten(entry.logical_id, MAX_NAME_LENGTH),
                "reason": shorten(entry.reason, MAX_TEXT_LENGTH),
            }
            for entry in unverified[:limit]
        ],
        "stillDrifted": [build_remaining_entry(entry) for entry in remaining[:limit]],
        "nestedStacks": [build_nested_input(name, outcome.stack_id) for name in nested[:limit]],
        "followUps": [shorten(step, 2 * MAX_TEXT_LENGTH) for step in outcome.follow_ups[:limit]],
        "notCompared": len(outcome.not_compared),
        "omitted": count_omitted(
            limit,
            results=len(results),
            unproved=len(unverified),
            stillDrifted=len(remaining),
            nestedStacks=len(nested),
            followUps=len(outcome.follow_ups),
        ),
        "error": truncate_optional(outcome.error, 2 * MAX_TEXT_LENGTH),
        "outcome": {"uri": links.document.uri, "console": links.document.console_url},
        "watch": build_execution_url(outcome.execution),
        "again": _build_retry_instructions(outcome, links),
    }


def _build_decision_fields(decision: Decision | None) -> dict[str, Any] | None:
    if decision is None:
        return None
    return {
        "decision": decision.decision,
        "decidedBy": truncate_optional(decision.decided_by),
        "decidedAt": decision.decided_at,
        "reason": shorten(decision.reason, MAX_TEXT_LENGTH),
        "execution": decision.execution,
        "resources": len(decision.resources),
        "removals": len(decision.removals),
    }
