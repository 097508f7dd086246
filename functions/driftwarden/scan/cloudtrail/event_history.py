"""Reads the writes in CloudTrail event history, to learn what changed and who changed it.

Terms:
    window: A (start, end) pair of ISO 8601 timestamps.
    budget: The number of pages that one `EventHistory` may read in total, because LookupEvents is slow.
    marks: What scheduled runs stored about the services that had writes in a region. They show in which
        windows a service was idle, so that those need no search.
"""

from __future__ import annotations

import json
import math
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import timedelta
from functools import cached_property
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import ACCESS_DENIED_CODES, get_error_code
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import Window, parse_timestamp, shift_timestamp, subtract_windows
from driftwarden.scan.cloudtrail.attribution.operations import is_configuration_change
from driftwarden.scan.cloudtrail.event_sources import get_event_region, get_event_source
from driftwarden.scan.cloudtrail.marks import RegionMarks

MAX_PAGES: Final = 200
"""At 5,000 records an hour, a search of one hour and its overlap with the previous search takes 125 pages."""
REQUEST_INTERVAL_SECONDS: Final = 1.0
"""Half of the quota of two requests per second per account and region (LookupEvents API reference)."""
_MAX_NAME_SEARCHES: Final = 15
EVENT_RETENTION: Final = timedelta(days=90)

TrailRecord = Mapping[str, Any]
"""A CloudTrail record. Its request parameters can contain secrets, so it is never stored."""


class EventHistoryError(Exception):
    """CloudTrail could not be read. The message says why."""


class LookupDeniedError(EventHistoryError):
    """The caller lacks cloudtrail:LookupEvents."""


class _BudgetExceededError(EventHistoryError):
    """A window has more pages than the budget or the deadline allows."""


