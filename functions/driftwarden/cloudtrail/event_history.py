"""Reads the writes in CloudTrail event history, to learn what changed and who changed it.

Terms:
    window: A (start, end) pair of ISO 8601 timestamps.
    budget: The number of pages that one `EventHistory` may read in total, because LookupEvents is slow.
    marks: What scheduled runs stored about the services that had writes in a region. They show in which
        windows a service was idle, so that those need no search.
"""

import json
import math
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from functools import cached_property
from itertools import chain
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import ACCESS_DENIED_CODES, get_error_code
from driftwarden.cloudtrail.attribution.operations import TrailRecord, get_field, is_configuration_change
from driftwarden.cloudtrail.event_sources import get_event_region, get_event_source
from driftwarden.cloudtrail.marks import RegionMarks
from driftwarden.cloudtrail.record_cache import RecordCache, RecordFilter
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import (
    Window,
    format_timestamp,
    parse_timestamp,
    shift_timestamp,
    subtract_windows,
)

MAX_PAGES: Final = 200
"""At 5,000 records an hour, a search of one hour and its overlap with the previous search takes 150 pages."""
REQUEST_INTERVAL_SECONDS: Final = 1.0
"""Half of the quota of two requests per second per account and region (LookupEvents API reference)."""
_MAX_NAME_SEARCHES: Final = 15
_OPERATION_PAGES: Final = 15
_MAX_OPERATION_PAGES: Final = 100
"""What one search for an operation may read beyond the budget, and what all of them may."""
AUTHOR_TIME_LIMIT: Final = timedelta(minutes=10)
"""A fleet's scan that has waited this long for other scans postpones its long lookups of authors."""
_SHORT_LOOKUP_PAGES: Final = 3
"""What such a scan may still read, if no window has a second page. That is enough in a quiet account."""
_POSTPONED: Final = "CloudTrail lookup was postponed to a later scan"
EVENT_RETENTION: Final = timedelta(days=90)


class EventHistoryError(Exception):
    """CloudTrail could not be read. The message says why."""


class LookupDeniedError(EventHistoryError):
    """The caller lacks cloudtrail:LookupEvents."""


class LookupPostponedError(EventHistoryError):
    """The lookup would delay the alerts of other stacks. A later scan must repeat it."""


class _BudgetExceededError(EventHistoryError):
    """A window has more pages than the budget or the deadline allows."""


