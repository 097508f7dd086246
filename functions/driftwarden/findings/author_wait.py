"""Decides whether the alert about an edit can wait until CloudTrail event history shows its author.

The next scan looks the author up again. For example, a new edit can wait for an hourly scan, but not for a
daily one.
"""

from __future__ import annotations

from datetime import timedelta
from typing import Final

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.findings.edits import AuthorState, Edit
from driftwarden.findings.evidence import ScanEvidence
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import EVENT_HISTORY_LAG
from driftwarden.findings.revisions import MAX_DEFERRAL

_HOURLY_INTERVAL: Final = timedelta(minutes=75)
"""The longest time between the runs of an hourly schedule, which has a flexible window."""


def can_wait_for_author(edit: Edit, before: FindingHistory, evidence: ScanEvidence) -> bool:
    """Return whether the author is pending, and the next scan is soon enough to decide.

    The wait depends on the edit's age:

    1. Older than `EVENT_HISTORY_LAG`: only if the next lookup comes before `MAX_DEFERRAL` ends.
    2. Younger, but a second full scan still finds no role: only if scans are frequent.
    3. Otherwise: if scans are at least hourly.
    """
    author = edit.author
    if author is None or author.state is not AuthorState.PENDING:
        return False

    now = evidence.document.finished_at
    next_scan_within = evidence.inputs.next_scan_within
    if has_elapsed(edit.seen_at, now, EVENT_HISTORY_LAG):
        next_lookup = max(next_scan_within, EVENT_HISTORY_LAG)
        return not has_elapsed(edit.seen_at, now, MAX_DEFERRAL - next_lookup)
    is_second_full_scan = not evidence.document.is_partial and edit.seen_at <= before.scanned_at
    if is_second_full_scan and not author.role:
        # Only frequent scans may wait for several runs. Zero means that the interval is unknown.
        return timedelta() < next_scan_within < EVENT_HISTORY_LAG
    return next_scan_within <= _HOURLY_INTERVAL
