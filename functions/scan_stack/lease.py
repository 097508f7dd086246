"""The scan lease, which also passes what a scan could not save to the next one."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.core.errors import PublishError
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.scan_lease import (
    LeaseAcquired,
    LeaseHeld,
    UnsavedUpdates,
    acquire_lease,
    release_lease,
)
from driftwarden.findings.sent import SentRecord
from driftwarden.notifications.outcome import DeliveryOutcome
from driftwarden.reports.document import Notice
from runtime.function import logger
from scan_stack.context import ScanContext
from scan_stack.storage import StoredScan

_GRACE: Final = timedelta(seconds=5)
_HISTORY_NOT_SAVED: Final = Notice(
    kind="historyNotSaved",
    message="An earlier alert could not be recorded in the finding history. This alert replaces it.",
)


def acquire(context: ScanContext) -> LeaseAcquired | LeaseHeld | None:
    """Return None if S3 fails, because a duplicate scan is better than no scan."""
    now = datetime.now(UTC)
    try:
        return acquire_lease(
            context.bucket,
            context.stack,
            scan_id=context.metadata.scan_id,
            now=now,
            expires=now + context.invocation.remaining + _GRACE,
            is_partial=context.event.is_event_scan,
        )
    except PublishError as error:
        logger.warning("Could not acquire the scan lease: %s", error)
        return None


def release(context: ScanContext, lease: LeaseAcquired | None, unsaved: UnsavedUpdates) -> None:
    """Release a lease. If that fails, it expires."""
    try:
        if lease:
            release_lease(context.bucket, context.stack, lease, unsaved)
    except PublishError as error:
        logger.warning("%s", error)


def collect_unsaved(
    previous: UnsavedUpdates, scan: StoredScan, alerts: DeliveryOutcome[FindingHistory]
) -> UnsavedUpdates:
    """Return what the next scan must add to the history. `previous` is what this scan had to add."""
    history = scan.history.record
    notices: list[Notice] = []
    if scan.report.document.is_partial:  # Only a full scan adds them to the history.
        notices.extend(previous.notices)

    findings = {}
    if not scan.history.is_saved:
        findings = {finding.key: finding for finding in previous.findings}
        if alerts.sent:
            notices.append(_HISTORY_NOT_SAVED)
        else:
            notices.extend(history.pending_notices)
    if scan.has_unsaved_findings:
        findings |= {finding.key: finding for finding in history.open_findings}

    sinks = {}
    if findings:
        sinks = history.sent.sinks
    return UnsavedUpdates(
        notices=tuple(dict.fromkeys(notices)),
        findings=tuple(findings.values()),
        sent=SentRecord(sinks=sinks, incidents=alerts.unsaved_incidents),
    )
