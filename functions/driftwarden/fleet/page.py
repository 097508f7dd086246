"""The fleet report as a self-contained HTML page, most severe findings first."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

from driftwarden.core.advice import format_cli_command
from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.timestamps import format_age
from driftwarden.core.model import SeverityLevel
from driftwarden.fleet.report import GOOD, LEVELS, FindingRow, FleetReport, StackRow
from driftwarden.reports.next_steps import format_revert_request

MAX_ROWS: Final = 1_000
"""Rows per table. It keeps the page responsive in a browser. The JSON report has all rows."""


def render_fleet_page(report: FleetReport, get_url: Callable[[str], str]) -> bytes:
    """Render a fleet report as UTF-8 HTML.

    Args:
        report: The report. Only its first `MAX_ROWS` findings, suppressions and stacks are listed.
        get_url: Converts a row's `report_key` to a link.
    """
    # Imported lazily: only HTML output needs the template engine.
    from driftwarden.reports.html_page import render_page

    shown = report.stacks[:MAX_ROWS]
    omitted = report.stacks[MAX_ROWS:]
    findings, suppressed = report.list_findings(), report.list_findings(suppressed=True)
    build_context = partial(_build_finding_context, report.generated_at, get_url)
    return render_page(
        "fleet.html.j2",
        generated_at=report.generated_at,
        totals=report.totals,
        coverage=_format_coverage(report.totals.checked, report.totals.resources),
        counts=[(level, report.totals.by_level[level]) for level in LEVELS],
        levels=LEVELS,
        regions=sorted({row.region for row in report.stacks}),
        findings=[build_context(*pair) for pair in findings[:MAX_ROWS]],
        finding_count=len(findings),
        suppressed=[build_context(*pair) for pair in suppressed[:MAX_ROWS]],
        suppressed_count=len(suppressed),
        unwatched_scope=escape_controls(report.unwatched_scope),
        stacks=[
            _build_row_context(row) | {"url": row.report_key and get_url(row.report_key)} for row in shown
        ],
        destroyed=[_build_row_context(row) for row in report.destroyed[:MAX_ROWS]],
        omitted=len(omitted),
        omitted_with_findings=sum(row.level is not None for row in omitted),
        unreadable=[
            (escape_controls(entry.source), escape_controls(entry.reason)) for entry in report.unreadable
        ],
        unwatched=[
            (entry.kind, escape_controls(entry.name), escape_controls(entry.region), entry.account)
            for entry in report.unwatched
        ],
    )


def _build_finding_context(
    now: str, get_url: Callable[[str], str], row: StackRow, finding: FindingRow
) -> dict[str, str]:
    can_request = row.has_gate and finding.revertible and not (finding.request or finding.suppression)
    context = finding.model_dump(mode="json", exclude={"revertible"}) | {
        "status": finding.status,
        "age": format_age(finding.first_seen, now),
        "stack": row.stack,
        "region": row.region,
        "account": row.account,
        "owner": row.owner,
        "url": row.report_key and get_url(row.report_key),
        "explain": format_cli_command(row.deployment, "explain", finding.id),
        "revert": format_revert_request(row.deployment, finding.id) if can_request else "",
    }
    return {name: escape_controls(value) for name, value in context.items() if isinstance(value, str)}


def _build_row_context(row: StackRow) -> dict[str, Any]:
    return {
        "anchor": f"s-{compute_finding_key(row.stack_id)}",
        "level": row.level.value if row.level else GOOD,
        "name": escape_controls(row.stack),
        "source": row.source.value,
        "region": escape_controls(row.region),
        "account": escape_controls(row.account),
        "owner": escape_controls(row.owner),
        "finding_counts": _format_counts(row.levels),
        "problem": escape_controls(row.problem),
        "suppressed": len(row.suppressed),
        "gaps": list(map(escape_controls, row.list_gaps())),
        "since": row.oldest_finding,
        "scanned": row.scanned_at,
        "coverage": _format_coverage(row.checked, row.resources),
    }


def _format_counts(counts: Mapping[SeverityLevel, int]) -> str:
    parts = (f"{counts[level]:,} {level.value}" for level in SeverityLevel if level in counts)
    return ", ".join(parts) or "nothing open"


def _format_coverage(checked: int | None, resources: int | None) -> str:
    """Format as `48 of 50`. A rounded percentage would show 999 of 1,000 as complete."""
    return "" if checked is None or resources is None else f"{checked:,} of {resources:,}"
