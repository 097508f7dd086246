"""Reads from CloudTrail event history which services were written to in an account and region.

A write marks its service. The mark applies to a stack until a scan that started later has read the service.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from pydantic import Field

from driftwarden.core.errors import DriftwardenError
from driftwarden.core.formatting.timestamps import format_precise_timestamp, format_timestamp, parse_timestamp
from driftwarden.core.json_model import Timestamp
from driftwarden.core.versioned import ExtensibleModel
from driftwarden.findings.model import EVENT_HISTORY_LAG
from driftwarden.scan.attribution.operations import is_configuration_change
from driftwarden.scan.event_history import ALL_WRITES, EventHistoryError, EventPager
from driftwarden.scan.event_sources import get_source_region, list_written_sources

MAX_PAGES: Final = 200
"""An hour and the overlap take 125 pages at 5,000 records an hour."""
_MAX_EVENT_IDS: Final = 500
"""An event whose id is not kept marks its service once more."""
_MAX_SERVICES: Final = 1_000
"""More than AWS has. A request to tag resources can name any service."""
_READ_LAG: Final = timedelta(seconds=60)
"""Reads can lag behind a write, by this much for SQS (SetQueueAttributes API reference)."""


class RegionMarks(ExtensibleModel):
    """What the event history of one account and region has shown. It has no request parameters.

    Attributes:
        read_until: End of the last window.
        event_ids: The writes that the next window repeats.
        services: When a new write was last seen, by `eventSource`.
        unknown_at: When a window was last missing or incomplete, which marks every service.
        problem: Why the last window is incomplete.
    """

    key_fields = ("account", "region")

    account: str
    region: str
    read_until: Timestamp
    event_ids: list[str] = Field(default=[])
    services: dict[str, str] = Field(default={})
    unknown_at: str = ""
    problem: str = ""


def read_marks(
    pager: EventPager, account: str, region: str, previous: RegionMarks | None, deadline: float
) -> RegionMarks:
    """Add the writes since the previous window. A failed or incomplete read is returned in `problem`.

    Args:
        pager: Sends the account's requests.
        account: Id of the account.
        region: The region whose event history is read.
        previous: The result of the previous run, if it has one.
        deadline: No request starts after this `time.monotonic` value.
    """
    now = datetime.now(UTC)
    until, repeated, recent = map(format_timestamp, (now, now - EVENT_HISTORY_LAG, now - _READ_LAG))
    before = previous or RegionMarks(account=account, region=region, read_until=until)
    since = min(parse_timestamp(before.read_until), now) - EVENT_HISTORY_LAG
    known, event_ids, written, problem = set(before.event_ids), [], set[str](), ""
    try:
        for record in _iter_writes(pager, region, since, now, deadline):
            at, event_id = str(record.get("eventTime", until)), str(record.get("eventID") or "")
            # This run's scan may not see a recent write yet, so the write counts as new again later.
            key = f"{event_id} recent" if at > recent else event_id
            if key not in known:
                written |= list_written_sources(record)
            if not record.get("eventSource") or len(written) + len(before.services) > _MAX_SERVICES:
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
            "unknown_at": seen_at if problem or not previous else before.unknown_at,
            "problem": problem,
        }
    )


def _iter_writes(
    pager: EventPager, region: str, since: datetime, until: datetime, deadline: float
) -> Iterator[Mapping[str, Any]]:
    pages = pager.iter_pages(region, ALL_WRITES, since=since, until=until)
    for _ in range(MAX_PAGES):
        if time.monotonic() >= deadline:
            raise EventHistoryError("Event history could not be read in time")
        page = next(pages)
        yield from filter(is_configuration_change, page.records)
        if page.is_last:
            return
    raise EventHistoryError(f"Event history has more than {MAX_PAGES} pages of writes since the last run")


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
