"""Writes the history as a CSV file for an auditor, with one line for each edit."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.stacks import StackId
from driftwarden.findings.log.description import EventEntry, describe_events
from driftwarden.findings.log.event import EventType
from driftwarden.findings.log.report_index import ReportIndex
from driftwarden.pages.history import HistoryRow
from driftwarden.pages.stacks import StackView
from driftwarden.reports.formats.csv import render_table

_COLUMNS: Final = (
    *("foundAt", "severity", "title", "state", "account", "region", "stack", "logicalId", "type"),
    *("physicalId", "author", "earlierAuthors", "endedAt", "responses", "findingIds"),
)
_NO_RESPONSES: Final = (EventType.OPENED, EventType.CHANGED, EventType.ATTRIBUTED)
_SEPARATOR: Final = " | "


def render_history_csv(
    rows: Iterable[HistoryRow], stacks: Mapping[StackId, StackView], index: ReportIndex
) -> bytes:
    """Render the rows, whose reports must be in `index`. Each name is marked as verified or reported."""
    return render_table(_COLUMNS, (_build_cells(row, stacks, index) for row in rows))


def _build_cells(row: HistoryRow, stacks: Mapping[StackId, StackView], index: ReportIndex) -> dict[str, str]:
    first = row.subject.first
    responses = [event for event in row.timeline.events if event.is_end or event.event not in _NO_RESPONSES]
    cells = {
        "foundAt": format_timestamp(row.timeline.found_at),
        "severity": row.level or "",
        "title": row.find_title(stacks),
        "state": row.state,
        "account": first.account,
        "region": first.region,
        "stack": first.stack,
        "logicalId": first.logical_id,
        "type": first.resource_type,
        "physicalId": index.get_physical_id(row.timeline),
        "earlierAuthors": _SEPARATOR.join(str(entry.actor) for entry in row.made_earlier),
        "responses": _SEPARATOR.join(map(_describe_response, describe_events(responses))),
        "findingIds": " ".join(event.finding_id for event in row.subject.events),
    }
    if not (cells["physicalId"] or index.is_complete(row.timeline)):
        cells["physicalId"] = "(the report could not be read)"
    if row.made:
        cells["author"] = str(row.made.actor)
    if row.state.is_over and row.closed:
        cells["endedAt"] = format_timestamp(row.closed.first.occurred_at)
    return cells


def _describe_response(entry: EventEntry) -> str:
    """Return `2026-03-02T09:15:00Z revert approved by ARN (verified), "checked", plan 3f9a`."""
    event = entry.first
    step = f"{event.event} {entry.actor}"
    if entry.is_request_step:
        step = f"revert {step}"
    elif event.event is EventType.REVERTED:
        step = event.event  # Its actor requested the revert, and the request names that actor.
    elif event.is_end:
        step = f"ended {entry.actor}"
    parts = (
        f"{format_timestamp(event.occurred_at)} {step}".strip(),
        entry.mark,
        entry.reason,
        *entry.details,
    )
    return ", ".join(filter(None, parts))
