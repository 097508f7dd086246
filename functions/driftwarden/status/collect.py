"""Loads the rows of a fleet report from the stored scan results.

Every scan, full or partial, updates the stack's finding history. A fleet's stored report caches one row per
history, and the ETags in a listing show which rows are still current.
"""

import time
from collections import Counter
from collections.abc import Callable, Collection, Iterable
from datetime import datetime, timedelta
from typing import Any, Final

from driftwarden.core.concurrency import call_concurrently, map_concurrently
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import format_time, is_before, parse_timestamp
from driftwarden.core.stacks import StackId
from driftwarden.findings.lifecycle import apply_scan
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import load_history
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.findings.tracking.reported_times import restore_times
from driftwarden.status.document import FleetReport, StackRow
from driftwarden.status.rows import (
    build_row,
    build_short_row,
    build_unscanned_row,
    mark_history_invalid,
    mark_not_scanned,
)
from driftwarden.storage.keys import FLEETS, HISTORIES, LATEST, parse_stack_key
from driftwarden.storage.latest import load_latest_report
from driftwarden.storage.s3 import ReportBucket

MAX_BYTES_PER_ACCOUNT: Final = 48 * 2**20
"""About 16,000 findings. Without a limit, one account could exhaust the memory and stop all alerts."""
_MAX_OVERSIZED_SECONDS: Final = 120
"""The time for reading the histories beyond that limit."""
_MAX_CONCURRENT_FLEETS: Final = 4
"""Parsing a large fleet's report takes several times its size."""
_PUBLISH_TIME: Final = timedelta(seconds=10)
"""A scan saves the history first. If the report is later than this, that write may have failed."""
_DEFAULT_INTERVAL_MINUTES: Final = 24 * 60
_TOO_LARGE: Final = (
    "This stack's alerts are delayed, because its account has too many findings for the fleet to read in "
    "time. List the findings with `driftwarden status`, and then fix them or exclude stacks."
)
_ROW_FORMAT: Final = "8"
"""Raise it when rows change, so that those that an earlier release cached are built again."""


