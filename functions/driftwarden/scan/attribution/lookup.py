"""Rate-limited searches of CloudTrail event history."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import get_error_code
from driftwarden.core.findings import Finding
from driftwarden.core.model import ResourceState
from driftwarden.scan.attribution.events import (
    Attribution,
    find_attribution,
    get_event_region,
    get_event_source,
    get_resource_names,
)

MAX_REQUESTS: Final = 24
"""Limit per scan, which attribution therefore delays by less than half a minute."""
MAX_REQUESTS_PER_RESOURCE: Final = 6
REQUEST_INTERVAL_SECONDS: Final = 1.0
"""Half of the quota of two requests per second per account and region (LookupEvents API reference)."""
_EVENT_RETENTION: Final = timedelta(days=90)
_ALL_WRITES: Final = ("ReadOnly", "false")


@dataclass(frozen=True, slots=True, kw_only=True)
class LookupResult:
    """An attribution or a lookup error. Both are empty if no event matches yet."""

    attribution: Attribution | None = None
    error: str = ""


@dataclass(slots=True)
class _Query:
    """The records that one lookup attribute has returned so far. `token` is None after the last page."""

    region: str
    attribute: tuple[str, str]
    records: list[Mapping[str, Any]] = field(default_factory=list)
    pages: int = 0
    token: str | None = ""


class EventHistory:
    """Searches cloudtrail:LookupEvents for the writes to a stack's resources, which share its responses."""

    def __init__(
        self,
        clients: Clients,
        *,
        region: str,
        since: datetime | None,
        now: datetime,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        """Set the search window.

        Args:
            clients: Clients for the stack's account.
            region: Region of the stack.
            since: Time of the last deployment (UTC). The search goes back at most 90 days.
            now: End of the search window.
            sleep: Waits the given number of seconds between requests.
        """
        self._clients = clients
        self._region = region
        self._start = max(since, now - _EVENT_RETENTION) if since else now - _EVENT_RETENTION
        # EndTime is truncated to whole seconds, which would drop the latest events.
        self._end = now + timedelta(seconds=1)
        self._sleep = sleep
        self._queries: dict[tuple[str, tuple[str, str]], _Query] = {}
        self._requests = 0

    def look_up(self, record: ResourceState, changes: Sequence[Finding]) -> LookupResult:
        """Find the write that caused a resource's changes, which are empty for a deleted resource.

        AWS errors are returned in `error` instead of being raised.
        """
        queries = self._list_queries(record)
        limit = min(MAX_REQUESTS, self._requests + MAX_REQUESTS_PER_RESOURCE)
        try:
            while True:
                records = [item for query in queries for item in query.records]
                best = find_attribution(records, changes, record.physical_id, record.resource_type)
                pending = [query for query in queries if query.token is not None]
                has_all_writes = queries[0].token is None
                if has_all_writes or self._requests >= limit or (best and best.certainty != "resource only"):
                    return LookupResult(attribution=best)
                self._fetch_page(min(pending, key=lambda query: query.pages))
        except ClientError as error:
            code = get_error_code(error) or "no code"
            advice = "try again later" if "Throttl" in code else "allow cloudtrail:LookupEvents"
            return LookupResult(error=f"CloudTrail lookup failed ({code}); {advice}")
        except BotoCoreError as error:
            return LookupResult(error=f"CloudTrail lookup failed ({type(error).__name__})")

    def _list_queries(self, record: ResourceState) -> list[_Query]:
        """Return all writes, which is often a single page, then the resource's names and its service."""
        region = get_event_region(record.resource_type, self._region)
        names = [("ResourceName", name) for name in get_resource_names(record.physical_id)]
        attributes = (_ALL_WRITES, *names, ("EventSource", get_event_source(record.resource_type)))
        return [self._queries.setdefault((region, item), _Query(region, item)) for item in attributes]

    def _fetch_page(self, query: _Query) -> None:
        if self._requests:
            self._sleep(REQUEST_INTERVAL_SECONDS)
        self._requests += 1
        key, value = query.attribute
        request: dict[str, Any] = {
            "LookupAttributes": [{"AttributeKey": key, "AttributeValue": value}],
            "StartTime": self._start,
            "EndTime": self._end,
            "MaxResults": 50,
            **({"NextToken": query.token} if query.token else {}),
        }
        response = self._clients.retrying_client("cloudtrail", query.region).lookup_events(**request)
        query.records += _parse_records(response)
        query.pages += 1
        query.token = response.get("NextToken") or None


def _parse_records(response: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    """Decode each `CloudTrailEvent` JSON string, skipping malformed ones."""
    for event in response.get("Events", []):
        try:
            record = json.loads(event.get("CloudTrailEvent", ""))
        except ValueError:
            continue
        if isinstance(record, dict):
            yield record
