"""Tells the side effects of a CloudFormation deployment from edits, using CloudTrail event history.

AWS derives some undeclared values from declared ones, such as a Glue job's `MaxCapacity` from its number of
workers. A change to one is a side effect if it first appears across a deployment and nobody else wrote.

The change happened between `since`, the last scan without it, and `seen_at`, the first scan with it. We
search that window for other writers. CloudTrail delivers events late, so a later scan checks its end again.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from functools import cached_property
from typing import Any, Final
from urllib.parse import unquote

from driftwarden.compare.severity.classify import StackClassifier
from driftwarden.core.difference import Difference
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import Window, shift_timestamp
from driftwarden.core.model import ResourceState, SeverityLevel
from driftwarden.core.property_paths import get_value, iter_fields, iter_strings
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import EVENT_HISTORY_LAG
from driftwarden.resources.spec.identity import classify_id
from driftwarden.scan.cloudtrail.attribution.events import get_resource_references, is_service_write
from driftwarden.scan.cloudtrail.attribution.operations import is_invoked_by
from driftwarden.scan.cloudtrail.change_events.resource_index import (
    ResourceIndex,
    build_resource_index,
    hash_mentioned_identifiers,
)
from driftwarden.scan.cloudtrail.event_history import EventHistory, EventHistoryError, Record
from driftwarden.scan.resource.code import CODE_HASH
from driftwarden.scan.resource.hashing import ValueEncoder, is_hashed
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.document import SideEffects, StackOperation
from driftwarden.scan.snapshots.redeclared import record_open_finding

_APPLY_TIME: Final = timedelta(minutes=15)
"""A write that sets the property this long before a scan may not have taken effect in that scan."""
_CLOCK_TOLERANCE: Final = timedelta(seconds=30)
_IDENTIFIER_FIELD: Final = re.compile(
    r"(?i)(?!account|request)\w*(name|id|identifier|arn|url|resource|cluster)s?"
)

log = logging.getLogger(__name__)


class SideEffectChecker:
    """Checks the resources of one stack. `history` is its finding history."""

    def __init__(
        self, scanner: ResourceScanner, history: FindingHistory, events: EventHistory, now: str
    ) -> None:
        self._state = scanner.state
        self._history = history
        self._events = events
        self._now = now
        self._account = scanner.access.clients.account_id
        self._classifier = StackClassifier(self._state.records, {self._account})

    def check(
        self,
        known: Sequence[Difference],
        new: Sequence[Difference],
        stored: SideEffects | None,
        encoder: ValueEncoder,
    ) -> SideEffects | None:
        """Return a resource's side effects, or None if its changes are all drift.

        Args:
            known: The changes that are still as in `stored`.
            new: The changes that only the capture shows, and that appeared across the last deployment.
            stored: What an earlier scan found.
            encoder: The resource's encoder.
        """
        resource = encoder.record
        try:
            changes = [change for change in known if self._is_eligible(resource, change)]
            new_changes = [change for change in new if self._is_eligible(resource, change)]
            extended = None
            if new_changes:
                extended = self._add_deployment(resource, stored)
            if extended:
                changes += new_changes
            effects = extended or stored
            if not (effects and changes):
                return None

            start = shift_timestamp(effects.since, -_APPLY_TIME)
            # The scan that stored them has read the window, except for the events that arrived later.
            if not extended:
                start = max(start, shift_timestamp(effects.seen_at, -EVENT_HISTORY_LAG))
            if self._has_other_writer(resource, changes, effects, (start, shift_timestamp(effects.seen_at))):
                return None
        except (EventHistoryError, PublishError) as error:
            log.warning("Possible side effects on %s count as drift: %s", resource.logical_id, error)
            return None

        recorded = tuple(record_open_finding(change.path, change, encoder) for change in changes)
        return effects.model_copy(update={"changes": recorded})

    def _add_deployment(self, resource: ResourceState, stored: SideEffects | None) -> SideEffects | None:
        """Extend the window to this scan. Return None if it does not start before the last deployment."""
        state = self._state
        start = state.deployment_started_at
        if stored:
            since = stored.since
            earlier = stored.operations
        else:
            since = self._history.get_read_time(resource.logical_id)
            earlier = ()
        if not since or since > start:
            return None

        end = state.origin.last_modified or start
        operation = StackOperation(start=start, end=end, role=state.deployment_role)
        return SideEffects(since=since, seen_at=self._now, operations=(*earlier, operation))

    @cached_property
    def _index(self) -> ResourceIndex:
        return build_resource_index(self._state, account=self._account, scanner="")

    def _is_eligible(self, resource: ResourceState, change: Difference) -> bool:
        """Return whether a change is harmless enough to count as a side effect.

        Code, hashed values, critical changes and weakened protections always count as drift.
        """
        if change.path == (CODE_HASH,) or is_hashed([change.expected, change.live]):
            return False
        undo = replace(change, expected=change.live, live=change.expected)
        level = self._classifier.classify(change, resource.resource_type, resource.properties).level
        opposite = self._classifier.classify(undo, resource.resource_type, resource.properties).level
        # A protection was weakened if the change is high and undoing it is low. Replacing a parameter group,
        # for example, is high in both directions.
        is_weaker = level is SeverityLevel.HIGH and opposite is SeverityLevel.LOW
        return not (is_weaker or level is SeverityLevel.CRITICAL)

    def _has_other_writer(
        self, resource: ResourceState, changes: Sequence[Difference], effects: SideEffects, window: Window
    ) -> bool:
        """Return whether a write that is no part of the deploys may have made one of the changes.

        A write inside the window counts if it names the resource, one of the new ids, or no resource at all.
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

    def _list_writes(self, resource_type: str, window: Window) -> list[Record]:
        records, is_complete = self._events.list_writes(resource_type, self._state.ref.region, window)
        if not is_complete:
            raise EventHistoryError("CloudTrail event history is too long to read")
        return records

    def _list_callers(self, effects: SideEffects) -> set[str]:
        """Return the ARNs of the sessions that updated this stack without a service role."""
        stack_arn = self._state.origin.stack_arn
        names = {stack_arn, *stack_arn.split("/")[1:2]}  # The ARN ends with `stack/NAME/ID`.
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
