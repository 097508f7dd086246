"""The `history` command: the event log, across stacks and time.

Scanners and the approval gate each write a log in S3. A scanner first saves its events in the stack's finding
history, where they are pending until it copies them to the log. This command reads all three.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Final, NamedTuple

from driftwarden.cli.commands.history import HistoryOptions
from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.lookup.scanner_data import require_reports_bucket
from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.cli.output.listing import ListingEntry, describe_location, format_entries
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import UsageError
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import format_time, format_timestamp
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import StackId
from driftwarden.findings.log.description import EventEntry, describe_events, sort_events
from driftwarden.findings.log.event import RECENT_DAYS, FindingEvent
from driftwarden.findings.log.objects import LogObject, list_log
from driftwarden.findings.log.outbox import queue_events
from driftwarden.findings.storage.store import load_history
from driftwarden.status.collect import StoredResults, load_summaries
from driftwarden.status.document import StackRow
from driftwarden.status.filters import StackFilter
from driftwarden.status.live_titles import apply_live_titles
from driftwarden.storage.keys import GATE_LOG, SCAN_LOG
from driftwarden.storage.s3 import ReportBucket

_DAY_LENGTH: Final = len("2026-01-31")
_NO_LAST_DAY: Final = "~"
"""Sorts after every date."""


class _Period(NamedTuple):
    """Two inclusive timestamp prefixes. `2026-01-31` includes that whole day, and "" sets no limit."""

    since: str
    until: str

    @property
    def first_day(self) -> str:
        return self.since[:_DAY_LENGTH]

    @property
    def last_day(self) -> str:
        return self.until[:_DAY_LENGTH] or _NO_LAST_DAY

    def includes(self, timestamp: str) -> bool:
        return self.since <= timestamp and timestamp[: len(self.until)] <= self.until


def run_history(options: HistoryOptions) -> int:
    """Print the selected events, oldest first."""
    session = create_session(options, prints_document=options.as_json, regions=options.regions)
    bucket = require_reports_bucket(session)
    period = _select_period(options)

    results = StoredResults(bucket)
    selection = StackFilter(options.names, results.modified, regions=options.regions, source=options.source)
    cached = [row for summary in load_summaries(bucket).values() for row in summary.stacks]
    unlogged = _list_unlogged_stacks(results, cached, selection.stacks, period.first_day)
    events = _load_events(session, bucket, selection.stacks, unlogged, period)
    selection.check_names(bucket, {event.finding_id: event.construct_path for event in events})
    selected = []
    for event in events:
        is_in_period = period.includes(format_timestamp(event.occurred_at))
        if is_in_period and selection.matches(event.stack_id, event.finding_id, event.construct_path):
            selected.append(event)
    if not session.out.json:  # The JSON has the events as they were logged.
        rows = results.collect_rows({event.stack_id for event in selected}, cached, datetime.now(UTC))
        selected = apply_live_titles(selected, rows)
    _print_events(session.out, selected, period)
    return SUCCESS


def _select_period(options: HistoryOptions) -> _Period:
    if not (options.names or options.since or options.until):
        return _Period(since=(datetime.now(UTC) - timedelta(days=RECENT_DAYS)).date().isoformat(), until="")
    period = _Period(options.since, options.until)
    if not period.includes(period.since):
        raise UsageError("--since is later than --until.")
    return period


def _print_events(out: ConsoleOutput, events: Sequence[FindingEvent], period: _Period) -> None:
    since, until = period
    if out.json:
        out.print_json({"since": since, "until": until, "events": [event.to_dict() for event in events]})
        return

    entries = list(map(_build_entry, describe_events(events)))
    out.print_lines(format_entries(entries, out.width))
    summary = format_count(len(events), "event")
    if since:
        summary += f" since {since}"
    if until:
        summary += f" until {until}"
    out.print_line(f"{summary}.")


def _load_events(
    session: CommandSession,
    bucket: ReportBucket,
    stacks: set[StackId],
    unlogged: Sequence[StackId],
    period: _Period,
) -> list[FindingEvent]:
    """Load the logged events, and those that are only in the finding histories so far, oldest first."""
    events_by_object: dict[LogObject, list[FindingEvent]] = {}
    for pending in map_concurrently(partial(_load_pending, session, bucket), unlogged):
        events_by_object.update(pending)

    # Listed last, so that an event which a scan moves to the log meanwhile is not missed.
    objects = []
    for log in (SCAN_LOG, GATE_LOG):
        objects += [
            item for item in list_log(bucket, log, period.first_day, period.last_day) if item.stack in stacks
        ]
    contents = map_concurrently(lambda item: item.load(bucket), objects)
    events_by_object.update(zip(objects, contents, strict=True))
    return sort_events(events_by_object)


def _list_unlogged_stacks(
    results: StoredResults, cached: Sequence[StackRow], stacks: set[StackId], first_day: str
) -> list[StackId]:
    """Return the stacks whose finding history may have events since `first_day` that the log lacks."""
    rows = results.select_current(cached)
    unlogged = []
    for stack in stacks:
        is_logged = stack in rows and rows[stack].is_logged
        if not is_logged and results.modified[stack].date().isoformat() >= first_day:
            unlogged.append(stack)
    return unlogged


def _load_pending(
    session: CommandSession, bucket: ReportBucket, stack: StackId
) -> dict[LogObject, list[FindingEvent]]:
    stored = load_history(bucket, stack)
    if stored.error:
        session.out.warn(
            f"the record of earlier findings of {stack.name} {stored.error}. Events may be missing."
        )
    pending = {}
    for path, body in queue_events(stored.content).pending_events.items():
        day, name = path.split("/")
        item = LogObject(SCAN_LOG, day, stack, name)
        pending[item] = list(item.parse(body.encode()))
    return pending


def _build_entry(entry: EventEntry) -> ListingEntry:
    event = entry.first
    name = entry.resource.name
    findings = [[f"{name}:{item.path}".removesuffix(":"), item.finding_id] for item in entry.events]
    location = describe_location(stack=event.stack, account=event.account, region=event.region)
    severity = (event.severity or "").ljust(len(SeverityLevel.CRITICAL))
    time = f"{entry.time_label} {format_time(event.occurred_at)}".lstrip()
    scope = location
    if len(findings) == 1:
        scope = [*findings[0], *location]
    return ListingEntry(
        label=event.event,
        severity=event.severity,
        lines=[
            [severity, time, *location],
            [entry.title, entry.mark],
            *findings,
            [entry.reason, str(entry.actor), *entry.details],
        ],
        scope=scope,
    )
