"""Finds the names and values of past edits, so that a search for `acme-receipts` finds a reverted edit.

The event log cannot be changed, so it contains no physical id and no value: a secret could never be removed
from it. Each event of a scan names that scan's report instead. A report is redacted, is kept as long as the
log, and can be deleted. For example, the event about a bucket's policy has only the logical id `Receipts`,
and its report has the bucket's name. This module reads those reports on demand, and stores nothing.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import zip_longest
from typing import Final, NamedTuple

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import PublishError
from driftwarden.core.finding_status import ChangeActor
from driftwarden.core.formatting.truncate import format_json
from driftwarden.core.grouping import group_by
from driftwarden.core.stacks import StackId
from driftwarden.findings.log.event import FindingEvent
from driftwarden.findings.log.timelines import EditTimeline
from driftwarden.reports.document import ScanReport
from driftwarden.storage.keys import build_json_key
from driftwarden.storage.s3 import ReportBucket
from driftwarden.wording.display import get_sides

_LIMITED_WORKERS: Final = 4
"""Each holds a whole report in memory, and finishes its report after the time is up."""


class _Source(NamedTuple):
    """Says which scan report has one value of a finding. `key` is its S3 key, or "" if none was logged."""

    stack: StackId
    key: str
    finding_id: str


class _Reported(NamedTuple):
    physical_id: str
    aws_name: str
    values: str
    write: ChangeActor | None


class ReportIndex:
    """An in-memory cache of the physical ids and values of past edits, read from their scan reports.

    The event log has neither, so a search of the log needs this index. Both are redacted, and the values are
    only searched, never shown.
    """

    def __init__(self) -> None:
        self._reported: dict[_Source, _Reported] = {}

    def load(self, bucket: ReportBucket, timelines: Iterable[EditTimeline]) -> int:
        """Read the reports of these edits, with one s3:GetObject for each report that was not read before.

        Returns:
            The number of reports that are deleted, denied, corrupt or unreachable. None of those is cached.
        """
        sources = {source for timeline in timelines for source in _list_sources(timeline)}
        unread = group_by(sources - self._reported.keys(), lambda source: source.key)
        map_concurrently(lambda group: self._read(bucket, group), unread.values())
        return len({(source.stack, source.key) for source in sources - self._reported.keys()})

    def load_within(
        self, bucket: ReportBucket, timelines: Iterable[EditTimeline], *, max_reports: int, seconds: float
    ) -> None:
        """Like `load`, but read at most `max_reports`, and start no read after `seconds`.

        Each edit's newest report is read first, in the order of `timelines`. An edit that changes every hour
        therefore does not displace the names of the others.
        """
        deadline = time.monotonic() + seconds

        def read(sources: list[_Source]) -> None:
            if time.monotonic() < deadline:
                self._read(bucket, sources)

        rounds = zip_longest(*(reversed(_list_sources(timeline)) for timeline in timelines))
        by_key = group_by((source for row in rounds for source in row if source), lambda source: source.key)
        map_concurrently(read, list(by_key.values())[:max_reports], _LIMITED_WORKERS)

    def is_complete(self, timeline: EditTimeline) -> bool:
        """Return whether each of an edit's reports was read."""
        return all(source in self._reported for source in _list_sources(timeline))

    def get_physical_id(self, timeline: EditTimeline) -> str:
        """Return the id that the resource had at the time of the edit, or "" if no report has that id."""
        return next((item.physical_id for item in self._find(timeline)), "")

    def get_aws_name(self, timeline: EditTimeline) -> str:
        """Return the name that `get_physical_id` lacks, such as a security group's, or ""."""
        return next((item.aws_name for item in self._find(timeline)), "")

    def iter_texts(self, timeline: EditTimeline) -> Iterator[str]:
        """Yield an edit's physical ids, names and API operations, and the JSON of each value that it had."""
        for item in self._find(timeline):
            yield from (item.physical_id, item.aws_name, item.values)
        # The events of 0.13.0 have no `operation`.
        yield from (write.event for write in map(self.get_write, timeline.events) if write)

    def get_write(self, event: FindingEvent) -> ChangeActor | None:
        """Return the API call that made an event's edit, with its time and operation, from a loaded report.

        The result is None for a closure, or if the report is not loaded or names another author than the
        event.
        """
        item = self._reported.get(_locate(event))
        if item and item.write and item.write.summary == event.actor and not event.is_closure:
            return item.write
        return None

    def _find(self, timeline: EditTimeline) -> Iterator[_Reported]:
        return filter(None, map(self._reported.get, reversed(_list_sources(timeline))))

    def _read(self, bucket: ReportBucket, sources: list[_Source]) -> None:
        report = None
        if sources[0].key:
            with suppress(PublishError):  # `load` counts the report.
                report = bucket.load(sources[0].key, ScanReport)
        if report is None:
            return
        wanted = set(sources)
        for finding in report.findings:
            # A scanner can log any key, so the report must be one of the event's own stack.
            if (source := _Source(report.stack_id, sources[0].key, finding.id)) in wanted:
                physical_id = report.get_identifiers(finding).get("physicalId", "")
                values = format_json([*get_sides(finding).values()]).replace("\\\\", "\\")
                write = finding.status.who if finding.status else None
                self._reported[source] = _Reported(physical_id, report.get_aws_name(finding), values, write)


def _list_sources(timeline: EditTimeline) -> list[_Source]:
    """List the scan reports that have the values of an edit, oldest first.

    The list is empty if the timeline is about a failed or incomplete scan.
    """
    first = timeline.events[0]
    if not first.resource_type:
        return []
    events = [event for event in timeline.events if event.report_key]
    # A closure has the value of an earlier event, so its report is needed only if that event has expired.
    with_value = [event for event in events if not event.is_closure]
    return list(map(_locate, with_value or events or [first]))


def _locate(event: FindingEvent) -> _Source:
    return _Source(event.stack_id, build_json_key(event.report_key), event.finding_id)
