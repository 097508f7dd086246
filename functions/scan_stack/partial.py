"""Scope and timing of partial scans, which CloudTrail write events trigger."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.model import StackState
from driftwarden.core.selector import ResourceSelector
from driftwarden.scan.change_events.queue import POSTPONE_MINUTES, postpone_scan
from runtime.scan_event import ResourceWriteEntry, ScanEvent

MAX_POSTPONEMENTS: Final = len(POSTPONE_MINUTES)
"""After this many postponements, the scan runs even during a deployment."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SkippedScan:
    """A decision not to scan now. With `retry_later`, the request is queued again."""

    reason: str
    retry_later: bool = False


def postpone(event: ScanEvent, writes: Sequence[ResourceWriteEntry], queue: str) -> None:
    """Queue a later scan of the written resources. Raises `PublishError` if that fails."""
    retry = event.model_copy(update={"touched": writes, "postponed": event.postponed + 1})
    request = retry.model_dump(mode="json", by_alias=True, exclude_none=True)
    postpone_scan(get_default_clients(), queue, request, event.postponed)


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
        else SkippedScan(reason="these changes were made by the last deployment")
    )


def list_unsettled_writes(event: ScanEvent, state: StackState) -> list[ResourceWriteEntry]:
    """Return the writes to read once more if their first scan alerts nothing and the next is a day away.

    Reads can lag behind a write: by up to 60 seconds for SQS (SetQueueAttributes API reference).
    """
    is_first = event.has_events and not event.postponed
    return [write for write in event.touched if is_first and not _is_before_deploy(write.at, state)]


def _is_before_deploy(at: datetime, state: StackState) -> bool:
    deployed = state.origin.last_modified
    return bool(deployed and at <= datetime.fromisoformat(deployed).astimezone(UTC) + timedelta(seconds=1))
