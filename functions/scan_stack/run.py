"""Runs a scan as a sequence of steps. A failure is stored and alerted before it is raised.

The scan holds a lease, which also passes what it could not save to the next scan.
"""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import DriftwardenError, PublishError
from driftwarden.core.stacks import StackRef
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.sent import SentLog
from driftwarden.findings.storage.scan_lease import (
    NOTHING_UNSAVED,
    LeaseAcquired,
    LeaseHeld,
    UnsavedUpdates,
    acquire_lease,
    release_lease,
)
from driftwarden.notifications.outcome import DeliveryOutcome
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.scan.snapshots.store import SnapshotStore
from runtime.environment import ScannerEnvironment
from runtime.function import logger
from runtime.metrics import emit_scan_metrics
from runtime.scan_event import ScanEvent
from scan_stack.alerts import send_alerts
from scan_stack.comparison import describe_failure
from scan_stack.context import LambdaInvocation, ScanContext, create_context
from scan_stack.nested import forget_nested_stack, list_nested_stacks
from scan_stack.partial import (
    ScanSkipped,
    check_scan_needed,
    follows_revert,
    postpone_for_lease,
    schedule_rescan,
    skip_scan,
)
from scan_stack.pipeline import compare_stack
from scan_stack.response import ScanOutcome, build_response, combine_results
from scan_stack.sinks import export_findings
from scan_stack.storage import StoredScan, record_storage_errors, store_scan, store_snapshot

_TIMEOUT_ALERT_MARGIN: Final = timedelta(seconds=20)

_GRACE: Final = timedelta(seconds=5)
_LEASE_POLL_INTERVAL: Final = timedelta(seconds=5)
_HISTORY_NOT_SAVED: Final = Notice(
    kind="historyNotSaved",
    message="An earlier alert could not be recorded as sent. This alert replaces it.",
)


def run(event: ScanEvent, invocation: LambdaInvocation, environment: ScannerEnvironment) -> dict[str, Any]:
    """Scan the stack of a parsed event, and the stacks that are nested in a listed one."""
    deadline = datetime.now(UTC) + invocation.remaining
    pending = deque([event.ref])
    results: dict[StackRef, ScanOutcome] = {}
    while pending:
        target = pending.popleft()
        if target in results:
            continue
        request = event
        if target != event.ref:
            request = event.model_copy(update={"stack": target.name, "allow_destroyed": True})
        timed = replace(invocation, remaining=deadline - datetime.now(UTC))
        context = create_context(request, timed, environment, event.scan_target or event.stack)
        try:
            result = _scan_stack(context)
        except ScanSkipped as skipped:
            result = ScanOutcome(response=skip_scan(context, skipped))
        results[target] = result
        excluded = set(event.excluded_nested_stacks)
        pending.extend(ref for ref in result.nested_stacks if excluded.isdisjoint(ref.lineage))
    return combine_results(list(results.values()))


def _scan_stack(context: ScanContext) -> ScanOutcome:
    """Compare, store, export and alert. Raises `ScanSkipped` if the stack is not scanned now."""
    context, lease = _start_scan(context)
    # The lease carries what an earlier scan could not save, and passes on what this one cannot save.
    unsaved = NOTHING_UNSAVED
    if lease:
        unsaved = lease.unsaved
    snapshots = SnapshotStore(
        get_default_clients(), context.bucket, context.environment.snapshot_key_arn, unsaved.findings
    )
    nested: Sequence[StackRef] = ()
    try:
        with _alert_before_timeout(context, unsaved):
            comparison = compare_stack(context, snapshots)
        nested = comparison.nested_stacks
        children = []
        if context.tracks_nested:
            children = [ref.name for ref in nested]
        stored = store_scan(context, comparison, children, unsaved)
        stored = export_findings(context, comparison, stored)
        snapshot_errors = store_snapshot(snapshots, stored.report.document)
        stored = record_storage_errors(stored, snapshots, {**comparison.storage_errors, **snapshot_errors})
        alerts = send_alerts(context, stored, comparison.rules)
        unsaved = _collect_unsaved(unsaved, stored, alerts)
        document = stored.report.document
        schedule_rescan(context.event, document, stored.history.content)
        _emit_metrics(context, document)
        nested = list_nested_stacks(context, nested, stored)
        if document.destroyed and not (stored.errors or alerts.errors):
            forget_nested_stack(context)
        return ScanOutcome(response=build_response(stored, alerts), nested_stacks=nested)
    except DriftwardenError as error:
        return ScanOutcome(error=error, nested_stacks=nested)
    finally:
        _release_lease(context, lease, unsaved)


