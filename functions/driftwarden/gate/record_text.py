"""Text and JSON output of plans and requests."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from typing import Any

from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.truncate import format_excerpt
from driftwarden.core.model import ABSENT
from driftwarden.gate.client import PlanRecord, RequestSummary
from driftwarden.gate.documents import SHORT_ID_LENGTH, Decision, RunOutcome
from driftwarden.gate.messages.approval_text import format_scope, render_plan
from driftwarden.gate.messages.fields import build_plan_entries
from driftwarden.gate.messages.outcome_text import render_nested_advice
from driftwarden.gate.scope import describe_scope
from driftwarden.remediation.model.items import PlannedChange
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.reports.display import format_id


def serialize_plan_record(record: PlanRecord) -> dict[str, Any]:
    """Return the record as a JSON object with `plan` and what is known about its latest run."""
    run = None
    if record.number:
        run = {"number": record.number, "execution": record.execution, "status": record.status}
        if record.failure:
            run["failure"] = record.failure
    return {
        "plan": record.plan.to_dict(),
        "request": _serialize_optional(record.request),
        "run": run,
        "decision": _serialize_optional(record.decision),
        "outcome": _serialize_optional(record.outcome),
    }


def _serialize_optional(model: RequestSummary | Decision | RunOutcome | None) -> dict[str, Any] | None:
    if model is None:
        return None
    return model.to_dict()


def render_plan_record(record: PlanRecord) -> Iterator[str]:
    """Yield a revert plan's audit record as terminal lines, with control characters escaped."""
    content = record.plan.plan
    yield f"Plan {record.plan.plan_id}"
    stack = escape_controls(content.stack)
    yield f"  for {stack} in {content.region}, account {content.account} ({content.source}),"
    origin = escape_controls(content.state.key) or "the deployed template"
    yield f"  created {record.plan.planned_at} from {origin} ({content.state.etag})"
    yield f"Scope: {format_scope(describe_scope(content))}"

    if request := record.request:
        actor = escape_controls(request.requested_by or "not stated")
        yield f"Requested by: {actor} (self-reported), {request.requested_at}"
        yield f"Reason: {escape_controls(request.reason)}"
        yield f"Deadline: {request.expires_at or 'unknown'}"
        if request.status == "expired" and not record.outcome:
            yield "Expired: all of its findings have ended. An approval changes nothing."

    # A terminal has no size limit, so no entry is omitted and no warning hidden.
    yield from render_plan(
        {**build_plan_entries(content, record.editors, sys.maxsize), "hidden": {}, "omitted": {}}
    )
    yield from ("", *_render_run(record))


def render_requests(requests: Sequence[RequestSummary]) -> Iterator[str]:
    """Yield two terminal lines for each request."""
    for request in requests:
        deadline = ""
        if request.status == "open" and request.expires_at:
            deadline = f" until {request.expires_at}"
        scope = ""
        if request.scope:
            scope = f": {format_scope(request.scope)}"

        location = f"{request.account} {request.region}".lstrip()
        stack = escape_controls(f"{request.stack} ({location})")
        yield f"{request.plan_id[:SHORT_ID_LENGTH]}  {request.status}{deadline}  {stack}{scope}"
        yield escape_controls(
            f"    {request.requested_at} by {request.requested_by or 'not stated'}: {request.reason}"
        )
    if not requests:
        yield "No revert was requested in the last 90 days."


def _render_run(record: PlanRecord) -> Iterator[str]:
    if not record.number:
        yield "Approval was not requested for this plan."
        return
    yield f"Run {record.number}: {_describe_status(record)} ({record.execution})"
    failure = record.failure
    if record.outcome and record.outcome.error:
        failure = record.outcome.error
    if failure:
        yield f"  Cause: {escape_controls(failure)}"

    if record.decision:
        actor = escape_controls(record.decision.decided_by or "not stated")
        yield f"Decision: {record.decision.decision} at {record.decision.decided_at} by {actor}"
        yield f"  {escape_controls(record.decision.reason)}"
    if record.outcome:
        yield from _render_outcome(record.outcome)


def _describe_status(record: PlanRecord) -> str:
    """Say what a run is doing. Step Functions calls it RUNNING both before and after the decision."""
    if record.status != "RUNNING":
        return record.status
    if record.outcome or (record.decision and record.decision.decision != "approve"):
        return "ending"
    if record.decision:
        return "approved, and in progress"
    return "waiting for approval"


def _render_outcome(outcome: RunOutcome) -> Iterator[str]:
    yield f"Ended: {outcome.ending.value} at {outcome.ended_at}"
    verification = outcome.verification
    unverified = {entry.logical_id: entry.reason for entry in outcome.verified_resources}
    for result in outcome.results:
        reason = ""
        if result.reason:
            reason = f": {escape_controls(result.reason)}"
        yield f"  {escape_controls(result.logical_id)}: {result.status.value}{reason}"
        yield from (f"    still to change: {_format_change(change)}" for change in result.remaining)
        problem = unverified.get(result.logical_id, "the rescan did not finish")
        if result.status is RevertStatus.REVERTED and problem:
            yield f"    not verified: {escape_controls(problem)}"

    if outcome.follow_ups:
        yield "Not in effect until you take these steps:"
        yield from (f"  - {escape_controls(step)}" for step in outcome.follow_ups)
    if outcome.still_drifted:
        yield "Still drifted:"
        yield from (f"  {entry.description}{format_id(entry.id)}" for entry in outcome.still_drifted)
    if verification and verification.nested_stacks:
        yield render_nested_advice(verification.nested_stacks, verification.stack_id)


def _format_change(change: PlannedChange) -> str:
    return f"{escape_controls(change.path)}: {_format_value(change.live)} -> {_format_value(change.target)}"


def _format_value(value: Any) -> str:
    if value is ABSENT:
        return "(nothing)"
    return format_excerpt(value)
