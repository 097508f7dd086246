"""Selects the stacks that a run skips, because change events keep their findings current."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from typing import Final

from coordinate_fleet.event import FleetEnvironment, FleetEvent
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import StackId
from driftwarden.fleet.inventory import FleetMember
from driftwarden.reports.history.schedule import FULL_SCAN_INTERVAL, is_scan_due
from driftwarden.reports.history.store import load_history
from driftwarden.reports.storage.s3 import ReportBucket
from runtime.scan_event import is_scheduled_request

_MAX_WORKERS: Final = 16


def find_skipped_stacks(
    event: FleetEvent, environment: FleetEnvironment, bucket: ReportBucket, members: Sequence[FleetMember]
) -> set[StackId]:
    """Return the stacks that need no full scan now. A run that a person started skips none."""
    # With rarer runs, a skipped stack would wait much longer than a day.
    is_frequent = 2 * timedelta(minutes=event.interval_minutes) <= FULL_SCAN_INTERVAL
    if not (is_frequent and is_scheduled_request(event.execution_input)):
        return set()
    now, candidates = format_timestamp(datetime.now(UTC)), [member for member in members if member.has_events]

    def is_due(member: FleetMember) -> bool:
        history = load_history(bucket, member.stack_id).history
        return is_scan_due(history, member.revision, now, environment.reminders)

    with ThreadPoolExecutor(_MAX_WORKERS) as pool:
        return {
            m.stack_id for m, due in zip(candidates, pool.map(is_due, candidates), strict=True) if not due
        }
