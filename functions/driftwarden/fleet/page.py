"""The fleet report as a self-contained HTML page, most severe stacks first."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Any, Final

from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.fleet.report import GOOD, LEVELS, FleetReport, StackRow
from driftwarden.reports.formats.rows import compute_finding_key
from driftwarden.reports.history.lifecycle import TREND_DAYS

MAX_ROWS: Final = 2_000
"""Keeps the page responsive in a browser. The JSON report has all rows."""


def render_fleet_page(report: FleetReport) -> bytes:
    """Render a fleet report as UTF-8 HTML."""
    # Imported lazily: only HTML output needs the template engine.
    from driftwarden.reports.html_page import render_page

    shown = report.stacks[:MAX_ROWS]
    generated_at = datetime.fromisoformat(report.generated_at)
    days = [
        (generated_at - timedelta(days=days_ago)).date().isoformat()
        for days_ago in reversed(range(TREND_DAYS))
    ]
    omitted = report.stacks[MAX_ROWS:]
    return render_page(
        "fleet.html.j2",
        generated_at=report.generated_at,
        totals=report.totals,
        coverage=_format_coverage(report.totals.checked, report.totals.resources),
        counts=[(level, report.totals.by_level[level]) for level in LEVELS],
        regions=sorted({row.region for row in shown}),
        stacks=[_build_row_context(row, days) for row in shown],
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


def _build_row_context(row: StackRow, days: list[str]) -> dict[str, Any]:
    trend = [row.days.get(day, "") for day in days]
    scanned = [f"{day}: {level}" for day, level in zip(days, trend, strict=True) if level]
    return {
        "anchor": f"s-{compute_finding_key(StackId(row.account, row.region, row.stack))}",
        "level": row.level.value if row.level else GOOD,
        "name": escape_controls(row.stack),
        "region": escape_controls(row.region),
        "account": escape_controls(row.account),
        "owner": escape_controls(row.owner),
        "finding_counts": ", ".join(
            f"{row.levels[level]:,} {level.value}" for level in SeverityLevel if level in row.levels
        )
        or "nothing open",
        "problem": escape_controls(row.problem),
        "since": row.oldest_finding,
        "scanned": row.scanned_at,
        "coverage": _format_coverage(row.checked, row.resources),
        "trend": [level if level in LEVELS else "none" for level in trend],
        "trend_text": "Highest severity by day: " + ("; ".join(scanned) or "no scan"),
    }


def _format_coverage(checked: int | None, resources: int | None) -> str:
    """Format as `48 of 50`. A rounded percentage would show 999 of 1,000 as complete."""
    return "" if checked is None or resources is None else f"{checked:,} of {resources:,}"
