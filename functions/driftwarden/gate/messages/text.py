"""Plain-text email bodies of gate notifications.

Each is rendered from the JSON payload of its notification. If that was truncated, `omitted` has the number of
missing entries by list, and `hidden` the number of missing warnings.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.formatting.change_summary import format_change_summary
from driftwarden.core.formatting.names import format_count, truncate_list
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import SourceKind, StackId
from driftwarden.gate.documents import RunOutcome
from driftwarden.gate.messages.fields import build_nested_input
from driftwarden.remediation.apply.remaining import RemainingDrift
from driftwarden.reports.display import format_id

_NESTED_ADVICE: Final = (
    "These nested stacks have drift or could not be compared. Request a revert with each input:"
)
_MAX_NESTED_INPUTS: Final = 10
_MAX_CAUSES: Final = 20
"""A cause is limited to 32,768 characters (Step Functions API reference, StopExecution)."""
_UNCHANGED_LABELS: Final = {
    "preserved": "tags that AWS services wrote",
    "leftAlone": "live values that the template does not declare",
    "kept": "properties whose expected value is masked or cannot be resolved",
}
_MAX_LINES_FOR_ONE_FINDING: Final = 20
_STATUS_MESSAGES: Final = {
    "reverted": "all approved changes were reverted and verified by a rescan.",
    "appliedNotConfirmed": "all approved changes were applied, but some are not yet confirmed.",
    "partiallyReverted": "some approved changes could not be reverted or verified.",
    "rejected": "the revert was rejected. Nothing was changed.",
    "expired": "the request expired. Nothing was changed.",
    "cancelled": "the request was cancelled. Nothing was changed.",
    "stopped": "the execution was stopped. Any results so far are listed below.",
    "failed": "the revert failed.",
}


def render_approval_text(payload: dict[str, Any]) -> str:
    """Render an approval notification's JSON payload as plain text."""

    def render(*, compact: bool) -> list[str]:
        return [
            *_render_request(payload),
            *render_plan(payload, compact=compact),
            *_render_instructions(payload),
        ]

    lines = render(compact=False)
    is_single = len(payload["scope"].get("findings", ())) == 1
    if is_single and len(lines) > _MAX_LINES_FOR_ONE_FINDING:
        lines = render(compact=True)
    return "\n".join(lines)


def format_scope(scope: dict[str, Any]) -> str:
    """Format what was requested, such as `2 findings`."""
    if "findings" in scope:
        return format_count(len(scope["findings"]), "finding")

    subject = "all drift"
    if "constructPath" in scope:
        subject += f" in {escape_controls(scope['constructPath'])}"
    if scope["removals"]:
        return f"{subject}, with removals"
    return f"{subject}, without removals"


def render_plan(payload: dict[str, Any], *, compact: bool = False) -> Iterator[str]:
    """Render the result of `build_plan_entries`. `compact` joins the warnings, and each list, in one line."""
    warnings = [f"{entry['logicalId']}: WARNING: {entry['warning']}" for entry in payload["warnings"]]
    if compact and warnings:
        yield " | ".join(warnings)
    else:
        yield from warnings
    if hidden := payload["hidden"].get("warnings"):
        yield f"... and {hidden:,} more warnings. Read the full plan, and approve with its complete plan id."

    yield from ("", "WHAT WILL BE WRITTEN (live -> after the revert)")
    # Follow the payload's key order, which puts the list with the most severe finding first.
    for section in (name for name in payload if name in ("resources", "removals")):
        for entry in payload[section]:
            yield from _render_entry(entry, compact=compact)
        yield from _render_omitted(payload, section, "the plan")

    for entry in payload["refused"]:
        yield f"NOT REVERTED: {entry['logicalId']} ({entry['type']}), {entry['kind']}: {entry['reason']}"
        yield from (f"    {finding}" for finding in entry["findings"])
    yield from _render_omitted(payload, "refused", "the plan")


def render_outcome_text(payload: dict[str, Any]) -> str:
    """Render an outcome notification's JSON payload as plain text."""
    parts = (_render_status, _render_follow_ups, _render_remaining_drift, _render_results, _render_next_steps)
    return "\n".join(line for part in parts for line in part(payload))


