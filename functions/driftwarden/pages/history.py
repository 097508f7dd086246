"""The newest events as a self-contained HTML page, with one row for each edit."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final, NamedTuple

from driftwarden.core.advice import format_cli_command
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.log.description import EventEntry, describe_events, sort_events
from driftwarden.findings.log.event import RECENT_DAYS, SCAN_EVENTS, EventType, FindingEvent
from driftwarden.findings.log.recent import RecentEvents
from driftwarden.findings.log.timelines import EditState, EditTimeline, build_timelines
from driftwarden.reports.description import describe_level
from driftwarden.reports.html_page import render_page
from driftwarden.reports.page_parts import TextList
from driftwarden.reports.storage.keys import PAGES, STATUS_PAGE_KEY, build_stack_path

_EXPLANATIONS: Final = {
    EventType.OPENED: "found by a scan",
    EventType.CHANGED: "a scan found another value or severity",
    EventType.ATTRIBUTED: "CloudTrail showed who made the edit",
    EventType.REVERTED: "the revert was written",
    EventType.EXPIRED: "nothing was written",
}
"""For an event without a reason."""


class _Step(NamedTuple):
    """One line of a timeline. `links` has keys of the reports bucket, by label."""

    entry: EventEntry
    text: str
    details: list[str]
    links: dict[str, str]


@dataclass(frozen=True, slots=True, kw_only=True)
class _Row:
    """One edit, or one failed or incomplete scan.

    Attributes:
        subject: One event for each finding, with the title and the severity of the row.
        marks: Those of the approved writes, such as `REOPENS ACCESS`.
        is_requested: A request to revert it has neither an outcome nor expired.
        found_at: When a scan found the edit, if no step says so.
    """

    subject: EventEntry
    state: EditState
    made: EventEntry | None
    closed: EventEntry | None
    marks: list[str]
    is_requested: bool
    found_at: datetime | None
    steps: list[_Step]

    @property
    def level(self) -> SeverityLevel | None:
        if self.subject.is_scan_health:
            return None
        return self.subject.first.severity

    @property
    def rating(self) -> str:
        if self.level is None:
            return ""
        remains_live = self.closed is not None and self.closed.first.remains_live
        return describe_level(self.level, is_over=self.state.is_over, remains_live=remains_live)


def render_history_page(
    recent: RecentEvents, deployment: str, get_url: Callable[[str], str], now: datetime
) -> bytes:
    """Render all loaded events as UTF-8 HTML. `get_url` converts a key of the reports bucket to a link."""
    events = sort_events(recent.events)
    return render_page(
        "history.html.j2",
        rows=[_lay_out(timeline, now) for timeline in build_timelines(events)],
        events=events,
        states=list(EditState),
        days=RECENT_DAYS,
        written_at=now,
        get_url=get_url,
        status_url=get_url(STATUS_PAGE_KEY),
        has_older=recent.has_older,
        omitted=TextList("some events are not shown", recent.omitted, is_urgent=True),
        command=format_cli_command(deployment, "history", "--since", recent.first_day),
    )


def _lay_out(timeline: EditTimeline, now: datetime) -> _Row:
    events = timeline.events
    subject = _select_subject(timeline)
    found_at = min((event.first_seen for event in events if event.first_seen), default=None)
    if found_at and any(
        event.event is EventType.OPENED and event.occurred_at <= found_at for event in events
    ):
        found_at = None
    return _Row(
        subject=subject,
        state=timeline.state,
        made=_describe(timeline.made),
        closed=_describe(timeline.closed),
        marks=sorted({event.mark for event in events if event.mark and event.event is EventType.APPROVED}),
        is_requested=timeline.state is EditState.OPEN and _has_open_request(events, now),
        found_at=found_at,
        steps=list(_iter_steps(events, subject)),
    )


def _describe(event: FindingEvent | None) -> EventEntry | None:
    if event is None:
        return None
    return EventEntry([event])


def _select_subject(timeline: EditTimeline) -> EventEntry:
    """Describe a live edit as it is now, and one that is over as it was at its worst."""
    events = timeline.events
    if timeline.state.is_over:
        events = sorted(events, key=_rank, reverse=True)
    # The last event of a finding wins. The gate's can have the severity of the write instead of the edit.
    by_id = {event.finding_id: event for event in sorted(events, key=lambda item: item.event in SCAN_EVENTS)}
    return EventEntry(sorted(by_id.values(), key=_rank))


def _rank(event: FindingEvent) -> int:
    return (event.severity or SeverityLevel.LOW).rank


def _has_open_request(events: Sequence[FindingEvent], now: datetime) -> bool:
    last_by_plan = {event.plan_id: event for event in events}
    return any(
        event.event is EventType.REQUESTED and event.expires > format_timestamp(now)
        for event in last_by_plan.values()
    )


def _iter_steps(events: Sequence[FindingEvent], subject: EventEntry) -> Iterator[_Step]:
    titles = {(event.finding_id, event.severity, event.title) for event in subject.events}
    hidden: set[str] = set()
    for entry in describe_events(events):
        event = entry.first
        details = entry.details
        if len(entry.events) < len(subject.events):
            details.insert(0, f"only {', '.join(item.path for item in entry.events)}")
        if event.event in SCAN_EVENTS and (event.finding_id, event.severity, event.title) not in titles:
            details.insert(0, f"{event.severity or 'unrated'} at that time: {entry.edit_title}")
        text = entry.reason
        if event.event in (EventType.ACCEPTED, EventType.IGNORED):
            hidden.update(item.finding_id for item in entry.events)
        elif event.event is EventType.OPENED and event.finding_id in hidden:
            text = "the acceptance or rule no longer hides it"
        elif not text and not entry.is_scan_health:
            text = _EXPLANATIONS.get(event.event, "")
        yield _Step(entry, text, details, _list_links(event))


def _list_links(event: FindingEvent) -> dict[str, str]:
    """A scanner can log any key. It must not pass off an object as an audit record or another's report."""
    if event.audit_key and event.event not in SCAN_EVENTS:
        return {"Audit record": event.audit_key}
    if event.report_key.startswith(f"{PAGES}{build_stack_path(event.stack_id)}/"):
        label = "Last report" if event.is_end else "Report"
        return {label: event.report_key}
    return {}
