"""Runs a scan as a sequence of steps. A failure is stored and alerted before it is raised."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any, Final

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import DriftwardenError, PublishError
from driftwarden.core.model import StackId, StackRef
from driftwarden.findings.scan_lease import NOTHING_UNSAVED, LeaseHeld, UnsavedUpdates
from driftwarden.reports.document import ScanReport
from driftwarden.scan.snapshots.store import SnapshotStore
from runtime.environment import ScannerEnvironment
from runtime.function import logger
from runtime.metrics import emit_scan_metrics
from runtime.scan_event import ScanEvent
from scan_stack import lease
from scan_stack.alerts import send_alerts
from scan_stack.comparison import describe_failure
from scan_stack.context import Invocation, ScanContext, create_context
from scan_stack.nested import scan_with_nested, track_nested_stacks
from scan_stack.partial import ScanSkipped, check_scan_needed, schedule_rescan, skip_scan
from scan_stack.pipeline import compare_stack
from scan_stack.response import build_response
from scan_stack.sinks import export_findings
from scan_stack.storage import store_scan

_TIMEOUT_ALERT_MARGIN: Final = timedelta(seconds=20)


def run(event: ScanEvent, invocation: Invocation, environment: ScannerEnvironment) -> dict[str, Any]:
    """Scan the stack of a parsed event, and the stacks that are nested in a listed one."""
    deadline = datetime.now(UTC) + invocation.remaining

    def scan(target: StackRef, nested: list[StackRef]) -> dict[str, Any]:
        request = event
        if target != event.ref:
            request = event.model_copy(update={"stack": target.name, "allow_destroyed": True})
        timed = replace(invocation, remaining=deadline - datetime.now(UTC))
        root = event.scan_target or event.stack
        context = create_context(request, timed, environment, root)
        try:
            return _scan_stack(context, nested)
        except ScanSkipped as skipped:
            return skip_scan(context, skipped)

    return scan_with_nested(event.ref, scan, event.excluded_nested_stacks)


def _scan_stack(context: ScanContext, nested: list[StackRef]) -> dict[str, Any]:
    """Compare, store, export and alert. Raises `DriftwardenError` if the scan or its delivery fails."""
    logger.append_keys(account=context.stack.account, region=context.stack.region, stack=context.stack.name)
    with suppress(DriftwardenError):  # The scan reports an unreadable history.
        check_scan_needed(context)
    held = lease.acquire(context)
    if isinstance(held, LeaseHeld):
        reason = f"scan {held.scan_id} of this stack is running; its lease expires at {held.expires}"
        raise ScanSkipped(reason=reason, retry_later=context.event.is_event_scan)

    # The lease carries what an earlier scan could not save, and passes on what this one cannot save.
    unsaved = NOTHING_UNSAVED
    if held:
        unsaved = held.unsaved
    snapshots = SnapshotStore(
        get_default_clients(),
        context.bucket,
        context.environment.snapshot_key_arn,
        unsaved.findings,
        partial(_list_fleet_stacks, context),
    )
    try:
        with _alert_before_timeout(context, unsaved):
            comparison = compare_stack(context, snapshots)
        nested.extend(comparison.nested_stacks)
        children = []
        if context.tracks_nested:
            children = [ref.name for ref in nested]
        stored = store_scan(context, comparison, children, unsaved)
        stored = export_findings(context, comparison, stored)
        alerts = send_alerts(context, stored, comparison.rules)
        unsaved = lease.collect_unsaved(unsaved, stored, alerts)
        document = stored.report.document
        _save_snapshot(snapshots, document, is_history_saved=stored.history.is_saved)
        schedule_rescan(context.event, document, stored.history.record)
    finally:
        lease.release(context, held, unsaved)
    _emit_metrics(context, document)
    is_recorded = not (stored.errors or alerts.errors)
    track_nested_stacks(context, document, stored.history.record, nested, is_recorded=is_recorded)
    return build_response(stored, alerts)


def _list_fleet_stacks(context: ScanContext) -> list[StackId]:
    if not context.event.fleet:
        return []
    # Imported lazily: the scanners of listed stacks do not need it.
    from runtime.inventory_cache import load_cached_inventory

    return [member.stack_id for member in load_cached_inventory(context.bucket, context.event.fleet).members]


def _save_snapshot(snapshots: SnapshotStore, document: ScanReport, *, is_history_saved: bool) -> None:
    """Save only outside a deployment, when live values are a reliable baseline."""
    if document.error or document.during_deployment or document.destroyed:
        return
    if snapshots.handovers and not is_history_saved:
        return  # Their old stack must keep the findings until this one has stored them.
    try:
        snapshots.save(is_partial=document.is_partial)
    except PublishError as error:
        # The next scan repeats the write.
        logger.warning("%s", error)


def _emit_metrics(context: ScanContext, document: ScanReport) -> None:
    """Emit the metrics of a full scan. The missed-scan alarm must not fire for what has its own alert."""
    is_explained = document.error and (document.destroyed or document.is_role_denied)
    if is_explained or not (document.error or document.is_partial):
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
