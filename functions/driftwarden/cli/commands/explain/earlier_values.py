"""Loads the values of a finding that a later edit, a stack update or a revert has replaced."""

from datetime import datetime

from driftwarden.core.findings import Finding, StackReport
from driftwarden.responses.stored import StoredFinding
from driftwarden.storage.latest import load_reports_at
from driftwarden.storage.s3 import ReportBucket


def load_earlier_values(
    bucket: ReportBucket, stored: StoredFinding, current: StackReport
) -> list[tuple[datetime, Finding | None]]:
    """Return the recent values that `current` lacks, newest first, each with the time of a scan that saw it.

    The finding is None if that scan's report is no longer stored.

    Raises:
        PublishError: A report could not be read.
    """
    tracked = stored.tracked
    if tracked is None or tracked.scan_problem:
        return []
    # An accepted or ignored finding has no revisions. Those from when it was open are in another entry.
    known = stored.history.findings if stored.history else ()
    entries = (item for item in known if item.key == tracked.key)
    times = {
        revision.live_hash: revision.seen_at
        for entry in entries
        for revision in entry.revisions.recent
        if revision.live_hash not in ("", tracked.live_hash)
    }
    reports = load_reports_at(bucket, stored.stack, times.values())
    values: list[tuple[datetime, Finding | None]] = []
    for time, report in reports.items():
        findings = report.findings if report else ()
        values.append((time, next((item for item in findings if item.id == stored.id), None)))

    last = stored.finding
    if last is None or all((item.id, item.live) != (last.id, last.live) for item in current.findings):
        values.append((tracked.timeline.last_seen, last))
    return sorted(values, key=lambda pair: pair[0], reverse=True)
