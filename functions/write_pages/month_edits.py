"""Renders the history's CSV export for one month, within the page function's time and memory.

An edit that was live in March may have been made in January, and its author may have been found on 1 April.
The file therefore needs the log from its start until a week after the month. If that is too much, the month's
own events come first, and the file's first row says what is missing.

The log alone can lack an edit, because its events have expired or could not be written yet. A stack's
finding history still has such an edit while it is live, so the file takes the edit from there.
"""

import heapq
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import date, timedelta
from itertools import accumulate, islice
from typing import Final

from driftwarden.core.advice import format_cli_command
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.names import format_count
from driftwarden.core.stacks import StackId
from driftwarden.findings.log.live_edits import Events, collect_finding_ids, rebuild_events
from driftwarden.findings.log.objects import LogObject, list_log
from driftwarden.findings.log.period import Period, describe_invalid_history, parse_pending_events
from driftwarden.findings.log.recent import RecentEvents, read_objects
from driftwarden.findings.log.report_index import ReportIndex
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.storage.store import load_history
from driftwarden.pages.history import list_by_severity, list_history_rows
from driftwarden.pages.history_csv import render_history_csv
from driftwarden.storage.keys import GATE_LOG, HISTORIES, SCAN_LOG
from driftwarden.storage.s3 import ReportBucket

LATE_DAYS: Final = timedelta(days=7)
"""How long after a month's end its files still get new events."""
MAX_LOG_BYTES: Final = 16 * 2**20
"""About 25,000 events. They are all in memory at once, and the function may have only 512 MB."""
_MAX_REPORTS: Final = 10_000
_OBJECTS_PER_BATCH: Final = 200


@dataclass(frozen=True, slots=True, kw_only=True)
class Month:
    """A finished month. All days are in UTC.

    Attributes:
        end: Its last day.
        today: The day on which its files are written.
        retained_from: The first day whose reports and events cannot have expired.
    """

    end: date
    today: date
    retained_from: date

    @property
    def name(self) -> str:
        return f"{self.end:%Y-%m}"

    @property
    def start(self) -> date:
        return self.end.replace(day=1)

    @property
    def last_event_day(self) -> date:
        return min(self.today, self.end + LATE_DAYS)

    @property
    def has_expired_days(self) -> bool:
        return self.start < self.retained_from

    @property
    def days(self) -> list[date]:
        """Its days that have not expired."""
        days = (self.end.replace(day=number + 1) for number in range(self.end.day))
        return [day for day in days if day >= self.retained_from]

    def describe_expiry(self) -> list[str]:
        """Return a sentence about its expired days, if there are any."""
        if not self.has_expired_days:
            return []
        return [f"The reports and events before {self.retained_from} had expired (`report_retention_days`)."]


def render_edits(
    bucket: ReportBucket, deployment: str, month: Month, get_seconds: Callable[[], float]
) -> bytes:
    """Render the edits that were live in the month.

    Args:
        bucket: The reports bucket.
        deployment: The name for the commands in the first row.
        month: The month.
        get_seconds: Returns the time until the function's timeout. Each step stops reading at its share.

    Raises:
        PublishError: A request failed, so another attempt can give a better file.
    """
    total = get_seconds()
    period = Period(str(month.start), str(month.end))
    log = RecentEvents(first_day=period.since)
    missing = _read_log(bucket, month, log, has_time=lambda: get_seconds() > total * 0.45)
    if not missing:
        missing = _read_histories(bucket, month, log, has_time=lambda: get_seconds() > total * 0.35)

    rows = [row for row in list_history_rows(log) if period.overlaps(row.timeline)]
    index = ReportIndex()
    seconds = get_seconds() - total * 0.2
    index.load_within(bucket, list_by_severity(rows), max_reports=_MAX_REPORTS, seconds=seconds)
    if index.failure:
        raise index.failure
    if unnamed := sum(not index.find(row.timeline).is_complete for row in rows):
        missing.append(f"A report with names and values was not read for {format_count(unnamed, 'edit')}.")
    if missing:
        options = ("--since", period.since, "--until", period.until, "--format", "csv")
        missing.append(f"For the rest, run `{format_cli_command(deployment, 'history', *options)}`.")
    if gaps := period.select_gaps(log).gaps:
        missing.append("Some events are not valid, and the next rows name their stacks.")
    note = _format_note(month, missing + month.describe_expiry())
    return render_history_csv(rows, {}, index, gaps, bucket.get_url, note)


