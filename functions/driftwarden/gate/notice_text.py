"""Plain-text email bodies of gate notifications."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.wording.excerpt import shorten
from driftwarden.wording.message_change import change_text

_CAUSES: Final = 20
"""A cause is limited to 32,768 characters (Step Functions API reference, StopExecution)."""
_STAYS: Final = {
    "preserved": "tags that AWS services wrote",
    "leftAlone": "live values that are not in the baseline",
    "kept": "properties whose recorded value is masked or cannot be resolved",
}
_ANSWERS: Final = {
    "approve": "approve all changes",
    "approveSome": "approve some resources",
    "approveRemovals": "also remove undeclared values",
    "reject": "reject it",
}
_ENDINGS: Final = {
    "reverted": "all approved changes were reverted and verified by a rescan.",
    "partiallyReverted": "some approved changes could not be reverted or verified.",
    "rejected": "the revert was rejected. Nothing was changed.",
    "expired": "the request expired without a decision. Nothing was changed.",
    "cancelled": "the request was cancelled. Nothing was changed.",
    "stopped": "the run was stopped. Any results so far are listed below.",
    "failed": "the revert failed.",
}


def approval_text(told: dict[str, Any]) -> str:
    """Render an approval notification's JSON payload as plain text."""
    parts = (_request, _warnings, _changes, _came_up, _stays, _refused, _how)
    return "\n".join(line for part in parts for line in part(told))


def outcome_text(told: dict[str, Any]) -> str:
    """Render an outcome notification's JSON payload as plain text."""
    parts = (_ending, _results, _next)
    return "\n".join(line for part in parts for line in part(told))


def cause_text(outcome: dict[str, Any], uri: str) -> str:
    """Summarize an outcome for the `Cause` field of a Step Functions execution.

    Args:
        outcome: A RunOutcome in its stored JSON form.
        uri: S3 URI of that document.
    """
    proofs = (outcome["verification"] or {"resources": []})["resources"]
    said = [
        f"{one['logicalId']}: {one['status']}: {one['reason']}"
        for one in outcome["results"]
        if one["status"] != "reverted"
    ]
    said += [f"{one['logicalId']}: unverified: {one['reason']}" for one in proofs if one["proof"] != "inSync"]
    if not proofs and outcome["results"]:
        said.append("the revert could not be verified")
    if outcome["error"]:
        said.append(outcome["error"])
    shown = [shorten(text, 600) for text in said[:_CAUSES]]
    more = [f"and {len(said) - _CAUSES:,} more"] if len(said) > _CAUSES else []
    return (
        f"{'; '.join([*shown, *more]) or 'All approved changes were reverted and verified'}. Details: {uri}"
    )


def waiting_text(told: dict[str, Any]) -> str:
    """Render a lock-wait notification's JSON payload as plain text."""
    return "\n".join(
        (
            f"The approved revert of stack {told['stack']} in {told['region']} is waiting: {told['reason']}",
            "",
            "It resumes automatically if the lock is released within an hour, and fails otherwise. "
            "No action is needed.",
            f"  {told['watch']}",
        )
    )


def refused_call_text(told: dict[str, Any]) -> str:
    """Render a rejected-invocation notification's JSON payload as plain text."""
    return "\n".join(
        (
            f"The approval gate function {told['function'] or '(unnamed)'} rejected input that could not be "
            "verified against Step Functions.",
            "",
            told["reason"],
            "",
            "NEXT STEP",
            "  - Find out in CloudTrail who invoked the function, or who wrote to the reports bucket.",
        )
    )


def _request(told: dict[str, Any]) -> Iterator[str]:
    yield f"A revert to the recorded values was requested for stack {told['stack']} in {told['region']} " + (
        f"(account {told['account'] or 'unknown'}). Nothing happens unless you approve it."
    )
    yield ""
    by = told["requestedBy"]
    yield f"Requested by: {f'{by} (self-reported)' if by else 'not stated'}; verify in CloudTrail"
    yield f"Reason: {told['reason'] or '(none given)'}"
    yield f"Decide by {told['expiresAt']}. After that the request expires and nothing is changed."


def _warnings(told: dict[str, Any]) -> Iterator[str]:
    hidden = told["hidden"].get("warnings", 0)
    if told["warnings"] or hidden:
        yield from ("", "READ THIS FIRST")
    yield from (f"  {one['logicalId']}: WARNING: {one['warning']}" for one in told["warnings"])
    if hidden:
        yield f"  ... and {hidden:,} more warnings. Read them in the plan. To approve the whole plan,"
        yield '  acknowledge them by adding "digest" with the plan id to the input.'


def _changes(told: dict[str, Any]) -> Iterator[str]:
    if not told["resources"] and "resources" not in told["omitted"]:
        return
    yield from ("", "WHAT WILL CHANGE (live -> recorded)")
    for resource in told["resources"]:
        yield f"  {resource['logicalId']} ({resource['type']}, {resource['physicalId']})"
        for change in resource["changes"]:
            yield from change_text(change)
        if "changesMore" in resource:
            yield f"    ... and {resource['changesMore']:,} more changes; see the plan"
        yield from (f"    WARNING: {warning}" for warning in resource["warnings"])
    yield from _hidden(told, "resources")


