"""A self-contained, keyboard-accessible HTML report that works offline and without JavaScript."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from driftwarden.aws.console import is_console_url
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import ABSENT, SeverityLevel
from driftwarden.reports.formats.rows import FindingRow, ReportView
from driftwarden.reports.formats.value_diff import format_diff_side
from driftwarden.reports.history.model import TrackedFinding

_EXPECTED_LABELS: Final = {"templateMismatch": "Template", "changedSinceSnapshot": "Snapshot"}
_KIND_LABELS: Final = {
    "drifted": "differs from the recorded state",
    "undeclared": "added outside the template",
    "templateMismatch": "differs from the template",
    "changedSinceSnapshot": "changed since the snapshot",
    "deleted": "deleted in AWS, still recorded in state",
}


def render(
    scans: Sequence[ReportView], *, index_url: str = "", open_findings: Sequence[TrackedFinding] = ()
) -> bytes:
    """Render all stacks as one HTML page.

    Args:
        scans: The redacted results.
        index_url: Target of the link back to the index page, if there is one.
        open_findings: Findings from the history. Those that the scans do not show are listed separately.
    """
    from driftwarden.reports.html_page import render_page

    rows = [row for scan in scans for row in scan.rows]
    counts = Counter(row.severity for row in rows)
    first = scans[0] if scans else None
    shown = {row.key for row in rows}
    return render_page(
        "report.html.j2",
        index_url=index_url,
        other_findings=[
            escape_controls(f"{finding.level.value}: {finding.logical_id} {finding.path}")
            for finding in open_findings
            if finding.type and finding.key not in shown
        ],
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
    groups = list(_build_groups(scan))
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
        return (
            f"Findings: {len(scan.rows):,}. Resources in sync: {len(_list_in_sync(scan)):,}.",
            "",
        )
    if stack["notCompared"] or stack["notSupported"]:
        return f"No drift was found, but not everything was compared ({checked:,} were).", "medium"
    if not checked:
        return "Nothing was compared.", "medium"
    return f"All {checked:,} resources are in sync.", "good"


def _build_row_context(row: FindingRow) -> dict[str, Any]:
    # Deployed scanners report additions in the `drifted` group.
    is_addition = row.kind == "drifted" and "stateValue" not in row.sides
    return {
        "key": row.key,
        "level": row.severity.value,
        "age": row.age,
        "actor": row.changed_by,
        "logical_id": escape_controls(row.logical_id),
        "type": escape_controls(row.resource_type),
        "physical_id": escape_controls(row.physical_id),
        "console_url": row.console_url if is_console_url(row.console_url) else "",
        "next_steps": [
            (escape_controls(step.text), escape_controls(step.command)) for step in row.next_steps
        ],
        "path": escape_controls(row.path),
        "kind": _KIND_LABELS["undeclared" if is_addition else row.kind],
        "reason": escape_controls(row.reason),
        "rule_ids": ", ".join((row.rule, *row.controls)) if row.rule else "",
        "sides": list(_build_diff(row)) if row.kind != "deleted" else [],
    }


def _build_diff(row: FindingRow) -> Iterator[dict[str, Any]]:
    """Yield the expected side, except for an addition, and the live side."""
    expected, live = (row.sides.get(name, ABSENT) for name in ("stateValue", "awsValue"))
    label = _EXPECTED_LABELS.get(row.kind, "Expected")
    if expected is not ABSENT:
        yield {
            "name": label,
            "marker": "-",
            "css_class": "removed",
            "lines": format_diff_side(expected, live),
        }
    yield {"name": "Live", "marker": "+", "css_class": "added", "lines": format_diff_side(live, expected)}


def _list_in_sync(scan: ReportView) -> list[Mapping[str, Any]]:
    """List the resources without findings. cdkd's `clean` group includes additions and mismatches."""
    with_findings = {row.logical_id for row in scan.rows}
    return [entry for entry in scan.stack["clean"] if entry["logicalId"] not in with_findings]


def _build_groups(scan: ReportView) -> Iterator[dict[str, Any]]:
    stack = scan.stack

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
        ("In sync", list(map(format_entry, _list_in_sync(scan))), False),
    )
    for title, entries, is_open in groups:
        if entries:
            yield {"title": title, "entries": entries, "open": is_open}