def _read_log(
    bucket: ReportBucket, month: Month, log: RecentEvents, has_time: Callable[[], bool]
) -> list[str]:
    """Add events to `log`. If `MAX_LOG_BYTES` or the time is used up first, return a sentence about that."""
    objects = _iter_objects(bucket, month)
    size = 0
    while batch := list(islice(objects, _OBJECTS_PER_BATCH)):
        totals = [size + total for total in accumulate(item.size for item in batch)]
        size = totals[-1]
        count = 0
        if has_time():
            count = sum(total <= MAX_LOG_BYTES for total in totals)
        read_objects(bucket, batch[:count], log, {}, None)
        log.bodies.clear()  # Only the history page caches them.
        if log.errors:
            raise PublishError(log.errors[0])
        if count < len(batch):
            return [_describe_unread_log(month, batch[count].day)]
    return []


def _iter_objects(bucket: ReportBucket, month: Month) -> Iterator[LogObject]:
    """Yield the log objects from the month's start onwards, and then the earlier ones, newest first."""

    def list_days(first: date, last: date) -> Iterator[LogObject]:
        logs = (list_log(bucket, prefix, str(first), str(last)) for prefix in (SCAN_LOG, GATE_LOG))
        return heapq.merge(*logs, key=lambda item: item.day)

    yield from list_days(month.start, month.last_event_day)
    oldest = map_concurrently(lambda prefix: next(list_log(bucket, prefix), None), (SCAN_LOG, GATE_LOG))
    first_day = min((item.day for item in oldest if item), default=str(month.start))
    end = month.end
    while (end := end - timedelta(days=end.day)) >= month.retained_from and str(end) >= first_day:
        yield from reversed(list(list_days(end.replace(day=1), end)))


def _describe_unread_log(month: Month, day: str) -> str:
    if day >= str(month.start):
        return (
            f"The log is too long, so only the events from {month.start} until some time on {day} were read."
        )
    return (
        f"The log is too long, so the events until some time on {day} were not read. An edit that is as old "
        "may be missing, or lack its author."
    )


def _read_histories(
    bucket: ReportBucket, month: Month, log: RecentEvents, has_time: Callable[[], bool]
) -> list[str]:
    """Add to `log` the events that only the finding histories show. Return a sentence if time ran out."""
    logged_ids = collect_finding_ids(log.events)

    def read(stack: StackId) -> Events | None:
        if not has_time():
            return None
        stored = load_history(bucket, stack)
        if stored.etag is None:
            raise bucket.build_unreadable_error(stored.key)
        if stored.error:
            log.add_gap(describe_invalid_history(stack, stored.error))
        pending = parse_pending_events(stack, stored.content)
        pending_ids = collect_finding_ids(pending)

        def lacks_events(finding: TrackedFinding) -> bool:
            finding_id = finding.get_id(stack)
            has_events = finding_id in logged_ids or finding_id in pending_ids
            return not has_events and finding.timeline.first_seen.date() <= month.end

        return pending | rebuild_events(stack, stored.content, lacks_events)

    # Histories never expire. An older one belongs to a stack that was not scanned in the month.
    stacks = [stack for stack, time in bucket.list_stacks(HISTORIES).items() if time.date() >= month.start]
    found = map_concurrently(read, stacks)
    for events in filter(None, found):
        log.events |= {item: own for item, own in events.items() if item.day <= str(month.last_event_day)}
    if None in found:
        return ["There was no time to check for edits that the log lacks."]
    return []


def _format_note(month: Month, missing: list[str]) -> str:
    note = (
        f"This file has the edits that were live from {month.start} to {month.end} (UTC), in their state on "
        f"{month.last_event_day}."
    )
    if missing:
        return " ".join(["INCOMPLETE.", note, *missing])
    return note
