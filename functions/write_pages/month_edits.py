"""Renders the history's CSV export for one month, within the page function's time and memory.

An edit that was live in March may have been made in January, and its author may have been found on 1 April.
The file therefore needs the log from its start until a week after the month. If that is too much, the month's
own events come first, and the file's first row says what is missing.
"""

from __future__ import annotations

import heapq
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import date, timedelta
from itertools import accumulate, islice
from typing import Final, NamedTuple

from driftwarden.core.advice import format_cli_command
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.names import format_count
from driftwarden.findings.log.objects import LogObject, list_log
from driftwarden.findings.log.period import Period
from driftwarden.findings.log.recent import RecentEvents, read_objects
from driftwarden.findings.log.report_index import ReportIndex
from driftwarden.pages.history import list_by_severity, list_history_rows
from driftwarden.pages.history_csv import render_history_csv
from driftwarden.storage.keys import GATE_LOG, SCAN_LOG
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


class MonthLog(NamedTuple):
    """The events for a month's files. `unread_day` is the day at which a limit stopped the reading, or ""."""

    events: RecentEvents
    unread_day: str


def load_month_log(bucket: ReportBucket, month: Month, has_time: Callable[[], bool]) -> MonthLog:
    """Read the log until `MAX_LOG_BYTES` or the time is used up. Raises `PublishError` if a request fails."""
    log = RecentEvents(first_day=month.start.isoformat())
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
            return MonthLog(log, batch[count].day)
    return MonthLog(log, "")


def _iter_objects(bucket: ReportBucket, month: Month) -> Iterator[LogObject]:
    """Yield the log objects from the month's start onwards, and then the earlier ones, newest first."""

    def list_days(first: date, last: date) -> Iterator[LogObject]:
        logs = (list_log(bucket, prefix, str(first), str(last)) for prefix in (SCAN_LOG, GATE_LOG))
        return heapq.merge(*logs, key=lambda item: item.day)

    yield from list_days(month.start, month.last_event_day)
    oldest = next(list_log(bucket, SCAN_LOG), None)
    end = month.end
    while oldest and oldest.day <= str(end := end - timedelta(days=end.day)):
        yield from reversed(list(list_days(end.replace(day=1), end)))


def render_edits(
    bucket: ReportBucket, deployment: str, month: Month, log: MonthLog, get_seconds: Callable[[], float]
) -> bytes:
    """Render the edits that were live in the month. `get_seconds` returns the time left to read reports."""
    period = Period(str(month.start), str(month.end))
    rows = [row for row in list_history_rows(log.events) if period.overlaps(row.timeline)]
    index = ReportIndex()
    index.load_within(bucket, list_by_severity(rows), max_reports=_MAX_REPORTS, seconds=get_seconds())
    gaps = period.select_gaps(log.events).gaps

    missing = []
    if log.unread_day >= period.since:
        missing.append(
            f"The log is too long, so only the events from {period.since} until some time on "
            f"{log.unread_day} were read."
        )
    elif log.unread_day:
        missing.append(
            f"The log is too long, so the events until some time on {log.unread_day} were not read. An edit "
            "that is as old may be missing, or lack its author."
        )
    if unnamed := sum(not index.find(row.timeline).is_complete for row in rows):
        missing.append(f"A report with names and values was not read for {format_count(unnamed, 'edit')}.")
    if missing:
        options = ("--since", period.since, "--until", period.until, "--format", "csv")
        missing.append(f"For the rest, run `{format_cli_command(deployment, 'history', *options)}`.")
    if gaps:
        missing.append("Some events are not valid, and the next rows name their stacks.")
    missing += month.describe_expiry()

    note = (
        f"This file has the edits that were live from {period.since} to {period.until} (UTC), in their state "
        f"on {month.last_event_day}."
    )
    if missing:
        note = " ".join(["INCOMPLETE.", note, *missing])
    return render_history_csv(rows, {}, index, gaps, bucket.get_url, note)
