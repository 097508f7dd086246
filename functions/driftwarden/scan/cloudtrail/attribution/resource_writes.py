"""Searches CloudTrail event history for the time in which a resource can have been edited."""

from __future__ import annotations

from datetime import timedelta
from typing import Final

from driftwarden.core.formatting.timestamps import shift_timestamp
from driftwarden.core.model import StackState
from driftwarden.scan.cloudtrail.attribution.events import get_resource_names
from driftwarden.scan.cloudtrail.event_history import MAX_PAGES, EventHistory, Record

_READ_LAG: Final = timedelta(minutes=2)
"""A scan can miss a write that is this recent. SQS documents up to 60 seconds (SetQueueAttributes)."""
LONG_SEARCH_PAGES: Final = 15
"""A search that can go back for months, such as that of a first scan, gives up early."""


def list_resource_writes(
    events: EventHistory, state: StackState, logical_id: str, times: tuple[str, str], *, skips_latest: bool
) -> tuple[list[Record], bool]:
    """Call `EventHistory.list_writes` for the time in which a resource was edited.

    Args:
        events: The event history of the stack's account.
        state: The stack.
        logical_id: The resource.
        times: The start of the last scan that did not show the edit, or "", and the end of one that did.
        skips_latest: See `EventHistory.list_writes`.
    """
    since, until = times
    resource = state.records[logical_id]
    max_pages = MAX_PAGES
    if not since:
        max_pages = LONG_SEARCH_PAGES
    return events.list_writes(
        resource.resource_type,
        state.ref.region,
        (get_search_start(state, since), shift_timestamp(until)),
        names=get_resource_names(resource.physical_id),
        max_pages=max_pages,
        skips_latest=skips_latest,
    )


def get_deployment_time(state: StackState) -> str:
    """Return when a stack was last deployed (ISO 8601), or "" if that is unknown."""
    if not state.origin.last_modified:
        return ""
    return shift_timestamp(state.origin.last_modified, timedelta(0))


def get_search_start(state: StackState, since: str) -> str:
    """Return the earliest time of an edit that the scan at `since` did not show. "" means no such scan."""
    if since:
        return shift_timestamp(since, -_READ_LAG)
    return get_deployment_time(state)
