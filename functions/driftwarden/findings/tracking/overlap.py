"""Applies a scan that ends after a later one has stored its findings.

Two scans of a stack overlap if one could not take the lease. For example, the first reads a closed port and
is slow. Someone opens the port, and the second scan alerts. The first must not close that finding now. It
only adds the edits that no other scan has recorded, and the next scan checks whether they are still live.
"""

from collections.abc import Sequence
from datetime import UTC, datetime

from driftwarden.core.formatting.timestamps import format_precise_timestamp
from driftwarden.core.model_copy import copy_with
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory, to_active_notice
from driftwarden.reports.document import ScanReport


def is_overtaken(history: FindingHistory, started: datetime) -> bool:
    """Return whether the history has a scan that started later. A time in the future does not count."""
    now = datetime.now(UTC)
    return format_precise_timestamp(started) < history.last_start <= format_precise_timestamp(now)


def add_missed_edits(
    stored: FindingHistory, applied: FindingHistory, document: ScanReport, known: Sequence[TrackedFinding]
) -> FindingHistory:
    """Return the history of the later scan, with the values that only the earlier scan saw.

    Args:
        stored: What the later scan stored.
        applied: That history after the earlier scan, as if the scans had run in the other order.
        document: The earlier scan's report.
        known: The findings that were open before it read the resources.
    """
    seen = {finding.fingerprint for finding in (*known, *stored.open_findings, *stored.suppressed)}
    seen.update(
        item.fingerprint for item in stored.findings if item.timeline.last_seen >= document.started_at
    )
    findings = {finding.key: finding for finding in stored.findings}
    for finding in applied.open_findings:
        if not finding.scan_problem and finding.fingerprint not in seen:
            findings[finding.key] = finding
    active = set(map(to_active_notice, stored.active_notices))  # Earlier releases stored whole notices.
    notices = [notice for notice in document.notices if to_active_notice(notice) not in active]
    return copy_with(stored, findings=list(findings.values())).add_notices(notices)
