"""The plain-text email that requests an approval, rendered from the JSON payload of its notification."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.formatting.change_summary import format_change_summary
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.gate.messages.text import render_omitted

_UNCHANGED_LABELS: Final = {
    "preserved": "tags that AWS services wrote",
    "leftAlone": "live values that the template does not declare",
    "kept": "properties whose expected value is masked or cannot be resolved",
}
_MAX_LINES_FOR_ONE_FINDING: Final = 20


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
        yield from render_omitted(payload, section, "the plan")

    for entry in payload["refused"]:
        yield f"NOT REVERTED: {entry['logicalId']} ({entry['type']}), {entry['kind']}: {entry['reason']}"
        yield from (f"    {finding}" for finding in entry["findings"])
    yield from render_omitted(payload, "refused", "the plan")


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
        yield f"      According to the last scan, edited by {item['editedBy']}"
    if notes := [item[name] for name in ("details", "dependents") if name in item]:
        yield f"      {'; '.join(notes)}"


def _render_instructions(payload: dict[str, Any]) -> Iterator[str]:
    decide = payload["decide"]
    yield from ("", f"Approve: {payload['commands']['approve']}")
    yield f"Or paste one of these, with your reason, at {decide['console']}"
    yield from (f"  {name}: {json.dumps(decide[name])}" for name in ("approve", "reject"))
    yield f"Full plan: {payload['plan']['console']}"
