"""Updates the marks of an account and region from event history, and applies them to a stack."""

from __future__ import annotations

import heapq
from collections import defaultdict
from collections.abc import Collection, Mapping
from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.core.errors import DriftwardenError
from driftwarden.core.formatting.timestamps import (
    Window,
    format_precise_timestamp,
    format_timestamp,
    parse_timestamp,
    shift_timestamp,
    subtract_windows,
)
from driftwarden.findings.model import EVENT_HISTORY_LAG
from driftwarden.scan.cloudtrail.event_history import EventHistory, EventHistoryError
from driftwarden.scan.cloudtrail.event_sources import get_source_region, list_written_sources
from driftwarden.scan.cloudtrail.marks import RegionMarks, list_record_marks

_MAX_GAPS: Final = 5
"""Limits the windows of each service, because every scanner loads the marks of all regions."""
_MAX_EVENT_IDS: Final = 500
"""An event whose id is not kept marks its service once more."""
_MAX_SERVICES: Final = 1_000
"""More than AWS has. A request to tag resources can name any service."""
_READ_LAG: Final = timedelta(seconds=60)
"""Reads can lag behind a write, by this much for SQS (SetQueueAttributes API reference)."""


def read_marks(history: EventHistory, account: str, region: str, previous: RegionMarks | None) -> RegionMarks:
    """Add the writes since the previous run. A failed or incomplete read is returned in `problem`."""
    now = datetime.now(UTC)
    until, repeated, recent = map(format_timestamp, (now, now - EVENT_HISTORY_LAG, now - _READ_LAG))
    before = previous or RegionMarks(account=account, region=region, read_until=until)
    since = shift_timestamp(min(before.read_until, until), -EVENT_HISTORY_LAG)
    covered = before.covered
    known = set(before.event_ids)
    event_ids = []
    written = set[str]()
    problem = ""
    writes = defaultdict(set, {source: set(windows) for source, windows in before.writes.items()})
    try:
        for record in history.iter_writes(region, (since, shift_timestamp(until))):
            at = str(record.get("eventTime", until))
            event_id = str(record.get("eventID") or "")
            # This run's scan may not see a recent write yet, so the write counts as new again later.
            key = f"{event_id} recent" if at > recent else event_id
            if key not in known:
                written |= list_record_marks(record)
            for source in list_written_sources(record):
                writes[source].add((at, shift_timestamp(at)))
            if not record.get("eventSource") or len(writes) > _MAX_SERVICES:
                problem = "Event history has writes to unknown services"
                break
            if event_id and at >= repeated:
                event_ids.append(key)
    except (EventHistoryError, DriftwardenError) as error:
        problem = str(error)
    seen_at = format_precise_timestamp(datetime.now(UTC))
    return before.model_copy(
        update={
            "read_until": until,
            "event_ids": event_ids[:_MAX_EVENT_IDS],
            "services": {} if problem else before.services | dict.fromkeys(sorted(written), seen_at),
            "unknown_at": seen_at if problem or not covered else before.unknown_at,
            "problem": problem,
            "covered": (until if problem else covered[0] if covered else since, until),
            "writes": {} if problem else {name: _merge(writes[name], now) for name in sorted(writes)},
        }
    )


def _merge(windows: Collection[Window], now: datetime) -> list[Window]:
    """Keep only the gaps that are longest for their age, because scans mostly ask about recent times."""

    def rate_gap(gap: Window) -> float:
        start, end = map(parse_timestamp, gap)
        return (end - start) / (abs(now - start) + EVENT_HISTORY_LAG)

    whole = (min(windows)[0], max(end for _, end in windows))
    return subtract_windows(whole, heapq.nlargest(_MAX_GAPS, subtract_windows(whole, windows), key=rate_gap))


def list_marked_services(
    read_at: Mapping[str, str], region: str, marks: Mapping[str, RegionMarks]
) -> list[str] | None:
    """Return the services of a stack that must be read again, or None if the whole stack must.

    Args:
        read_at: When a scan of the stack last read each `eventSource` (see `FindingHistory.services`).
        region: The stack's region.
        marks: The marks of the stack's account, by region. Every service of a missing region is marked.
    """
    if region not in marks or any(at < marks[region].unknown_at for at in read_at.values()):
        return None
    return [
        source
        for source, at in sorted(read_at.items())
        if (found := marks.get(get_source_region(source, region))) is None
        # Cloud Control logs a write to a global service in the caller's region.
        or at < max(found.unknown_at, found.services.get(source, ""), marks[region].services.get(source, ""))
    ]
