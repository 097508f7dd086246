"""Rate-limited CloudTrail lookups for one resource."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime, timedelta
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.attribution.events import Suspect, event_region, event_source, spellings, suspect
from driftwarden.clients import Clients
from driftwarden.frozen import dataclass
from driftwarden.model import Change, Record
from driftwarden.refusals import code_of

MOST_CALLS: Final = 4
"""Limit per resource. All callers share a quota of two requests per second per account and region."""
_PAUSE: Final = 0.5
_KEPT: Final = timedelta(days=90)
_SECOND: Final = timedelta(seconds=1)


@dataclass(frozen=True, slots=True, kw_only=True)
class Answer:
    """An attribution or a lookup error. Both are empty if no event matches yet."""

    suspect: Suspect | None = None
    problem: str = ""


def look_up(
    record: Record,
    changes: tuple[Change, ...],
    clients: Clients,
    *,
    region: str,
    since: datetime | None,
    now: datetime,
    pause: Callable[[float], None] = time.sleep,
) -> Answer:
    """Search cloudtrail:LookupEvents for the write that caused the changes.

    Args:
        record: Recorded state of the resource.
        changes: The changes to explain; empty for a deleted resource.
        clients: Clients for the stack's account.
        region: Region of the stack.
        since: Time of the last deployment (UTC). The search goes back at most 90 days.
        now: End of the search window.
        sleep: Waits the given number of seconds between requests.

    Returns:
        The result. AWS errors are returned in `error` instead of being raised.
    """
    start = max(since, now - _KEPT) if since else now - _KEPT
    end = now + _SECOND  # EndTime is truncated to whole seconds, which would drop the latest events.
    client = clients.reader("cloudtrail", event_region(record.resource_type, region))
    found: list[Mapping[str, Any]] = []
    try:
        for call, attribute in enumerate(_attributes(record)):
            if call:
                pause(_PAUSE)
            answer = client.lookup_events(
                LookupAttributes=[attribute], StartTime=start, EndTime=end, MaxResults=50
            )
            found += _records(answer)
            best = suspect(found, changes, record.physical_id, record.resource_type)
            if best is not None:
                return Answer(suspect=best)
    except ClientError as error:
        code = code_of(error) or "no code"
        return Answer(problem=f"CloudTrail lookup failed ({code}); allow cloudtrail:LookupEvents")
    except BotoCoreError as error:
        return Answer(problem=f"CloudTrail lookup failed ({type(error).__name__})")
    return Answer()


def _attributes(record: Record) -> list[dict[str, str]]:
    """Return a filter for each resource name, then one for the whole service."""
    names = [
        {"AttributeKey": "ResourceName", "AttributeValue": name} for name in spellings(record.physical_id)
    ]
    source = {"AttributeKey": "EventSource", "AttributeValue": event_source(record.resource_type)}
    return [*names, source][:MOST_CALLS]


def _records(answer: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    """Decode each `CloudTrailEvent` JSON string, skipping malformed ones."""
    for event in answer.get("Events", []):
        try:
            record = json.loads(event.get("CloudTrailEvent", ""))
        except ValueError:
            continue
        if isinstance(record, dict):
            yield record
