"""Scope and timing of partial scans, which CloudTrail write events or a fleet's marks trigger."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import PublishError
from driftwarden.core.model import StackId, StackState
from driftwarden.core.selector import ResourceSelector
from driftwarden.findings.schedule import MAX_QUIET_SCANS
from driftwarden.findings.store import load_history
from driftwarden.fleet.settings import ScannerSettings
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.resources.skipped import should_read
from driftwarden.scan.change_events.queue import POSTPONE_MINUTES, postpone_scan
from driftwarden.scan.event_sources import list_event_sources
from runtime.function import logger
from runtime.scan_event import ResourceWriteEntry, ScanEvent

MAX_POSTPONEMENTS: Final = len(POSTPONE_MINUTES)
"""After this many postponements, the scan runs even during a deployment."""
_SETTINGS: Final = ScannerSettings.model_fields.keys() - {"source"}
_MAX_WAIT_MINUTES: Final = 120
"""An hourly schedule with its flexible window. With a rarer one, every event starts a scan."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SkippedScan:
    """A decision not to scan now. With `retry_later`, the request is queued again."""

    reason: str
    retry_later: bool = False


def postpone(event: ScanEvent, writes: Sequence[ResourceWriteEntry], queue: str) -> None:
    """Queue a later scan of the written resources. Raises `PublishError` if that fails."""
    update = {"touched": writes, "postponed": event.postponed + 1, "services": [], "deadline": None}
    retry = event.model_copy(update=update)
    request = retry.model_dump(mode="json", by_alias=True, exclude=_SETTINGS, exclude_none=True)
    postpone_scan(get_default_clients(), queue, request, event.postponed)


def schedule_rescan(event: ScanEvent, document: ScanReport, deferred_ids: Sequence[str]) -> None:
    """Queue a rescan of deferred findings and side effects. If that fails, a scheduled scan reads them."""
    writes = [
        ResourceWriteEntry.model_validate({"logicalId": name, "at": document.started_at})
        for name in (*deferred_ids, *document.side_effects)
    ]
    if not (writes and (queue := event.changes_queue)):
        return
    # Side effects are rechecked after 15 minutes, so the shorter delays are skipped.
    attempt = max(event.postponed, 0 if deferred_ids else POSTPONE_MINUTES.index(15))
    try:
        if attempt < MAX_POSTPONEMENTS:
            postpone(event.model_copy(update={"postponed": attempt}), writes, queue)
    except PublishError as error:
        logger.warning("%s", error)


def leave_to_next_run(
    event: ScanEvent, bucket: ReportBucket, stack: StackId, now: datetime
) -> SkippedScan | None:
    """Return a `SkippedScan` if the run is out of time, or the stack's events keep showing nothing new."""
    if event.deadline and now > event.deadline:
        return SkippedScan(reason="the run is out of time, so the next run scans this stack first")
    can_wait = event.has_events or event.scan_interval_minutes <= _MAX_WAIT_MINUTES
    is_new_event = event.touched and not event.postponed
    if is_new_event and can_wait and load_history(bucket, stack).history.quiet_scans >= MAX_QUIET_SCANS:
        return SkippedScan(reason="recent events changed nothing, so these wait for the next scheduled scan")
    return None


def postpone_if_deploying(event: ScanEvent, deploying: str) -> SkippedScan | None:
    """Return a `SkippedScan` if a partial scan should wait for a deployment to update the state."""
    if event.touched and deploying and event.postponed < MAX_POSTPONEMENTS:
        return SkippedScan(reason=deploying, retry_later=True)
    return None


def select_resources(event: ScanEvent, state: StackState) -> ResourceSelector | SkippedScan:
    """Select the resources to scan, ignoring writes that belong to the last deployment.

    Returns:
        The selector (empty for a full scan), or a `SkippedScan` if no relevant write remains.
    """
    if event.services:
        marked = [name for name, found in _list_sources(state).items() if found.intersection(event.services)]
        return ResourceSelector(paths=dict.fromkeys(marked, ()))
    if not event.touched:
        return ResourceSelector()
    paths: dict[str, tuple[()]] = {
        write.logical_id: ()
        for write in event.touched
        if write.logical_id in state.records and not (write.deployer and _is_before_deploy(write.at, state))
    }
    return (
        ResourceSelector(paths=paths)
        if paths
        else SkippedScan(reason="these changes were made by the last deploy")
    )


def list_read_services(event: ScanEvent, state: StackState) -> set[str]:
    """Return each `eventSource` of which the scan reads all resources."""
    if event.touched:
        return set()
    services = set[str]().union(*_list_sources(state).values())
    return services.intersection(event.services) or services


def _list_sources(state: StackState) -> dict[str, frozenset[str]]:
    records = (record for record in state.records.values() if should_read(record.resource_type))
    return {record.logical_id: list_event_sources(record.resource_type) for record in records}


def _is_before_deploy(at: datetime, state: StackState) -> bool:
    deployed = state.origin.last_modified
    return bool(deployed and at <= datetime.fromisoformat(deployed).astimezone(UTC) + timedelta(seconds=1))