def render_cause(outcome: RunOutcome, uri: str) -> str:
    """Summarize an outcome for the `Cause` field of a Step Functions execution.

    Args:
        outcome: The stored outcome of the run.
        uri: S3 URI of that document.
    """
    verified = outcome.verified_resources
    problems = [f"{r.logical_id}: {r.status}: {r.reason}" for r in outcome.results if r.status != "reverted"]
    problems += [f"{r.logical_id}: unverified: {r.reason}" for r in verified if r.proof != "inSync"]
    if not verified and outcome.results:
        problems.append("the revert could not be verified")
    if outcome.error:
        problems.append(outcome.error)
    problems += outcome.follow_ups

    shown = [shorten(text, 600) for text in truncate_list(problems, _MAX_CAUSES)]
    summary = "; ".join(shown) or "All approved changes were reverted and verified"
    if remaining := outcome.still_drifted:
        summary += f". {len(remaining):,} still drifted, most severe: {remaining[0].description}"
    if outcome.nested_stacks:
        summary += f". {render_nested_advice(outcome.nested_stacks, outcome.stack_id)}"
    return f"{summary}. Details: {uri}"


def render_nested_advice(names: list[str], parent: StackId) -> str:
    """Render one line with the `revert` inputs for nested stacks that need their own request."""
    inputs = [json.dumps(build_nested_input(name, parent)) for name in names]
    return " ".join([_NESTED_ADVICE, *truncate_list(inputs, _MAX_NESTED_INPUTS)])


def render_waiting_text(payload: dict[str, Any]) -> str:
    """Render a lock-wait notification's JSON payload as plain text."""
    return "\n".join(
        (
            f"The approved revert of stack {_get_stack(payload).description} is waiting: {payload['reason']}",
            "",
            "It resumes automatically if the lock is released within an hour, and fails otherwise. "
            "No action is needed.",
            f"  {payload['watch']}",
        )
    )


def render_rejected_invocation_text(payload: dict[str, Any]) -> str:
    """Render a rejected-invocation notification's JSON payload as plain text."""
    return "\n".join(
        (
            f"The approval gate function {payload['function'] or '(unnamed)'} rejected input that "
            "could not be verified against Step Functions.",
            "",
            payload["reason"],
            "",
            "NEXT STEP",
            "  - Find out in CloudTrail who invoked the function, or who wrote to the reports bucket.",
        )
    )


def _get_stack(fields: dict[str, Any]) -> StackId:
    return StackId(fields["account"], fields["region"], fields["stack"], SourceKind(fields["source"]))


def _render_request(payload: dict[str, Any]) -> Iterator[str]:
    actor = payload["requestedBy"]
    approvals = payload["decide"]["approvals"]
    place = f"{payload['region']}, account {payload['account'] or 'unknown'}"
    title = "REOPENS ACCESS. Revert" if payload.get("reopensAccess") else "Revert"
    yield f"{title} in {payload['stack']} ({payload['source']}), {place}: {format_scope(payload['scope'])}"
    if actor:
        yield f"Requested by: {actor} (self-reported)"
    else:
        yield "Requested by: not stated; see CloudTrail"
    yield f"Reason: {payload['reason'] or '(none given)'}"
    yield f"Needs {format_count(approvals, 'approval')} by {payload['expiresAt']}."


def _render_entry(entry: dict[str, Any], *, compact: bool) -> Iterator[str]:
    yield f"  {entry['logicalId']} ({entry['type']}, {entry['physicalId']})"
    for item in entry.get("changes") or entry["items"]:
        yield from _render_item(item, compact=compact)
    if "changesMore" in entry:
        yield f"    ... and {entry['changesMore']:,} more; see the plan"

    stays = {name: texts for name, texts in entry.get("stays", {}).items() if texts}
    if kept := [f"{_UNCHANGED_LABELS[name]}: {', '.join(texts)}" for name, texts in stays.items()]:
        yield f"    Not changed: {'; '.join(kept)}"


def _render_item(item: dict[str, Any], *, compact: bool) -> Iterator[str]:
    change, *elements = format_change_summary(item)
    if "how" in item:
        change += f" ({item['how']})"
    if compact:
        yield " ".join([change, *map(str.strip, elements)])
    else:
        yield change
        yield from elements

    finding = f"finding {item['id']}"
    if "severity" in item:
        finding = f"{item['severity'].upper()} {finding}"
    if "drift" in item:
        finding += f". Until then: {item['drift']}"
    yield f"      Ends {finding}"

    if "reopensAccess" in item:
        yield f"      REOPENS ACCESS: {item['reopensAccess']}"
    if "editedBy" in item:
        yield f"      According to the scanner, edited by {item['editedBy']}"
    if notes := [item[name] for name in ("details", "dependents") if name in item]:
        yield f"      {'; '.join(notes)}"


