"""CloudTrail's event history in memory, for tests in which time passes between writes and scans."""

import json
from collections.abc import Callable, Mapping
from datetime import UTC, datetime, timedelta
from functools import cache
from typing import Any, Final, NamedTuple
from uuid import uuid4

from driftwarden.core.formatting.timestamps import format_timestamp
from tests.support.scan.cloudtrail_records import Record

_PAGE_SIZE: Final = 50


class _Event(NamedTuple):
    time: datetime
    visible_at: datetime
    name: str
    get_fields: Callable[[], dict[str, str]]


class MemoryCloudTrail:
    """Answers LookupEvents with the calls of its time window, newest first, 50 on each page.

    Of the `LookupAttributes`, it obeys only `EventName`. To choose each response, use `FakeCloudTrail`.
    """

    def __init__(self) -> None:
        self._events: list[_Event] = []

    def log(self, record: Record, delay: timedelta = timedelta(0)) -> None:
        """Add a call that has just happened, and set its `eventTime`. It is listed after `delay`.

        A test can change the record until a lookup returns it.
        """
        now = datetime.now(UTC).replace(microsecond=0)
        record["eventTime"] = format_timestamp(now)
        get_fields = cache(lambda: {"CloudTrailEvent": json.dumps(record)})
        self._events.append(_Event(now, now + delay, record.get("eventName", ""), get_fields))

    def log_summary(self, service: str, operation: str) -> None:
        """Add a call without its record, so that it names no resource and no author."""
        now = datetime.now(UTC).replace(microsecond=0)
        fields = {"EventId": str(uuid4()), "EventSource": f"{service}.amazonaws.com", "EventName": operation}
        self._events.append(_Event(now, now, operation, lambda: fields))

    def look_up_events(self, request: Mapping[str, Any]) -> dict[str, Any]:
        now = datetime.now(UTC)
        attributes = request.get("LookupAttributes", ())
        names = [item["AttributeValue"] for item in attributes if item["AttributeKey"] == "EventName"]
        events = [
            event.get_fields()
            for event in reversed(self._events)
            if request["StartTime"] <= event.time <= request["EndTime"] and event.visible_at <= now
            if not names or event.name in names
        ]
        start = int(request.get("NextToken", 0))
        page: dict[str, Any] = {"Events": events[start : start + _PAGE_SIZE]}
        if start + _PAGE_SIZE < len(events):
            page["NextToken"] = str(start + _PAGE_SIZE)
        return page