class EventHistory:
    """Reads one account's event history. All reads share the budget. Use one instance for each thread.

    Args:
        clients: Clients for the account.
        deadline: No request starts after this `time.monotonic` value.
        load_marks: Returns the marks of all accounts. Called on first use.

    Attributes:
        error: The failure of a request. No further one is then sent.
    """

    def __init__(
        self,
        clients: Clients,
        deadline: float = math.inf,
        load_marks: Callable[[], Iterable[RegionMarks]] = tuple,
    ) -> None:
        self.clients = clients
        self._deadline = deadline
        self._load_marks = load_marks
        self._read_windows: dict[str, list[Window]] = defaultdict(list)
        self._trail_records: dict[str, dict[str, TrailRecord]] = defaultdict(dict)
        self._name_searches: set[tuple[str, Window]] = set()
        self.error: EventHistoryError | None = None
        self._next_request = 0.0
        self._pages = 0

    def iter_writes(
        self, region: str, window: Window, max_pages: int = MAX_PAGES, name: str = ""
    ) -> Iterator[TrailRecord]:
        """Like `iter_records`, but yield only the changes of a configuration."""
        return filter(is_configuration_change, self.iter_records(region, window, max_pages, name))

    def iter_records(
        self, region: str, window: Window, max_pages: int = MAX_PAGES, name: str = ""
    ) -> Iterator[TrailRecord]:
        """Yield the calls that a region logged as writes in a window, newest first.

        Args:
            region: The region that logs the events.
            window: The time to search, of which CloudTrail keeps at most 90 days.
            max_pages: The budget, which includes the pages that were read before.
            name: Search only for this resource. CloudTrail indexes only some events by resource.

        Raises:
            EventHistoryError: This or an earlier request failed, or the budget was exceeded.
        """
        if name:
            attribute = {"AttributeKey": "ResourceName", "AttributeValue": name}
        else:
            attribute = {"AttributeKey": "ReadOnly", "AttributeValue": "false"}
        start, end = window
        request: dict[str, Any] = {
            "LookupAttributes": [attribute],
            "StartTime": parse_timestamp(max(start, shift_timestamp(end, -EVENT_RETENTION))),
            "EndTime": parse_timestamp(end),
            "MaxResults": 50,
        }
        while self._pages < max_pages:
            response = self._send(region, request)
            yield from map(_parse_record, response.get("Events", []))
            if not response.get("NextToken"):
                return
            request["NextToken"] = response["NextToken"]
        raise _BudgetExceededError(f"CloudTrail has more than {max_pages} pages of writes")

    def list_writes(
        self,
        resource_type: str,
        region: str,
        window: Window,
        *,
        names: Iterable[str] = (),
        max_pages: int = MAX_PAGES,
        skips_latest: bool = False,
    ) -> tuple[list[TrailRecord], bool]:
        """Return the writes that can concern a resource type, without reading any time twice.

        The times at which a run saw no write to the type's service are skipped too.

        Args:
            resource_type: The type, such as `AWS::SQS::Queue`.
            region: The stack's region.
            window: The time to search.
            names: If the window exceeds the budget, one page of the writes to each of these is added.
            max_pages: See `iter_writes`.
            skips_latest: Also skip the writes that the last run may not have seen.

        Returns:
            The records, which can include those of other services, and whether they are complete.

        Raises:
            EventHistoryError: This or an earlier request failed.
        """
        source = get_event_source(resource_type)
        service_region = get_event_region(resource_type, region)
        # Cloud Control logs a write to a global service in the caller's region.
        regions = dict.fromkeys((service_region, region))
        is_complete = True
        for event_region in regions:
            skipped = list(self._read_windows[event_region])
            if marks := self._marks.get(event_region):
                skipped = marks.list_idle_windows(source, skips_latest=skips_latest) + skipped
            # Newest first, in case the budget runs out.
            for part in reversed(subtract_windows(window, skipped)):
                if self._collect(event_region, part, max_pages):
                    self._read_windows[event_region].append(part)
                else:
                    is_complete = False
        if not is_complete:
            self._search_by_name(service_region, window, names)

        start, end = window
        trail_records = [
            trail_record
            for event_region in regions
            for trail_record in self._trail_records[event_region].values()
        ]
        in_window = [
            trail_record
            for trail_record in trail_records
            if start <= trail_record.get("eventTime", start) < end
        ]
        return in_window, is_complete

    def _search_by_name(self, region: str, window: Window, names: Iterable[str]) -> None:
        """Read one page for each resource name, beyond the budget."""
        for name in names:
            if (name, window) not in self._name_searches and len(self._name_searches) < _MAX_NAME_SEARCHES:
                self._name_searches.add((name, window))
                self._collect(region, window, max_pages=self._pages + 1, name=name)

    def _collect(self, region: str, window: Window, max_pages: int, name: str = "") -> bool:
        """Keep the records of a search in memory, and return whether it was complete."""
        try:
            for trail_record in self.iter_writes(region, window, max_pages, name):
                self._trail_records[region][str(trail_record.get("eventID") or trail_record)] = trail_record
        except _BudgetExceededError:
            return False
        return True

    @cached_property
    def _marks(self) -> dict[str, RegionMarks]:
        with suppress(PublishError):  # Without marks, the whole window is read.
            return {m.region: m for m in self._load_marks() if m.account == self.clients.account_id}
        return {}

    def _send(self, region: str, request: Mapping[str, Any]) -> Mapping[str, Any]:
        if self.error:
            raise self.error
        if time.monotonic() >= self._deadline:
            raise _BudgetExceededError("CloudTrail could not be read in time")
        time.sleep(max(0.0, self._next_request - time.monotonic()))
        self._next_request = time.monotonic() + REQUEST_INTERVAL_SECONDS
        self._pages += 1
        try:
            return self.clients.retrying_client("cloudtrail", region).lookup_events(**request)
        except (BotoCoreError, ClientError) as error:
            code = get_error_code(error) or type(error).__name__
            if code in ACCESS_DENIED_CODES:
                self.error = LookupDeniedError("CloudTrail lookup was denied; allow cloudtrail:LookupEvents")
            else:
                self.error = EventHistoryError(f"CloudTrail lookup failed ({code}); try again later")
            raise self.error from error


def _parse_record(event: Mapping[str, Any]) -> TrailRecord:
    """Decode an event's record. If it is malformed, the event's summary still names the call."""
    with suppress(ValueError, RecursionError):
        trail_record = json.loads(event.get("CloudTrailEvent", ""))
        if isinstance(trail_record, dict):
            return trail_record
    return {
        "eventID": event.get("EventId"),
        "eventSource": event.get("EventSource"),
        "eventName": event.get("EventName"),
    }
