"""The `history` command: the event log, across stacks and time."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Final

from driftwarden.cli.lookup.scanner_data import require_reports_bucket
from driftwarden.cli.output.listing import Entry, describe_location, format_entries
from driftwarden.cli.session import CommandSession
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import UsageError
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.findings.event import FindingEvent
from driftwarden.findings.log import LogObject, list_log
from driftwarden.findings.model import END_REASONS, FindingState
from driftwarden.findings.outbox import queue_events
from driftwarden.findings.store import load_history
from driftwarden.fleet.collect import StoredResults, load_summaries
from driftwarden.fleet.filters import StackFilter
from driftwarden.reports.storage.keys import GATE_LOG, SCAN_LOG
from driftwarden.reports.storage.s3 import ReportBucket

_DEFAULT_RANGE: Final = timedelta(days=30)


def print_history(session: CommandSession) -> int:
    """Print the selected events, oldest first. `since` and `until` are inclusive timestamp prefixes."""
    options, bucket = session.options, require_reports_bucket(session)
    since, until = options["since"], options["until"]
    if until and since[: len(until)] > until:
        raise UsageError("--since is later than --until.")
    if not (options["names"] or since or until):
        since = (datetime.now(UTC) - _DEFAULT_RANGE).date().isoformat()
    results = StoredResults(bucket)
    selection = StackFilter(options["names"], options, results.modified)
    events = _load_events(session, bucket, results, selection.stacks, since[:10], until[:10] or "~")
    # The gate's events have no construct path.
    paths = {event.finding_id: event.construct_path for event in events if event.construct_path}
    events = [
        e.model_copy(update={"construct_path": paths[e.finding_id]}) if e.finding_id in paths else e
        for e in events
    ]
    selection.check_names(bucket, {event.finding_id: event.construct_path for event in events})
    # A revert has the same time as the end that it causes.
    events.sort(key=lambda event: (event.occurred_at, event.reason == END_REASONS[FindingState.REVERTED]))
    events = [
        event
        for event in events
        if selection.matches(event.stack_id, event.finding_id, event.construct_path)
        and since <= event.occurred_at
        and event.occurred_at[: len(until)] <= until
    ]
    if session.out.json:
        session.out.print_json({"since": since, "until": until, "events": [e.to_dict() for e in events]})
        return 0
    entries = [_build_entry(event) for event in events]
    session.out.print_lines(format_entries(entries, session.out.width))
    period = "".join(f" {word} {time}" for word, time in (("since", since), ("until", until)) if time)
    session.out.print_line(f"{len(events):,} event(s){period}.")
    return 0


def _load_events(
    session: CommandSession,
    bucket: ReportBucket,
    results: StoredResults,
    stacks: set[StackId],
    first_day: str,
    last_day: str,
) -> list[FindingEvent]:
    """Load the logged events, and those that are only in the finding histories so far."""
    cached = results.select_current(
        row for report in load_summaries(bucket).values() for row in report.stacks
    )
    unlogged = [
        stack
        for stack in stacks
        if not (stack in cached and cached[stack].is_logged) and f"{results.modified[stack]:%F}" >= first_day
    ]
    pending = map_concurrently(partial(_load_pending, session, bucket), unlogged)
    events = {item: found for objects in pending for item, found in objects.items()}
    # Listed last, so that an event which a scan moves to the log meanwhile is not missed.
    objects = [item for log in (SCAN_LOG, GATE_LOG) for item in list_log(bucket, log, first_day, last_day)]
    objects = [item for item in objects if item.stack in stacks]
    events.update(zip(objects, map_concurrently(lambda item: item.load(bucket), objects), strict=True))
    # Within one second, scans come before the gate, and each writer's names are in order.
    return [e for item in sorted(events, key=lambda i: (i.prefix == GATE_LOG, i.name)) for e in events[item]]


def _load_pending(
    session: CommandSession, bucket: ReportBucket, stack: StackId
) -> dict[LogObject, list[FindingEvent]]:
    stored = load_history(bucket, stack)
    if stored.error:
        session.out.warn(f"the finding history of {stack.name} {stored.error}. Events may be missing.")
    pending = {}
    for path, body in queue_events(stored.record).pending_events.items():
        day, name = path.split("/")
        item = LogObject(SCAN_LOG, day, stack, name)
        pending[item] = list(item.parse(body.encode()))
    return pending


def _build_entry(event: FindingEvent) -> Entry:
    finding = f"{event.construct_path or event.logical_id}:{event.path}".removesuffix(":")
    location = describe_location(stack=event.stack, account=event.account, region=event.region)
    severity = (event.severity or "").ljust(len(SeverityLevel.CRITICAL))
    details = [event.reason]
    if event.actor:
        details.append(f"by {event.actor}")
    if event.expires:
        details.append(f"until {event.expires}")
    if event.plan_id:
        details.append(f"plan {event.plan_id[:12]}")
    return Entry(
        label=event.event,
        severity=event.severity,
        lines=[[severity, finding, *location], [event.occurred_at, event.finding_id], details],
        scope=[finding, event.finding_id, *location],
    )