def _came_up(told: dict[str, Any]) -> Iterator[str]:
    if not told["removals"] and "removals" not in told["omitted"]:
        return
    yield from ("", "UNDECLARED VALUES (kept unless your decision lists them in removals)")
    for removal in told["removals"]:
        yield f"  {removal['logicalId']} ({removal['type']}, {removal['physicalId']})"
        for item in removal["items"]:
            yield from change_text(item)
            way = f"cannot be removed: {item['cannot']}" if item["cannot"] else f"removable by {item['how']}"
            yield f"      {way}"
        if "changesMore" in removal:
            yield f"    ... and {removal['changesMore']:,} more; see the plan"
    yield from _hidden(told, "removals")


def _stays(told: dict[str, Any]) -> Iterator[str]:
    lines = [
        f"  {resource['logicalId']}: {meaning}: {', '.join(resource['stays'][name])}"
        for resource in told["resources"]
        for name, meaning in _STAYS.items()
        if resource["stays"][name]
    ]
    if lines:
        yield from ("", "WHAT WILL NOT CHANGE", *lines)


def _refused(told: dict[str, Any]) -> Iterator[str]:
    if not told["refused"] and "refused" not in told["omitted"]:
        return
    yield from ("", "WHAT CANNOT BE REVERTED")
    for resource in told["refused"]:
        yield f"  {resource['logicalId']} ({resource['type']}), {resource['kind']}: {resource['reason']}"
    yield from _hidden(told, "refused")


def _how(told: dict[str, Any]) -> Iterator[str]:
    decide = told["decide"]
    yield from ("", "HOW TO DECIDE")
    if decide["approvals"] > 1:
        yield f"  {decide['approvals']} different approvers must approve the same changes."
    yield "  1. Open the decide state machine and choose Start execution:"
    yield f"     {decide['console']}"
    yield "  2. Paste one of these as the input, with your own reason:"
    yield from (
        f"     {f'{what}:':<36}{json.dumps(decide[name])}"
        for name, what in _ANSWERS.items()
        if name in decide
    )
    if "approveSome" in decide or "approveRemovals" in decide:
        yield '     To select individual changes, replace a name with {"logicalId": NAME, "paths": [PATH]}.'
    yield "  The execution succeeds if your decision is accepted; otherwise it fails with the reason."
    yield f"  Or: driftwarden revert approve {told['planId']} --reason TEXT"
    yield from ("", "FULL PLAN", f"  {told['plan']['uri']}", f"  {told['plan']['console']}")
    yield from ("", "THE REQUEST", f"  {told['watch']}")


def _ending(told: dict[str, Any]) -> Iterator[str]:
    yield f"Stack {told['stack']} in {told['region']}: {_ENDINGS[told['kind']]}"
    yield ""
    if told["error"]:
        yield from (told["error"], "")
    yield f"Requested by: {told['requestedBy'] or 'not stated'} ({told['reason'] or 'no reason given'})"
    if told["requester"]:
        yield f"          CloudTrail: {told['requester']}"
    decision = told["decision"]
    if decision:
        by = decision["decidedBy"] or "an unnamed caller"
        yield f"Decision: {decision['decision']} at {decision['decidedAt']}, by {by}"
        if told["approver"]:
            yield f"          CloudTrail: {told['approver']}"
        yield f"          {decision['execution']}"
        yield f"          {decision['reason'] or '(no reason given)'}"
    yield f"Ended:    {told['endedAt']}"


def _results(told: dict[str, Any]) -> Iterator[str]:
    if told["results"]:
        yield from ("", "WHAT HAPPENED")
    for result in told["results"]:
        reason = f": {result['reason']}" if result["reason"] else ""
        yield f"  {result['logicalId']} ({result['type']}): {result['status']}{reason}"
        for change in result["remaining"]:
            yield "    still to change:"
            yield from change_text(change)
    yield from _omitted(told, "results", "the outcome")
    if told["unproved"]:
        yield from ("", "NOT VERIFIED BY THE RESCAN")
    for one in told["unproved"]:
        yield f"  {one['logicalId']}: {one['reason']}"
    yield from _omitted(told, "unproved", "the outcome")


def _next(told: dict[str, Any]) -> Iterator[str]:
    if told["kind"] in ("partiallyReverted", "failed"):
        yield from (
            "",
            "NEXT STEP",
            "  - Fix the problems above, then request a new revert to create a new plan.",
        )
    if told["kind"] == "expired":
        yield from ("", "NEXT STEP", "  - Request the revert again if it is still wanted.")
    if told["again"]:
        yield f"    Open {told['again']['console']}"
        yield f"    and start it with: {json.dumps(told['again']['input'])}"
    yield from (
        "",
        "AUDIT RECORD",
        f"  {told['outcome']['uri']}",
        f"  {told['outcome']['console']}",
        f"  {told['watch']}",
    )


def _hidden(told: dict[str, Any], name: str) -> Iterator[str]:
    kinds = told["hidden"].get(name)
    if kinds:
        named = ", ".join(f"{number:,} {kind}" for kind, number in kinds.items())
        yield f"  ... and {told['omitted'][name]:,} more ({named}); see the plan."


def _omitted(told: dict[str, Any], name: str, where: str) -> Iterator[str]:
    if name in told["omitted"]:
        yield f"  ... and {told['omitted'][name]:,} more; see {where}."
