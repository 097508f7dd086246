"""Searches CloudTrail for anyone, other than a stack's own deploys, who may have changed a resource.

`effects.since` is the last scan without the changes, `effects.seen_at` is the first scan with them, and
`effects.operations` are the deploys in between.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import timedelta
from functools import cached_property
from typing import Any, Final
from urllib.parse import unquote

from driftwarden.core.difference import Difference
from driftwarden.core.formatting.timestamps import Window, shift_timestamp
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.property_paths import get_value, iter_fields, iter_strings
from driftwarden.resources.spec.identity import classify_id
from driftwarden.scan.cloudtrail.attribution.events import get_resource_references, is_service_write
from driftwarden.scan.cloudtrail.attribution.operations import is_invoked_by
from driftwarden.scan.cloudtrail.change_events.resource_index import (
    ResourceIndex,
    build_resource_index,
    hash_mentioned_identifiers,
)
from driftwarden.scan.cloudtrail.event_history import EventHistory, EventHistoryError, Record
from driftwarden.scan.snapshots.document import SideEffects, StackOperation

_CLOCK_TOLERANCE: Final = timedelta(seconds=30)
_IDENTIFIER_FIELD: Final = re.compile(
    r"(?i)(?!account|request)\w*(name|id|identifier|arn|url|resource|cluster)s?"
)


class WriterSearch:
    """Searches for the resources of one stack."""

    def __init__(self, state: StackState, events: EventHistory, account: str) -> None:
        self._state = state
        self._events = events
        self._account = account

    def has_other_writer(
        self, resource: ResourceState, changes: Sequence[Difference], effects: SideEffects, window: Window
    ) -> bool:
        """Return whether a write that is no part of the deploys may have made one of the changes.

        A write after `effects.since` counts if it names the resource, one of the new ids, or no resource.
        A write shortly before it may have taken effect late. That counts only if it names both the resource
        and a changed property, and is not CloudFormation's.
        """
        records = self._list_writes(resource.resource_type, window)
        own = [entry for entry in self._index.resources if entry.logical_id == resource.logical_id]
        callers = self._list_callers(effects)
        properties = {str(c.path[0]).lower() for c in changes}
        # An instance can get a security group through a request that names only its network interface. So
        # also look for the generated ids in the new values, such as `sg-0a1b2c3d`.
        live_texts = iter_strings([change.live for change in changes])
        new_ids = {text for text in live_texts if classify_id(text) == "hex"}

        for record in records:
            if not is_service_write(record, resource.resource_type):
                continue
            references = get_resource_references(record)
            texts = list(map(unquote, iter_strings(references)))
            is_named = any(entry.is_named(hash_mentioned_identifiers(texts)) for entry in own)
            if str(record.get("eventTime")) < effects.since:
                sets_property = properties & {key.lower() for key, _ in iter_fields(references)}
                is_writer = is_named and sets_property and not is_invoked_by(record, "cloudformation")
            else:
                is_writer = is_named or new_ids.intersection(texts) or not _names_any(references)
            if is_writer and not any(_is_part_of(record, item, callers) for item in effects.operations):
                return True
        return False

    @cached_property
    def _index(self) -> ResourceIndex:
        return build_resource_index(self._state, account=self._account, scanner="")

    def _list_writes(self, resource_type: str, window: Window) -> list[Record]:
        records, is_complete = self._events.list_writes(resource_type, self._state.ref.region, window)
        if not is_complete:
            raise EventHistoryError("CloudTrail event history is too long to read")
        return records

    def _list_callers(self, effects: SideEffects) -> set[str]:
        """Return the ARNs of the sessions that updated this stack without a service role."""
        stack_arn = self._state.origin.stack_arn
        names = {stack_arn}
        if match := re.search(r"/(?P<name>[^/]*)", stack_arn):  # The ARN ends with `stack/NAME/ID`.
            names.add(match["name"])
        seen = shift_timestamp(effects.seen_at)
        callers = set()
        for operation in effects.operations:
            if operation.role:
                continue
            start, end = _get_window(operation)
            for record in self._list_writes("AWS::CloudFormation::Stack", (start, min(end, seen))):
                is_update = record.get("eventName") in ("UpdateStack", "ExecuteChangeSet")
                if is_update and str(get_value(record, ("requestParameters", "stackName"))) in names:
                    callers.add(str(get_value(record, ("userIdentity", "arn"))))
        return callers


def _get_window(operation: StackOperation) -> Window:
    start = shift_timestamp(operation.start, -_CLOCK_TOLERANCE)
    return start, shift_timestamp(operation.end, _CLOCK_TOLERANCE)


def _is_part_of(record: Record, operation: StackOperation, callers: set[str]) -> bool:
    """Return whether CloudFormation made a write during this operation, and as its principal.

    That is the stack's service role, or else the caller (CloudFormation User Guide, "CloudFormation service
    role"). If no caller is known, any counts. Other stacks write at another time or as another principal.
    """
    start, end = _get_window(operation)
    if not (is_invoked_by(record, "cloudformation") and start <= str(record.get("eventTime")) <= end):
        return False
    if operation.role:
        return operation.role in iter_strings(record["userIdentity"])
    return not callers or record["userIdentity"].get("arn") in callers


def _names_any(references: Any) -> bool:
    """Return whether a request names a resource. One that CloudTrail omitted for its size names none."""
    return any(
        _IDENTIFIER_FIELD.fullmatch(key) and any(iter_strings(value))
        for key, value in iter_fields(references)
    )
