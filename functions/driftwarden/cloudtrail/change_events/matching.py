"""Matches a CloudTrail event to the resources that it modified.

Request parameters can contain secrets, so only the caller, operation and time are retained.
"""

from collections.abc import Collection, Iterable, Mapping
from datetime import datetime
from typing import Any

from driftwarden.cloudtrail.attribution.events import (
    ResourceWrite,
    get_resource_references,
    parse_write_event,
)
from driftwarden.cloudtrail.attribution.operations import get_field, is_access_change, is_configuration_change
from driftwarden.cloudtrail.change_events.resource_index import ResourceIndex, hash_mentioned_identifiers


def match_writes(
    trail_record: Mapping[str, Any], stacks: Iterable[ResourceIndex], revert_roles: Collection[str]
) -> list[tuple[ResourceIndex, ResourceWrite]]:
    """Find the indexed resources that a CloudTrail record may have modified.

    Matching is by name. A false match only causes an extra scan.

    Args:
        trail_record: A CloudTrail record, as in the `detail` of an EventBridge event.
        stacks: The resource indexes of the watched stacks.
        revert_roles: The ARNs of Driftwarden's revert roles.

    Returns:
        An `(index, write)` pair per resource; none unless the record is a configuration change, and none
        for Driftwarden's own reverts.
    """
    if not is_configuration_change(trail_record) or _get_issuer_arn(trail_record) in revert_roles:
        return []
    at = _get_event_time(trail_record)
    if at is None:
        return []

    names = hash_mentioned_identifiers(get_resource_references(trail_record))
    origin = (trail_record.get("eventSource"), trail_record.get("awsRegion"))
    event = parse_write_event(trail_record)
    is_urgent = event.is_manual and is_access_change(trail_record)

    matches = []
    for stack in stacks:
        if trail_record.get("recipientAccountId") != stack.account:
            continue
        for resource in stack.resources:
            if (resource.source, resource.region) != origin or not resource.is_named(names):
                continue
            # An event that names only a parent starts a scan, but does not show who edited this resource.
            own_event = None
            if resource.is_own_name(names):
                own_event = event
            # The scanner validates the writes, so that a faulty index fails only its own stack.
            write = ResourceWrite.model_construct(
                logical_id=resource.logical_id, at=at, event=own_event, is_urgent=is_urgent
            )
            matches.append((stack, write))
    return matches


def _get_event_time(trail_record: Mapping[str, Any]) -> datetime | None:
    """Return `eventTime`, or None unless it is a valid timestamp with a time zone."""
    try:
        at = datetime.fromisoformat(get_field(trail_record, "eventTime"))
    except ValueError:
        return None
    if at.tzinfo:
        return at
    return None


def _get_issuer_arn(trail_record: Mapping[str, Any]) -> str:
    return get_field(trail_record, "userIdentity", "sessionContext", "sessionIssuer", "arn")