class EventHistory:
    """Reads one account's event history. All reads share the budget. Use one instance for each thread.

    Args:
        clients: Clients for the account.
        deadline: No request starts after this `time.monotonic` value.
        load_marks: Returns the marks of all accounts. Called on first use.
        open_cache: Returns the records that other scans have read since those marks. Called on first use.
        postpones_lookups: The time for authors is over. See `can_postpone` in `list_writes`.

    Attributes:
        error: The failure of a request. No further one is then sent.
        has_postponed: A lookup was postponed.
    """

    def __init__(
        self,
        clients: Clients,
        deadline: float = math.inf,
        load_marks: Callable[[], Iterable[RegionMarks]] = tuple,
        *,
        open_cache: Callable[[], RecordCache] = RecordCache,
        postpones_lookups: bool = False,
    ) -> None:
        self.clients = clients
        self._deadline = deadline
        self._load_marks = load_marks
        self._read_windows: dict[str, list[Window]] = defaultdict(list)
        self._open_cache = open_cache
        self._postpones_lookups = postpones_lookups
        self._short_lookup_pages = 0
        self.has_postponed = False
        self._name_searches: set[tuple[str, Window]] = set()
        self.error: EventHistoryError | None = None
        self._next_request = 0.0
        self._pages = 0
        self._operation_pages = 0

    def prefetch_marks(self) -> None:
        """Load the marks now, so that the first search does not wait for them."""
        _ = self._marks

    def iter_records(
        self, region: str, window: Window, max_pages: int = MAX_PAGES, name: str = "", operation: str = ""
    ) -> Iterator[TrailRecord]:
        """Yield the calls that a region logged as writes in a window, newest first.

        Args:
            region: The region that logs the events.
            window: The time to search, of which CloudTrail keeps at most 90 days.
            max_pages: The budget, which includes the pages that were read before.
            name: Search only for this resource. CloudTrail indexes only some events by resource.
            operation: Search only for this operation, such as `DeleteStack`.

        Raises:
            EventHistoryError: This or an earlier request failed, or the budget was exceeded.
        """
        if name:
            attribute = {"AttributeKey": "ResourceName", "AttributeValue": name}
        elif operation:
            attribute = {"AttributeKey": "EventName", "AttributeValue": operation}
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
        only: RecordFilter | None = None,
        can_postpone: bool = False,
    ) -> tuple[list[TrailRecord], bool]:
        """Return the writes that can concern a resource type, without reading any time twice.

        The times at which a run saw no write to the type's service are skipped too.

        Args:
            resource_type: The type, such as `AWS::SQS::Queue`.
            region: The stack's region.
            window: The time to search.
            names: If the window exceeds the budget, one page of the writes to each of these is added.
            max_pages: See `iter_records`.
            skips_latest: Also skip the writes that the last run may not have seen.
            only: Leave out most records of other resources.
            can_postpone: The search is for an author, so it must be short if the time for those is over.

        Returns:
            The records, which can include those of other services, and whether they are complete.

        Raises:
            EventHistoryError: This or an earlier request failed, or the lookup was postponed.
        """
        source = get_event_source(resource_type)
        service_region = get_event_region(resource_type, region)
        # Cloud Control logs a write to a global service in the caller's region.
        regions = dict.fromkeys((service_region, region))
        is_complete = True
        for event_region in regions:
            skipped = self._list_skipped_windows(event_region, source, skips_latest=skips_latest)
            # Newest first, in case the budget runs out.
            for part in reversed(subtract_windows(window, skipped)):
                if can_postpone and self._postpones_lookups:
                    self._read_short_window(event_region, part)
                elif not self._read_window(event_region, part, max_pages):
                    is_complete = False
        if not is_complete:
            self._search_by_name(service_region, window, names)

        selections = (self._cache.regions[event_region].select(window, only) for event_region in regions)
        return list(chain.from_iterable(selections)), is_complete

    def list_calls(
        self,
        operation: str,
        region: str,
        window: Window,
        *,
        until: Callable[[TrailRecord], bool] = lambda _: False,
        name: str = "",
    ) -> tuple[list[TrailRecord], str]:
        """Return an operation's successful calls in a window, however many other writes the account has.

        Args:
            operation: The event name, such as `UpdateService`.
            region: The region that logs the events.
            window: The time to search, from its end backwards.
            until: The search stops at a call that matches.
            name: If the search does not finish, one page of the writes to this resource is added.

        Returns:
            The calls, and the time from which none is missing. That is the window's start if all were read.

        Raises:
            EventHistoryError: This or an earlier request failed, or the lookup was postponed.
        """
        keys = [f"{region} {operation}"]
        if operation != "CreateDeployment":  # It changes no settings, so a search for all writes drops it.
            keys.append(region)

        def list_cached() -> list[TrailRecord]:
            found = chain.from_iterable(self._cache.regions[key].select(window, None) for key in keys)
            calls = (item for item in found if item.get("eventName") == operation)
            return list({get_field(item, "eventID") or str(item): item for item in calls}.values())

        def list_unread() -> list[Window]:
            read = (self._read_windows[key] + self._cache.regions[key].settled_windows for key in keys)
            return subtract_windows(window, list(chain.from_iterable(read)))

        for part in reversed(list_unread()):
            if any(until(item) and _get_time(item) >= part[1] for item in list_cached()):
                break
            if not self._read_calls(operation, region, part, until):
                break
        unread = list_unread()
        if name and unread and not any(map(until, list_cached())):
            self._search_by_name(region, window, [name])
        return list_cached(), max((end for _, end in unread), default=window[0])

    def _read_calls(
        self, operation: str, region: str, window: Window, until: Callable[[TrailRecord], bool]
    ) -> bool:
        """Cache the calls of an operation, and return whether the search reached the window's start."""
        if self._postpones_lookups:
            self._read_short_window(region, window, operation)
            return True
        before = self._pages
        allowed = min(_OPERATION_PAGES, _MAX_OPERATION_PAGES - self._operation_pages)
        try:
            return self._read_window(region, window, before + allowed, operation=operation, until=until)
        finally:
            self._operation_pages += self._pages - before
            self._pages = before

    def find_first_call(
        self, operation: str, region: str, window: Window, matches: Callable[[TrailRecord], bool]
    ) -> TrailRecord | None:
        """Return the oldest successful call of an operation in a window that `matches`, or None.

        All calls of the operation are cached, so the scans of 200 deleted stacks share a few requests.

        Raises:
            EventHistoryError: A request failed, the budget was exceeded, or the lookup was postponed.
        """
        cached = self._cache.regions[f"{region} {operation}"]
        first = min(filter(matches, cached.select(window, None)), key=_get_time, default=None)
        if first and not subtract_windows((window[0], get_field(first, "eventTime")), cached.read_windows):
            return first
        return next(filter(matches, self._list_all_calls(operation, region, window)), None)

    def _list_all_calls(self, operation: str, region: str, window: Window) -> list[TrailRecord]:
        """List an operation's successful calls in a window, oldest first. Raises `EventHistoryError`."""
        cached = self._cache.regions[f"{region} {operation}"]
        for part in subtract_windows(window, cached.settled_windows):
            if self._postpones_lookups:
                raise LookupPostponedError(_POSTPONED)
            started = format_timestamp(datetime.now(UTC))
            for trail_record in self.iter_records(region, part, operation=operation):
                if _is_wanted(trail_record, operation):
                    cached.add(trail_record)
            cached.add_window(part, started)
        return sorted(cached.select(window, None), key=_get_time)

    def _list_skipped_windows(self, region: str, source: str, *, skips_latest: bool) -> list[Window]:
        cached = self._cache.regions[region]
        skipped = self._read_windows[region] + cached.settled_windows
        if marks := self._marks.get(region):
            skipped += marks.list_idle_windows(source, skips_latest=skips_latest)
            if skips_latest:
                skipped += cached.read_windows  # They have all records that the last run saw.
        return skipped

    def _read_short_window(self, region: str, window: Window, operation: str = "") -> None:
        """Read a window that has one page, or raise `LookupPostponedError`."""
        self._short_lookup_pages += 1
        may_read = not self.has_postponed and self._short_lookup_pages <= _SHORT_LOOKUP_PAGES
        if not (may_read and self._read_window(region, window, self._pages + 1, operation=operation)):
            self.has_postponed = True
            raise LookupPostponedError(_POSTPONED)

    def _search_by_name(self, region: str, window: Window, names: Iterable[str]) -> None:
        """Read one page for each resource name, beyond the budget."""
        for name in names:
            if (name, window) not in self._name_searches and len(self._name_searches) < _MAX_NAME_SEARCHES:
                self._name_searches.add((name, window))
                self._read_window(region, window, max_pages=self._pages + 1, name=name)

    def _read_window(
        self,
        region: str,
        window: Window,
        max_pages: int,
        name: str = "",
        *,
        operation: str = "",
        until: Callable[[TrailRecord], bool] = lambda _: False,
    ) -> bool:
        """Cache the records of a search, and return whether it was complete."""
        key = f"{region} {operation}".rstrip()
        cached = self._cache.regions[key]
        started = format_timestamp(datetime.now(UTC))
        start, end = window
        oldest = end
        is_complete = False
        with suppress(_BudgetExceededError):
            for trail_record in self.iter_records(region, window, max_pages, name, operation):
                oldest = get_field(trail_record, "eventTime") or oldest
                if _is_wanted(trail_record, operation):
                    cached.add(trail_record)
                    if until(trail_record):
                        break
            else:
                is_complete = True
        if not is_complete:
            # The newest come first (LookupEvents API reference), so the next scan can continue from here.
            start = shift_timestamp(oldest)
        if start < end and not name:
            self._read_windows[key].append((start, end))
            cached.add_window((start, end), started)
        return is_complete

    @cached_property
    def _cache(self) -> RecordCache:
        return self._open_cache()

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
                self.error = LookupDeniedError("CloudTrail lookup was denied. Allow cloudtrail:LookupEvents")
            else:
                self.error = EventHistoryError(f"CloudTrail lookup failed ({code}). Try again later")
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


def _is_wanted(trail_record: TrailRecord, operation: str) -> bool:
    """Match a successful call of an operation, or without an operation any change of a configuration."""
    if operation:
        return trail_record.get("eventName") == operation and not trail_record.get("errorCode")
    return is_configuration_change(trail_record)


def _get_time(trail_record: TrailRecord) -> str:
    return get_field(trail_record, "eventTime")