class StoredResults:
    """A listing of the finding histories and latest reports. It takes two requests per 1,000 stacks.

    A caller that may only read histories turns off `reads_reports`.

    Attributes:
        modified: When each scanned stack's results were last written.

    Raises:
        PublishError: An S3 request failed.
    """

    def __init__(self, reports: ReportBucket, *, reads_reports: bool = True) -> None:
        self._reports = reports
        self._reads_reports = reads_reports
        self._entries: dict[StackId, list[dict[str, Any]]] = {}
        # The history must come first, because `_get_history_entry` takes a stack's first entry.
        prefixes = [HISTORIES]
        if reads_reports:
            prefixes.append(LATEST)
        listings = map_concurrently(lambda prefix: list(reports.list_objects(prefix)), prefixes)
        for prefix, entries in zip(prefixes, listings, strict=True):
            for entry in entries:
                if stack := parse_stack_key(entry["Key"], prefix):
                    self._entries.setdefault(stack, []).append(entry)
        self.modified = {
            stack: max(e["LastModified"] for e in found) for stack, found in self._entries.items()
        }

    def select_current(
        self, rows: Iterable[StackRow], oversized: Collection[StackId] = ()
    ) -> dict[StackId, StackRow]:
        """Return the cached rows whose objects have not changed. Only `oversized` ones lack findings."""
        usable = (row for row in rows if bool(row.omitted) == (row.stack_id in oversized))
        return {row.stack_id: row for row in usable if self._is_current(row)}

    def _is_current(self, row: StackRow) -> bool:
        etags = self._get_etags(row.stack_id)
        # A fleet's row also has the ETag of the latest report, after that of the history.
        return row.etags == etags or (not self._reads_reports and row.etags.rpartition(" ")[0] == etags)

    def collect_rows(
        self,
        stacks: Collection[StackId],
        cached: Iterable[StackRow],
        now: datetime,
        oversized: Collection[StackId] = (),
    ) -> list[StackRow]:
        """Return a row for each stack, in order. One that is unscanned or overdue has a `problem`.

        Args:
            stacks: The stacks to describe.
            cached: Rows of stored fleet reports. Only the other stacks, and changed ones, are read.
            now: Time of the fleet report.
            oversized: The stacks whose findings are left out. They are read one at a time, to save memory.
        """
        rows = self.select_current(cached, set(oversized))
        deadline = time.monotonic() + _MAX_OVERSIZED_SECONDS
        for stack in oversized:
            if stack not in rows and time.monotonic() < deadline:
                rows[stack] = self._load_row(stack, build_short_row)
            elif stack not in rows:
                rows[stack] = build_unscanned_row(stack, _TOO_LARGE)

        changed = [stack for stack in stacks if stack not in rows]
        rows.update(zip(changed, map_concurrently(self._load_row, changed), strict=True))
        return [check_age(rows[stack], now) for stack in stacks]

    def _get_etags(self, stack: StackId) -> str:
        """Return the cache key of a stack's row: the row format and the ETags of its stored objects."""
        etags = [entry["ETag"].strip('"') for entry in self._entries.get(stack, ())]
        return " ".join([_ROW_FORMAT, *etags])

    def _get_history_entry(self, stack: StackId) -> dict[str, Any]:
        """Return the listing's entry for the history, or for the latest report if there is no history."""
        return self._entries[stack][0]

    def get_size(self, stack: StackId) -> int:
        """Return the size in bytes of the history of a stack in `modified`."""
        return int(self._get_history_entry(stack).get("Size", 0))

    def list_oversized(self, stacks: Collection[StackId]) -> list[StackId]:
        """List the largest stacks of each account whose histories exceed `MAX_BYTES_PER_ACCOUNT` in total."""
        scanned = [stack for stack in stacks if stack in self._entries]
        sizes = {stack: self.get_size(stack) for stack in scanned}
        totals = Counter[str]()
        oversized = []
        for stack in sorted(sizes, key=lambda stack: sizes[stack]):
            totals[stack.account] += sizes[stack]
            if totals[stack.account] > MAX_BYTES_PER_ACCOUNT:
                oversized.append(stack)
        return oversized

    def _load_row(self, stack: StackId, build: Callable[[FindingHistory], StackRow] = build_row) -> StackRow:
        if stack not in self._entries:
            return build_unscanned_row(stack, "The stack has no scan report yet.")
        try:
            stored = load_history(self._reports, stack)
            history = self._add_latest_report(stack, stored.content)
        except PublishError as error:
            return build_unscanned_row(stack, str(error))
        if not history.updated_at:
            return build_unscanned_row(
                stack, "The stack's report and its record of earlier findings are unreadable."
            )
        row = build(history)
        if stored.error:
            row = mark_history_invalid(row, stored.error)
        # A report does not show which events were logged.
        is_logged = row.is_logged and bool(stored.content.updated_at)
        return row.model_copy(update={"etags": self._get_etags(stack), "is_logged": is_logged})

    def load_history(self, stack: StackId) -> FindingHistory:
        """Load the history of a stack in `modified`, and apply the latest report if the history lacks it."""
        return self._add_latest_report(stack, load_history(self._reports, stack).content)

    def _add_latest_report(self, stack: StackId, history: FindingHistory) -> FindingHistory:
        if not self._reads_reports:
            return history
        is_recent = self.modified[stack] - self._get_history_entry(stack)["LastModified"] <= _PUBLISH_TIME
        if history.last_scan and is_recent:
            return history

        report = load_latest_report(self._reports, stack)
        if report and not history.updated_at:
            return restore_times(apply_scan(history, IndexedScan(report)), report)
        if report and is_before(history.updated_at, report.finished_at):
            return apply_scan(history, IndexedScan(report))
        return history


def load_fleet_rows(
    reports: ReportBucket, key: str, stacks: Collection[StackId], now: datetime
) -> tuple[list[StackRow], FleetReport | None]:
    """Return the rows of a fleet's stacks, and its previous report. Raises `PublishError` if S3 fails.

    A large fleet has no memory for two versions of every row. The previous report therefore omits the rows
    that are built again.
    """
    previous, results = call_concurrently(
        lambda: reports.load(key, FleetReport), lambda: StoredResults(reports)
    )
    oversized = results.list_oversized(stacks)
    cached = []
    if previous:
        outdated = set(stacks).difference(results.select_current(previous.stacks, set(oversized)))
        cached = [row for row in previous.stacks if row.stack_id not in outdated]
        previous = previous.model_copy(update={"stacks": cached})
    return results.collect_rows(stacks, cached, now, oversized), previous


def load_summaries(reports: ReportBucket) -> dict[str, FleetReport]:
    """Load the stored report of each fleet, by its key. Raises `PublishError` if S3 fails."""
    keys = [entry["Key"] for entry in reports.list_objects(FLEETS) if entry["Key"].endswith("/latest.json")]
    summaries = map_concurrently(lambda key: reports.load(key, FleetReport), keys, _MAX_CONCURRENT_FLEETS)
    return {key: summary for key, summary in zip(keys, summaries, strict=True) if summary}


def check_age(row: StackRow, now: datetime) -> StackRow:
    """Give the row a problem if its stack has had no full scan, or none for two intervals."""
    if not row.scanned_at:
        return mark_not_scanned(row, "The stack has not been scanned fully yet.")
    limit = 2 * timedelta(minutes=row.interval_minutes or _DEFAULT_INTERVAL_MINUTES)
    if row.destroyed_at or now - parse_timestamp(row.scanned_at) <= limit:
        return row
    return mark_not_scanned(
        row, f"Scheduled scans are overdue, so this result is from {format_time(row.scanned_at)}."
    )
