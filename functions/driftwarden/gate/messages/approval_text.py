"""The plain-text email that requests an approval, rendered from the JSON payload of its notification."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.timestamps import format_time
from driftwarden.core.grouping import group_by
from driftwarden.gate.messages.fields import MARK_KEYS
from driftwarden.gate.messages.text import format_action, parse_resource_fields, render_omitted, render_write
from driftwarden.remediation.model.items import RefusalStep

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
            *_render_instructions(payload, compact=compact),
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

    subject = "the whole stack"
    if "constructPath" in scope:
        subject = f"the construct {escape_controls(scope['constructPath'])}"
    if scope["removals"]:
        return f"{subject}, including undeclared values"
    return subject


def group_writes(payload: dict[str, Any]) -> dict[str, list[dict[str, Any]]]:
    """Return the changes and removals of a payload, by finding id."""
    changes = [item for entry in payload["resources"] for item in entry["changes"]]
    removals = [item for entry in payload["removals"] for item in entry["items"]]
    return group_by([*changes, *removals], lambda item: item["id"])


def render_warnings(payload: dict[str, Any]) -> list[str]:
    """Return one line for each of a payload's warnings."""
    return [f"{entry['name']}: WARNING: {entry['warning']}" for entry in payload["warnings"]]


def render_plan(payload: dict[str, Any], *, compact: bool = False) -> Iterator[str]:
    """Render a plan's entries and `edits`. `compact` joins the warnings, and each list, in one line."""
    warnings = render_warnings(payload)
    if compact and warnings:
        yield " | ".join(warnings)
    else:
        yield from warnings
    if hidden := payload["hidden"].get("warnings"):
        yield f"... and {hidden:,} more warnings. Read the full plan, and approve with its complete plan id."

    yield from ("", "WHAT WILL BE WRITTEN (live -> after the revert)")
    writes = group_writes(payload)
    for position, edit in enumerate(payload["edits"]):
        if position:
            yield ""
        yield from _render_edit(edit, writes, compact=compact)
    for section in ("resources", "removals"):
        for entry in payload[section]:
            yield from render_resource_notes(entry)
        yield from render_omitted(payload, section, "the plan")

    yield from render_refusals(payload)


def render_refusals(payload: dict[str, Any]) -> Iterator[str]:
    """Yield the lines about the findings that a plan leaves out."""
    for entry in payload["refused"]:
        yield f"NOT REVERTED: {parse_resource_fields(entry)}: {entry['reason']}"
        yield from (f"    {finding}" for finding in entry["findings"])
    yield from render_omitted(payload, "refused", "the plan")
    if any(entry["nextStep"] == RefusalStep.BY_HAND for entry in payload["refused"]):
        yield "Unless a reason names another step, undo such an edit by hand, or accept it."


def _render_request(payload: dict[str, Any]) -> Iterator[str]:
    approvals = payload["decide"]["approvals"]
    place = f"{payload['region']}, account {payload['account'] or 'unknown'}"
    title = ". ".join([*(mark for mark, key in MARK_KEYS.items() if payload.get(key)), "Revert"])
    scope = format_scope(payload["scope"])
    requested = payload["scope"].get("findings")
    if requested and group_writes(payload).keys() - requested:
        scope += ", and related changes"
    yield f"{title} in {payload['stack']} ({payload['source']}), {place}: {scope}"
    yield format_action("Requested", payload["requestedBy"], payload["requestedAt"], payload["reason"])
    yield f"Needs {format_count(approvals, 'approval')} by {format_time(payload['expiresAt'])}."


def _render_edit(
    edit: dict[str, Any], writes: dict[str, list[dict[str, Any]]], *, compact: bool
) -> Iterator[str]:
    yield f"  {edit['heading']}"
    yield f"  {edit['resource']}"
    for finding_id in edit["findings"]:
        for item in writes.get(finding_id, ()):
            yield from _render_item(item, compact=compact)
    if edit["sentences"]:
        yield f"  About the edit: {' '.join(edit['sentences'])}"


def render_resource_notes(entry: dict[str, Any]) -> Iterator[str]:
    """Yield the lines about a resource's omitted writes and unchanged values."""
    resource = parse_resource_fields(entry).name
    if "changesMore" in entry:
        yield f"  ... and {format_count(entry['changesMore'], 'more write')} to {resource}; see the plan."

    stays = {name: texts for name, texts in entry.get("stays", {}).items() if texts}
    if kept := [f"{_UNCHANGED_LABELS[name]}: {', '.join(texts)}" for name, texts in stays.items()]:
        yield f"  Not changed in {resource}: {'; '.join(kept)}"


def _render_item(item: dict[str, Any], *, compact: bool) -> Iterator[str]:
    change, *elements = render_write(item)
    if "how" in item:
        change += f" ({item['how']})"
    if compact:
        yield "; ".join([change, *map(str.strip, elements)])
    else:
        yield change
        yield from elements

    yield from (f"      {mark}: {item[key]}" for mark, key in MARK_KEYS.items() if key in item)
    yield from (f"      {note}" for note in render_write_notes(item))


def render_write_notes(item: dict[str, Any]) -> Iterator[str]:
    """Yield what else a write changes, and its effects."""
    if notes := [item[name] for name in ("details", "dependents") if name in item]:
        yield "; ".join(notes)
    if "effects" in item:
        yield item["effects"]


def _render_instructions(payload: dict[str, Any], *, compact: bool) -> Iterator[str]:
    decide = payload["decide"]
    if not compact:
        yield ""
    yield f"Approve: {payload['commands']['approve']}"
    yield f"Or decide in a browser: {payload['commands']['ui']}"
    yield f"Or paste one of these, with your name and reason, at {decide['console']}"
    yield from (f"  {name}: {json.dumps(decide[name])}" for name in ("approve", "reject"))
    yield f"Full plan: {payload['plan']['console']}"