def _start_scan(context: ScanContext) -> tuple[ScanContext, LeaseAcquired | None]:
    """Return the lease, with a new context if the scan had to wait for it. Raises `ScanSkipped`."""
    logger.append_keys(account=context.stack.account, region=context.stack.region, stack=context.stack.name)
    with suppress(DriftwardenError):  # The scan reports an unreadable history.
        check_scan_needed(context)
    held = _acquire_lease(context)
    if isinstance(held, LeaseHeld) and follows_revert(context):
        context, held = _wait_for_lease(context, held)
    if isinstance(held, LeaseHeld):
        postpone_for_lease(context.event, held)
        return context, None
    return context, held


def _emit_metrics(context: ScanContext, document: ScanReport) -> None:
    """Emit the metrics of a full scan. A failed one has its own alert, so it is no missed scan."""
    if not document.is_partial:
        seconds = (datetime.now(UTC) - context.metadata.started).total_seconds()
        emit_scan_metrics(document, seconds, context.environment.metrics)


@contextmanager
def _alert_before_timeout(context: ScanContext, unsaved: UnsavedUpdates) -> Iterator[None]:
    """Store and alert a failure shortly before Lambda terminates the function."""

    def report_timeout() -> None:
        logger.error("Scan is about to time out")
        error = TimeoutError(
            "The scan did not finish before the Lambda timeout. Look for throttling or network errors in "
            "the function's log."
        )
        failure = describe_failure(context, error)
        send_alerts(context, store_scan(context, failure, (), unsaved), failure.rules)

    remaining = context.invocation.remaining
    margin = min(_TIMEOUT_ALERT_MARGIN, remaining / 4)
    timer = threading.Timer((remaining - margin).total_seconds(), report_timeout)
    timer.daemon = True
    timer.start()
    try:
        yield
    finally:
        timer.cancel()


def _acquire_lease(context: ScanContext) -> LeaseAcquired | LeaseHeld | None:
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


def _wait_for_lease(
    context: ScanContext, holder: LeaseHeld
) -> tuple[ScanContext, LeaseAcquired | LeaseHeld | None]:
    """Retry for up to half of the function's time. Return the last attempt's context and result."""
    deadline = context.metadata.started + context.invocation.remaining
    for _ in range(context.invocation.remaining / 2 // _LEASE_POLL_INTERVAL):
        time.sleep(_LEASE_POLL_INTERVAL.total_seconds())
        invocation = replace(context.invocation, remaining=deadline - datetime.now(UTC))
        context = create_context(context.event, invocation, context.environment, context.root.name)
        held = _acquire_lease(context)
        if not isinstance(held, LeaseHeld):
            return context, held
    return context, holder


def _release_lease(context: ScanContext, lease: LeaseAcquired | None, unsaved: UnsavedUpdates) -> None:
    """Release a lease. If that fails, it expires."""
    try:
        if lease:
            release_lease(context.bucket, context.stack, lease, unsaved)
    except PublishError as error:
        logger.warning("%s", error)


def _collect_unsaved(
    previous: UnsavedUpdates, scan: StoredScan, alerts: DeliveryOutcome[FindingHistory]
) -> UnsavedUpdates:
    """Return what the next scan must add to the history. `previous` is what this scan had to add."""
    history = scan.history.content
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
        sent=SentLog(sinks=sinks, incidents=alerts.unsaved_incidents),
    )
