"""Loads every event of a period, for a search or an audit. `recent.py` loads a bounded number, for a page.

For example, an auditor asks for all edits in March, and no event may be missing. Scanners and the approval
gate each write a log in S3. A scanner first saves its events in the stack's finding history, where they are
pending until it copies them to the log. This module reads all three places.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import EPOCH, format_timestamp
from driftwarden.core.stacks import StackId
from driftwarden.findings.log.objects import LogObject, list_log
from driftwarden.findings.log.outbox import queue_events
from driftwarden.findings.log.recent import RecentEvents, read_objects
from driftwarden.findings.log.timelines import EditTimeline
from driftwarden.findings.storage.store import load_history
from driftwarden.storage.keys import GATE_LOG, SCAN_LOG
from driftwarden.storage.s3 import ReportBucket

_DAY_LENGTH: Final = len("2026-01-31")
_NO_LAST_DAY: Final = "~"
"""Sorts after every date."""


class Period(NamedTuple):
    """The time range of a search, from `since` to `until`, both inclusive.

    Each is a timestamp or the start of one: `2026-01-31` includes that whole day, and "" sets no limit.
    """

    since: str
    until: str

    @property
    def first_day(self) -> str:
        return self.since[:_DAY_LENGTH]

    @property
    def last_day(self) -> str:
        return self.until[:_DAY_LENGTH] or _NO_LAST_DAY

    def includes(self, timestamp: str) -> bool:
        return self.since <= timestamp and self.ends_after(timestamp)

    def ends_after(self, timestamp: str) -> bool:
        return timestamp[: len(self.until)] <= self.until

    def overlaps(self, timeline: EditTimeline) -> bool:
        """Return whether an edit was live at some time in the period, or has an event in the period."""
        # A timeline without a value has only events of the gate, which do not show that the edit is live.
        is_live = bool(timeline.values) and not timeline.state.is_over
        is_late_enough = is_live or self.since <= format_timestamp(timeline.events[-1].occurred_at)
        return is_late_enough and self.ends_after(format_timestamp(timeline.found_at))

    def describe(self, bucket: ReportBucket) -> str:
        """Return the period in words, such as `from 2026-01-01 to today`.

        Old events expire, so the text says so if the oldest remaining event is later than the period's start.

        Raises:
            PublishError: s3:ListBucket failed.
        """
        oldest = next(list_log(bucket, SCAN_LOG), None)
        start = self.since
        if oldest is None:
            start = start or "the start of the log"
        elif self.first_day < oldest.day <= self.last_day:
            start = f"{oldest.day}, when the retained log starts,"
        elif self.first_day < oldest.day:
            return f"up to {self.until}, but the retained log starts only on {oldest.day}"
        return f"from {start} to {self.until or 'today'}"


@dataclass(frozen=True, slots=True)
class LogReader:
    """Loads all events of a period from the event log, however many there are.

    The methods raise `PublishError` if s3:ListBucket fails. An object that cannot be read is named in
    `RecentEvents.omitted`.

    Attributes:
        unlogged: The stacks whose finding history may have pending events.
        includes: Whether the events of a stack are wanted.
        earlier: An earlier result. Log objects never change, so its objects are not read again.
    """

    bucket: ReportBucket
    unlogged: Iterable[StackId]
    includes: Callable[[StackId], bool] = lambda _: True
    earlier: RecentEvents | None = None

    def load_events(self, period: Period) -> RecentEvents:
        """Return the logged events of the period's days, and all events still queued in histories."""
        log = RecentEvents(first_day=period.first_day)
        if self.earlier:  # Keep them all, so that a wider search after this one need not read them again.
            log.bodies |= self.earlier.bodies
        map_concurrently(lambda stack: self._add_pending(log, stack), self.unlogged)
        # Listed last, so that an event which a scan moves to the log meanwhile is not missed.
        self._read(log, self._list(period.first_day, period.last_day))
        return log

    def load_edits(self, period: Period, drifted_since: Mapping[StackId, str]) -> RecentEvents:
        """Return all events of the edits that are live, or have an event since the period's first day.

        This includes events outside the period, because an earlier event says who made an edit, and a later
        event says how its finding closed.

        Args:
            period: The days to search.
            drifted_since: Each stack's `StackRow.drifted_since`. A live edit may have had no event for
                months, so the stack's log is read from that time.
        """
        log = self.load_events(Period(period.since, ""))
        events = [event for own in log.events.values() for event in own]
        found_on = {event.finding_id: event.first_seen for event in events if event.first_seen}
        live_days = {stack: time[:_DAY_LENGTH] for stack, time in drifted_since.items() if time}
        starts = {stack: day for stack, day in live_days.items() if day < log.first_day}
        for event in events:
            # The gate does not log when an edit was found, so that can be any earlier day.
            found_at = event.first_seen or found_on.get(event.finding_id, EPOCH)
            day = found_at.date().isoformat()
            if day < starts.get(event.stack_id, log.first_day):
                starts[event.stack_id] = day
        if starts:
            older = self._list(min(starts.values()), log.first_day)
            self._read(log, (o for o in older if starts.get(o.stack, _NO_LAST_DAY) <= o.day < log.first_day))
        return log

    def _list(self, first_day: str, last_day: str) -> Iterator[LogObject]:
        for prefix in (SCAN_LOG, GATE_LOG):
            objects = list_log(self.bucket, prefix, first_day, last_day)
            yield from (item for item in objects if self.includes(item.stack))

    def _read(self, log: RecentEvents, objects: Iterable[LogObject]) -> None:
        read_objects(self.bucket, list(objects), log, log.bodies, self.earlier)

    def _add_pending(self, log: RecentEvents, stack: StackId) -> None:
        try:
            stored = load_history(self.bucket, stack)
        except PublishError as error:
            log.add_error(error)
            return
        if stored.error:
            log.omitted.append(
                f"The record of earlier findings of {stack.name} {stored.error}. Events may be missing."
            )
        for path, body in queue_events(stored.content).pending_events.items():
            day, name = path.split("/")
            item = LogObject(SCAN_LOG, day, stack, name)
            log.events[item] = list(item.parse(body.encode()))
