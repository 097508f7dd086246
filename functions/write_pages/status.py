"""Loads the report of the status page, within the function's time and memory."""

from collections.abc import Collection, Iterable, Mapping
from datetime import datetime, timedelta
from typing import Final

from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.stacks import StackId
from driftwarden.findings.log.objects import list_log
from driftwarden.status.collect import StoredResults, check_age
from driftwarden.status.document import FleetReport, StackRow, UnreadableLocation, build_fleet_report
from driftwarden.status.loader import StatusScope, collect_status
from driftwarden.status.rows import describe_omitted, mark_not_scanned
from driftwarden.storage.keys import SCAN_LOG
from driftwarden.storage.s3 import ReportBucket
from runtime.function import log_error

MAX_READS: Final = 400
"""Histories for one page, apart from those of the listed stacks. With 12 findings, each takes about 13 ms."""
MAX_READ_BYTES: Final = 16 * 2**20
_LOG_PERIOD: Final = timedelta(days=1)
"""A log object's key has the day of its events, which can be before the day on which it was written."""
_NOT_READ: Final = "The stack has a newer result than this page shows. Run `driftwarden status`."


def load_report(
    bucket: ReportBucket, scope: StatusScope, stored_keys: Collection[str], now: datetime
) -> tuple[FleetReport, list[str]]:
    """Return the report of all listed stacks and fleets, and the errors that made it incomplete.

    Args:
        bucket: The reports bucket.
        scope: What the deployment watches.
        stored_keys: The keys of the fleet reports that are known to exist.
        now: The time of the report.

    Raises:
        PublishError: The finding histories could not be listed.
    """
    summaries, unreadable = _load_summaries(bucket, scope, stored_keys)
    results = _LimitedResults(bucket, scope, summaries.values())
    status = collect_status(results, summaries, scope, now)
    errors = [item.reason for item in unreadable] + results.errors

    # A fleet whose report is unreadable may well have finished a run.
    failed = {item.location for item in unreadable}
    unreadable += [item for item in status.unreadable if item.location not in failed]
    rows = [row for row in status.rows if row.findings or row.omitted or not row.is_excluded]
    warnings = list(dict.fromkeys([*status.warnings, *describe_omitted(rows)]))
    if results.missing_count:
        reason = (
            "These stacks are in no fleet's report, and there are too many to load for this page. "
            "Run `driftwarden status`."
        )
        location = format_count(results.missing_count, "more stack")
        unreadable.append(UnreadableLocation(location=location, reason=reason))
    report = build_fleet_report(rows, now=now, unreadable=unreadable, unwatched=status.unwatched)
    return report.model_copy(update={"exclusions": status.exclusions, "warnings": warnings}), errors


def _load_summaries(
    bucket: ReportBucket, scope: StatusScope, stored_keys: Collection[str]
) -> tuple[dict[str, FleetReport], list[UnreadableLocation]]:
    """Return the fleets' reports by key, and the fleets whose report cannot be read."""
    summaries = {}
    unreadable = []
    for name, key in zip(scope.fleets, scope.summary_keys, strict=True):
        try:
            if summary := _load_summary(bucket, key, exists=key in stored_keys):
                summaries[key] = summary
        except PublishError as error:
            reason = f"The fleet's report cannot be read, so stacks may be missing. {log_error(error)}"
            unreadable.append(UnreadableLocation(location=f"fleet {name}", reason=reason))
    return summaries, unreadable


def _load_summary(bucket: ReportBucket, key: str, *, exists: bool) -> FleetReport | None:
    summary = bucket.load(key, FleetReport)
    if summary is None and exists:
        raise PublishError(f"s3://{bucket.name}/{key} is corrupt or denied.")
    return summary


class _LimitedResults(StoredResults):
    """Reads at most `MAX_READS` changed histories, those with new events first.

    A run changes the history of every stack that it scans, but few have a new event. Any other stack keeps
    the row of its fleet's report, with a problem if that row may be wrong.

    Attributes:
        missing_count: Number of the stacks that were not read, and have no earlier row.
        errors: Why the event log could not be listed.
    """

    def __init__(self, bucket: ReportBucket, scope: StatusScope, summaries: Iterable[FleetReport]) -> None:
        super().__init__(bucket, reads_reports=False)
        self._scope = scope
        self._reported_at = {
            row.stack_id: parse_timestamp(summary.generated_at)
            for summary in summaries
            for row in summary.stacks
        }
        self.missing_count = 0
        self.errors: list[str] = []

    def collect_rows(
        self,
        stacks: Collection[StackId],
        cached: Iterable[StackRow],
        now: datetime,
        oversized: Collection[StackId] = (),
    ) -> list[StackRow]:
        """Return the rows in any order, without those of `missing_count`."""
        earlier = {row.stack_id: row for row in cached}
        discovered = sorted(s for s in stacks if s in self.modified and not self._scope.is_listed(s))
        oversized = {*oversized, *self.list_oversized(discovered)}
        current = self.select_current(earlier.values(), oversized)
        unread, outdated = self._select_unread([s for s in discovered if s not in current], earlier, now)

        selected = [stack for stack in stacks if stack not in unread]
        rows = super().collect_rows(selected, current.values(), now, oversized - unread)
        for stack in unread:
            if stack not in earlier:
                self.missing_count += 1
            elif stack in outdated:
                rows.append(mark_not_scanned(earlier[stack], _NOT_READ))
            else:
                rows.append(earlier[stack])
        return rows

    def _select_unread(
        self, changed: list[StackId], earlier: Mapping[StackId, StackRow], now: datetime
    ) -> tuple[set[StackId], set[StackId]]:
        """Return the stacks beyond the limits, and those whose earlier row is missing or may be wrong."""
        if not self._find_excess(changed):
            return set(), set()
        logged = self._list_event_times(changed, now)
        outdated = {
            s for s in changed if s in logged or s not in earlier or check_age(earlier[s], now).problem
        }
        ranked = sorted(
            changed, key=lambda s: (logged.get(s, 0), s in outdated, self.modified[s]), reverse=True
        )
        return self._find_excess(ranked), outdated

    def _find_excess(self, stacks: list[StackId]) -> set[StackId]:
        """Return the stacks that remain once the first ones have reached a limit."""
        total_bytes = 0
        for count, stack in enumerate(stacks):
            if count >= MAX_READS or total_bytes >= MAX_READ_BYTES:
                return set(stacks[count:])
            total_bytes += self.get_size(stack)
        return set()

    def _list_event_times(self, stacks: list[StackId], now: datetime) -> dict[StackId, float]:
        """Return the Unix time of each stack's last log object, unless its fleet's report is newer."""
        since = {stack: self._reported_at.get(stack, now - _LOG_PERIOD) for stack in stacks}
        first_day = (min(since.values()) - _LOG_PERIOD).date().isoformat()
        times: dict[StackId, float] = {}
        try:
            for item in list_log(self._reports, SCAN_LOG, first_day):
                if item.stack in since and item.written_at >= since[item.stack].timestamp():
                    times[item.stack] = max(item.written_at, times.get(item.stack, 0))
        except PublishError as error:
            self.errors.append(log_error(error))
            # Without the log, any change of a history may be a new finding.
            return {stack: self.modified[stack].timestamp() for stack in stacks}
        return times
