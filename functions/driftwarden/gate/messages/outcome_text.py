"""How a revert ended, as plain text for an email or for the Step Functions console."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.formatting.change_summary import format_change_summary
from driftwarden.core.formatting.names import format_count, truncate_list
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import StackId
from driftwarden.gate.documents import RunOutcome
from driftwarden.gate.messages.fields import build_nested_input
from driftwarden.gate.messages.text import parse_stack_fields, render_omitted
from driftwarden.remediation.apply.remaining import RemainingDrift
from driftwarden.reports.display import format_id

_NESTED_ADVICE: Final = (
    "These nested stacks have drift or could not be compared. Request a revert with each input:"
)
_MAX_NESTED_INPUTS: Final = 10
_MAX_CAUSES: Final = 20
"""A cause is limited to 32,768 characters (Step Functions API reference, StopExecution)."""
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


def _render_status(payload: dict[str, Any]) -> Iterator[str]:
    count = len(payload["stillDrifted"]) + payload["omitted"].get("stillDrifted", 0)
    remaining = ""
    if count:
        remaining = f" Still drifted: {format_count(count, 'finding')}."
    yield f"Stack {parse_stack_fields(payload).description}: {_STATUS_MESSAGES[payload['kind']]}{remaining}"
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
    yield from render_omitted(payload, "followUps", "the outcome")


def _render_remaining_drift(payload: dict[str, Any]) -> Iterator[str]:
    if payload["stillDrifted"]:
        yield from ("", "STILL DRIFTED")
    for entry in payload["stillDrifted"]:
        yield f"  {RemainingDrift.model_validate(entry).description}{format_id(entry['id'])}"
    yield from render_omitted(payload, "stillDrifted", "the outcome")
    if payload["notCompared"]:
        yield from ("", f"The rescan could not fully compare {payload['notCompared']:,} resource(s).")
    if payload["nestedStacks"]:
        yield from ("", "NESTED STACKS NOT REVERTED", f"  {_NESTED_ADVICE}")
    yield from (f"  {json.dumps(request)}" for request in payload["nestedStacks"])
    yield from render_omitted(payload, "nestedStacks", "the outcome")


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
    yield from render_omitted(payload, "results", "the outcome")

    if payload["unproved"]:
        yield from ("", "NOT VERIFIED BY THE RESCAN")
    for entry in payload["unproved"]:
        yield f"  {entry['logicalId']}: {entry['reason']}"
    yield from render_omitted(payload, "unproved", "the outcome")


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