def _render_instructions(payload: dict[str, Any]) -> Iterator[str]:
    decide = payload["decide"]
    yield from ("", f"Approve: {payload['commands']['approve']}")
    yield f"Or paste one of these, with your reason, at {decide['console']}"
    yield from (f"  {name}: {json.dumps(decide[name])}" for name in ("approve", "reject"))
    yield f"Full plan: {payload['plan']['console']}"


def _render_status(payload: dict[str, Any]) -> Iterator[str]:
    count = len(payload["stillDrifted"]) + payload["omitted"].get("stillDrifted", 0)
    remaining = ""
    if count:
        remaining = f" Still drifted: {format_count(count, 'finding')}."
    yield f"Stack {_get_stack(payload).description}: {_STATUS_MESSAGES[payload['kind']]}{remaining}"
    yield ""
    if payload["error"]:
        yield from (payload["error"], "")
    yield f"Requested by: {payload['requestedBy'] or 'not stated'} ({payload['reason'] or 'no reason given'})"
    if payload["requester"]:
        yield f"          CloudTrail: {payload['requester']}"

    decision = payload["decision"]
    if decision:
        actor = decision["decidedBy"] or "an unnamed caller"
        yield f"Decision: {decision['decision']} at {decision['decidedAt']}, by {actor}"
        if payload["approver"]:
            yield f"          CloudTrail: {payload['approver']}"
        yield f"          {decision['execution']}"
        yield f"          {decision['reason'] or '(no reason given)'}"
    yield f"Ended:    {payload['endedAt']}"


def _render_follow_ups(payload: dict[str, Any]) -> Iterator[str]:
    if payload["followUps"]:
        yield from ("", "NOT IN EFFECT UNTIL YOU TAKE THESE STEPS")
    yield from (f"  - {step}" for step in payload["followUps"])
    yield from _render_omitted(payload, "followUps", "the outcome")


def _render_remaining_drift(payload: dict[str, Any]) -> Iterator[str]:
    if payload["stillDrifted"]:
        yield from ("", "STILL DRIFTED")
    for entry in payload["stillDrifted"]:
        yield f"  {RemainingDrift.model_validate(entry).description}{format_id(entry['id'])}"
    yield from _render_omitted(payload, "stillDrifted", "the outcome")
    if payload["notCompared"]:
        yield from ("", f"The rescan could not fully compare {payload['notCompared']:,} resource(s).")
    if payload["nestedStacks"]:
        yield from ("", "NESTED STACKS NOT REVERTED", f"  {_NESTED_ADVICE}")
    yield from (f"  {json.dumps(request)}" for request in payload["nestedStacks"])
    yield from _render_omitted(payload, "nestedStacks", "the outcome")


def _render_results(payload: dict[str, Any]) -> Iterator[str]:
    if payload["results"]:
        yield from ("", "WHAT HAPPENED")
    for result in payload["results"]:
        reason = ""
        if result["reason"]:
            reason = f": {result['reason']}"
        yield f"  {result['logicalId']} ({result['type']}): {result['status']}{reason}"
        for change in result["remaining"]:
            yield "    still to change:"
            yield from format_change_summary(change)
    yield from _render_omitted(payload, "results", "the outcome")

    if payload["unproved"]:
        yield from ("", "NOT VERIFIED BY THE RESCAN")
    for entry in payload["unproved"]:
        yield f"  {entry['logicalId']}: {entry['reason']}"
    yield from _render_omitted(payload, "unproved", "the outcome")


def _render_next_steps(payload: dict[str, Any]) -> Iterator[str]:
    yield ""
    if payload["kind"] in ("partiallyReverted", "failed"):
        yield "Fix the problems above, then request a new revert."
    if again := payload["again"]:
        if "command" in again:
            yield f"Request it again: {again['command']}"
        yield f"To request it again in the console, open {again['console']}"
        yield f"and start it with: {json.dumps(again['input'])}"
    yield f"Audit record: {payload['outcome']['console']}"


def _render_omitted(payload: dict[str, Any], name: str, document_name: str) -> Iterator[str]:
    if name in payload["omitted"]:
        yield f"  ... and {payload['omitted'][name]:,} more; see {document_name}."
