"""The fleet report as a self-contained HTML page, most severe stacks first."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Any, Final

from driftwarden.fleet.report import GOOD, LEVELS, FleetReport, StackRow
from driftwarden.life.findings import TREND_DAYS
from driftwarden.model import Level, StackId
from driftwarden.report.formats.rows import finding_key
from driftwarden.wording.plain_text import escape_controls

MOST_SHOWN: Final = 2_000
"""Keeps the page responsive in a browser. The JSON report has all rows."""


def fleet_page(report: FleetReport) -> bytes:
    """Render a fleet report as UTF-8 HTML."""
    # Imported lazily: only HTML output needs the template engine.
    from driftwarden.report.page import rendered

    shown = report.stacks[:MOST_SHOWN]
    made = datetime.fromisoformat(report.made_at)
    days = [(made - timedelta(days=back)).date().isoformat() for back in reversed(range(TREND_DAYS))]
    left_out = report.stacks[MOST_SHOWN:]
    return rendered(
        "fleet.html.j2",
        made=report.made_at,
        totals=report.totals,
        coverage=_share(report.totals.checked, report.totals.resources),
        counts=[(level, report.totals.by_level[level]) for level in LEVELS],
        regions=sorted({row.region for row in shown}),
        stacks=[_row(row, days) for row in shown],
        left_out=len(left_out),
        left_out_bad=sum(row.level is not None for row in left_out),
        unread=[(escape_controls(one.place), escape_controls(one.reason)) for one in report.unread],
        unwatched=[
            (one.kind, escape_controls(one.name), escape_controls(one.region), one.account)
            for one in report.unwatched
        ],
    )


def _row(row: StackRow, days: list[str]) -> dict[str, Any]:
    trend = [row.days.get(day, "") for day in days]
    scanned = [f"{day}: {level}" for day, level in zip(days, trend, strict=True) if level]
    return {
        "anchor": f"s-{finding_key(StackId(row.account, row.region, row.stack))}",
        "level": row.level.value if row.level else GOOD,
        "name": escape_controls(row.stack),
        "region": escape_controls(row.region),
        "account": escape_controls(row.account),
        "owner": escape_controls(row.owner),
        "told": ", ".join(f"{row.levels[level]:,} {level.value}" for level in Level if level in row.levels)
        or "nothing open",
        "problem": escape_controls(row.problem),
        "since": row.oldest_finding,
        "scanned": row.scanned_at,
        "coverage": _share(row.checked, row.resources),
        "trend": [level if level in LEVELS else "none" for level in trend],
        "trend_text": "Worst level by day: " + ("; ".join(scanned) or "no scan"),
    }


def _share(checked: int | None, resources: int | None) -> str:
    """Format as `48 of 50`. A rounded percentage would show 999 of 1,000 as complete."""
    return "" if checked is None or resources is None else f"{checked:,} of {resources:,}"
