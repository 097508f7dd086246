"""A self-contained, keyboard-accessible HTML report that works offline and without JavaScript."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.reports.formats.rows import FindingRow, ReportView

_MAX_VALUE_LINES: Final = 400
_KIND_LABELS: Final = {
    "drifted": "differs from the recorded state",
    "undeclared": "added outside the template",
    "templateMismatch": "differs from the template",
    "changedSinceSnapshot": "changed since the snapshot",
    "deleted": "deleted in AWS, still recorded in state",
}


def render(scans: Sequence[ReportView]) -> bytes:
    """Render all stacks as one HTML page."""
    from driftwarden.reports.html_page import render_page

    rows = [row for scan in scans for row in scan.rows]
    counts = Counter(row.severity for row in rows)
    first = scans[0] if scans else None
    return render_page(
        "report.html.j2",
        names=_format_title(scans),
        account=first.account if first else "",
        finished=format_timestamp(first.finished) if first else "",
        counts=[(level.value, counts[level]) for level in SeverityLevel],
        uncompared=sum(len(scan.stack["notCompared"]) for scan in scans),
        total=len(rows),
        types=sorted({escape_controls(row.resource_type) for row in rows}),
        stacks=[_build_stack_context(scan) for scan in scans],
    )


def _format_title(scans: Sequence[ReportView]) -> str:
    if len(scans) == 1:
        return escape_controls(f"{scans[0].name} ({scans[0].region})")
    return f"{len(scans)} stacks"


def _build_stack_context(scan: ReportView) -> dict[str, Any]:
    groups = list(_build_groups(scan.stack))
    summary, css_class = _summarize(scan)
    return {
        "name": escape_controls(scan.name),
        "region": escape_controls(scan.region),
        "summary": summary,
        "css_class": css_class,
        "rows": [_build_row_context(row) for row in scan.rows],
        "groups": groups,
    }


def _summarize(scan: ReportView) -> tuple[str, str]:
    """Return the summary and its CSS class, which is `good` only for a complete, clean scan."""
    stack = scan.stack
    checked = len(stack["clean"])
    if scan.rows:
        return f"{len(scan.rows):,} findings, most severe first; {checked:,} resources are in sync.", ""
    if stack["notCompared"] or stack["notSupported"]:
        return f"No drift was found, but not everything was compared ({checked:,} were).", "medium"
    if not checked:
        return "Nothing was compared.", "medium"
    return f"All {checked:,} resources are in sync.", "good"


def _build_row_context(row: FindingRow) -> dict[str, Any]:
    return {
        "key": row.key,
        "level": row.severity.value,
        "age": row.age,
        "actor": row.changed_by,
        "logical_id": escape_controls(row.logical_id),
        "type": escape_controls(row.resource_type),
        "path": escape_controls(row.path),
        "kind": _KIND_LABELS[row.kind],
        "reason": escape_controls(row.reason),
        "rule_ids": ", ".join((row.rule, *row.controls)) if row.rule else "",
        "sides": list(_build_diff(row)) if row.kind != "deleted" else [],
    }


def _build_diff(row: FindingRow) -> Iterator[dict[str, Any]]:
    """Yield the recorded and live values as `(diff marker, line)` pairs."""
    # Imported lazily: a clean stack has no diffs.
    from difflib import SequenceMatcher

    before, after = (_format_value_lines(row.sides, name) for name in ("stateValue", "awsValue"))
    left: list[tuple[str, str]] = []
    right: list[tuple[str, str]] = []
    for tag, i, j, k, m in SequenceMatcher(None, before, after, autojunk=False).get_opcodes():
        same = tag == "equal"
        left += [("" if same else "-", line) for line in before[i:j]]
        right += [("" if same else "+", line) for line in after[k:m]]
    yield {"name": "Recorded", "lines": left or [("", "(nothing)")]}
    yield {"name": "Live", "lines": right or [("", "(nothing)")]}


def _format_value_lines(sides: Mapping[str, Any], name: str) -> list[str]:
    if name not in sides:
        return []
    lines = dumps(sides[name], indent=True).decode().split("\n")
    if len(lines) > _MAX_VALUE_LINES:
        omitted = len(lines) - _MAX_VALUE_LINES
        return [*lines[:_MAX_VALUE_LINES], f"... ({omitted:,} more lines; see the JSON report)"]
    return lines


def _build_groups(stack: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    def format_entry(entry: Mapping[str, Any], suffix: str = "") -> str:
        return escape_controls(f"{entry['logicalId']} ({entry['type']}){suffix}")

    potential_levels = {
        e["logicalId"]: e["potentialSeverity"]
        for e in stack.get("severities", [])
        if "potentialSeverity" in e
    }
    uncompared = [
        format_entry(
            entry,
            f": {entry['cause']}"
            + (
                f"; potential severity: {potential_levels[name]}"
                if (name := entry["logicalId"]) in potential_levels
                else ""
            ),
        )
        for entry in stack["notCompared"]
    ]
    ignored = [
        format_entry(entry, f" {change['path']}: {change['reason']}")
        for entry in stack.get("ignored", [])
        for change in entry["changes"]
    ]
    masked = [format_entry(entry, f": {', '.join(entry['paths'])}") for entry in stack.get("masked", [])]
    partly = [
        format_entry(entry, f" {unreturned['path']}: {unreturned['reason']}")
        for entry in stack.get("partlyCompared", [])
        for unreturned in entry["paths"]
    ]
    groups: tuple[tuple[str, list[str], bool], ...] = (
        ("Not fully compared", uncompared, True),
        ("Declared properties that AWS does not return", partly, False),
        ("Warnings", list(map(escape_controls, stack.get("warnings", []))), True),
        ("Accepted by ignore rules", ignored, False),
        ("NoEcho values, which cannot be compared", masked, False),
        ("Drift unknown: unsupported resource type", list(map(format_entry, stack["notSupported"])), False),
        ("No properties to compare", list(map(format_entry, stack["skipped"])), False),
        ("In sync", list(map(format_entry, stack["clean"])), False),
    )
    for title, entries, is_open in groups:
        if entries:
            yield {"title": title, "entries": entries, "open": is_open}
