"""Decides whether the alert about an edit can wait until CloudTrail event history shows its author.

The next scan looks the author up again. For example, a new edit can wait for an hourly scan, but not for a
daily one.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Final

from driftwarden.core.formatting.timestamps import EPOCH, has_elapsed, is_before
from driftwarden.findings.model.finding import EVENT_HISTORY_LAG, FindingState, Revision, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.findings.tracking.revisions import MAX_HOLD

_HOURLY_INTERVAL: Final = timedelta(minutes=75)
"""The longest time between the runs of an hourly schedule, which has a flexible window."""


def can_wait_for_author(revision: Revision, before: FindingHistory, scan: IndexedScan) -> bool:
    """Return whether CloudTrail can still change the author, and the next scan is soon enough to decide.

    That can be so even if a person is already named, because another writer may still appear. The scans
    must be at least hourly, with two exceptions that keep an alert from waiting for a second hour:

    - For a revision older than `EVENT_HISTORY_LAG`, the next lookup must come before `MAX_HOLD` ends.
    - If a second full scan still finds no role, the scans must be minutes apart.
    """
    author = revision.author
    if author is None or author.confirmed_role or author.query is None:
        return False
    if author.lookup_error == "denied":
        return False  # The next lookup will be denied too.

    now = scan.document.finished_at
    next_scan_within = scan.inputs.next_scan_within
    if has_elapsed(revision.seen_at, now, EVENT_HISTORY_LAG):
        next_lookup = max(next_scan_within, EVENT_HISTORY_LAG)
        return not has_elapsed(revision.seen_at, now, MAX_HOLD - next_lookup)
    was_seen = not is_before(before.scanned_at, revision.seen_at)
    is_second_full_scan = not scan.document.is_partial and was_seen
    if is_second_full_scan and not author.role:
        # Only frequent scans may wait for several runs. Zero means that the interval is unknown.
        return timedelta() < next_scan_within < EVENT_HISTORY_LAG
    return next_scan_within <= _HOURLY_INTERVAL


def is_trail_record_late(revision: Revision, now: datetime) -> bool:
    """Return whether no lookup has shown an edit yet, and it is too early to call that unknown."""
    if revision.author is None:
        return False
    if revision.author.is_postponed:
        return True
    return revision.author.lacks_trail_record and not has_elapsed(revision.seen_at, now, EVENT_HISTORY_LAG)


def awaits_author(history: FindingHistory, finding: TrackedFinding) -> bool:
    """Return whether another scan is needed, because the sender or a rule waits for a finding's author."""
    author = finding.attribution.author
    if author and author.query and author.lacks_trail_record and was_undone_without_revision(finding):
        # Only the record shows whether the caller of a change event set this value during the deploy.
        is_recent = not has_elapsed(author.query.seen_at, history.updated_at or EPOCH, MAX_HOLD)
        if is_recent and any(writer.is_manual for writer in author.writers):
            return True

    revisions = finding.revisions
    latest = revisions.find(revisions.number)
    if finding.is_open and latest and latest.trusted_roles:
        # A value whose author was confirmed after the rules were applied is hidden by the next scan.
        is_recent = not has_elapsed(latest.seen_at, history.updated_at or latest.seen_at, MAX_HOLD)
        if latest.can_wait or (latest.is_trusted and is_recent):
            return True

    sent = history.sent.alerts.get(revisions.id)
    for revision in revisions.recent:
        is_needed = (
            sent is None or revision.number > sent.revision or revision.number in sent.pending_revisions
        )
        if revision.can_wait and is_needed:
            return True
    return False


def was_undone_without_revision(finding: TrackedFinding) -> bool:
    """Return whether drift that was seen only during a deploy ended before it got a revision."""
    if not (finding.evidence.is_provisional and finding.assessment.is_drift):
        return False
    if finding.state not in (FindingState.RESOLVED, FindingState.OVERWRITTEN):
        return False
    recent = [
        revision for revision in finding.revisions.recent if revision.seen_at >= finding.timeline.first_seen
    ]
    return all(revision.live_hash != finding.live_hash for revision in recent)


def has_postponed_lookup(history: FindingHistory) -> bool:
    """Return whether another scan must look up an author. That of an unreadable value has to wait."""
    findings = [finding for finding in history.findings if finding.state is not FindingState.UNKNOWN]
    authors = [revision.author for finding in findings for revision in finding.revisions.recent]
    authors += [finding.attribution.author for finding in history.suppressed if finding.assessment.rule_roles]
    return any(author and author.is_postponed for author in authors)
