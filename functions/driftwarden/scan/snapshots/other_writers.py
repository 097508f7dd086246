"""Searches CloudTrail for any principal, other than a stack's own updates, that may have changed a resource.

An undeclared value that changes across a stack update is attributed to the update only if nobody else could
have changed it. For example, a Glue job's `MaxCapacity` differs after an update. If CloudTrail also shows an
`UpdateJob` call by Alice for that job, the change is reported as drift.

`effects.since` is the time of the last scan without the changes, `effects.seen_at` is that of the first scan
with them, and `effects.operations` are the stack updates in between.
"""

import re
from collections.abc import Sequence
from datetime import timedelta
from functools import cached_property
from typing import Any, Final, NamedTuple

from driftwarden.cloudtrail.attribution.effects import Effect, ResourceCall, find_effect
from driftwarden.cloudtrail.attribution.events import get_resource_references, is_service_write
from driftwarden.cloudtrail.attribution.operations import TrailRecord, get_field, is_invoked_by
from driftwarden.cloudtrail.attribution.resource_names import targets_resource
from driftwarden.cloudtrail.change_events.resource_index import UNIQUE_ID_FORMS, find_parents
from driftwarden.cloudtrail.event_history import EventHistory, EventHistoryError
from driftwarden.core.difference import Difference
from driftwarden.core.formatting.timestamps import EPOCH, Window, shift_timestamp
from driftwarden.core.model import PropertyPath, ResourceState, StackState
from driftwarden.core.property_paths import get_value, iter_fields, iter_strings
from driftwarden.core.stacks import SourceKind
from driftwarden.findings.model.author import AuthorQuery
from driftwarden.resources.spec.identity import classify_id
from driftwarden.scan.snapshots.storage.document import SideEffects, StackOperation, UndecidedChange

CLOCK_TOLERANCE: Final = timedelta(seconds=30)
_ANY_VALUE: Final = AuthorQuery(seen_at=EPOCH)
_IDENTIFIER_FIELD: Final = re.compile(
    r"(?i)(?!account|request)\w*(name|id|identifier|arn|url|resource|cluster)s?"
)


class PossibleWrite(NamedTuple):
    """A call that may have set a property. It `is_certain` if its record shows that it did."""

    time: str
    is_certain: bool
    may_be_update: bool


class WriterSearch:
    """Searches CloudTrail for writes to one stack's resources that its own updates did not make."""

    def __init__(self, state: StackState, events: EventHistory) -> None:
        self._state = state
        self._events = events

    def has_other_writer(
        self, resource: ResourceState, changes: Sequence[Difference], effects: SideEffects, window: Window
    ) -> bool:
        """Return whether an API call from outside the stack's updates may have made one of the changes.

        A write after `effects.since` counts if it may be for the resource, whichever property it sets,
        because AWS derives values from each other. A write shortly before that time may have taken effect
        late. It counts only if it sets a changed property, and CloudFormation did not make it.

        Raises:
            EventHistoryError: CloudTrail could not be read, or has too many events in `window`.
        """
        trail_records = self._list_writes(resource.resource_type, window)
        callers = self._list_callers(effects)
        for trail_record in trail_records:
            if str(trail_record.get("eventTime")) < effects.since:
                is_writer = _sets_any(trail_record, resource, changes) and not is_invoked_by(
                    trail_record, "cloudformation"
                )
            else:
                is_writer = self._may_target(trail_record, resource, changes)
            if is_writer and not any(_is_part_of(trail_record, item, callers) for item in effects.operations):
                return True
        return False

    def list_property_writes(
        self, resource: ResourceState, path: PropertyPath, change: UndecidedChange
    ) -> list[PossibleWrite]:
        """List the calls that may have set a property between two scans, whoever made them.

        Raises:
            EventHistoryError: As for `has_other_writer`.
        """
        window = (shift_timestamp(change.since, -CLOCK_TOLERANCE), shift_timestamp(change.seen_at))
        writes = []
        for trail_record in self._list_writes(resource.resource_type, window):
            effect = find_effect(ResourceCall(trail_record, resource), path[:1], _ANY_VALUE)
            if effect is not Effect.UNRELATED:
                write = PossibleWrite(
                    time=str(trail_record.get("eventTime")),
                    is_certain=effect is Effect.UNKNOWN_VALUE,
                    may_be_update=self._may_be_update(trail_record),
                )
                writes.append(write)
        return writes

    def _may_be_update(self, trail_record: TrailRecord) -> bool:
        """Return whether a call can be part of a stack update.

        cdkd calls AWS with its user's credentials, so only two things rule it out: it uses the SDK for
        JavaScript, and it saves its state afterwards. A caller can choose its user agent.
        """
        is_by_cloudformation = is_invoked_by(trail_record, "cloudformation")
        if self._state.ref.source != SourceKind.CDKD:
            return is_by_cloudformation
        saved_at = self._state.origin.last_modified
        if saved_at and str(trail_record.get("eventTime")) > shift_timestamp(saved_at, CLOCK_TOLERANCE):
            return False
        # The handlers of Cloud Control, which cdkd uses for some types, run in CloudFormation.
        return is_by_cloudformation or "aws-sdk-js" in get_field(trail_record, "userAgent")

    def _may_target(
        self, trail_record: TrailRecord, resource: ResourceState, changes: Sequence[Difference]
    ) -> bool:
        """Return whether a write in CloudTrail may have changed the resource.

        The write must be a call to the resource's service. It counts if it names the resource, its parent, or
        a generated id (such as `sg-0a1b2c3d`) in the changed values. It also counts if it names no resource
        at all, because it then cannot be ruled out.
        """
        if not is_service_write(trail_record, resource.resource_type):
            return False
        if any(
            targets_resource(trail_record, item) for item in (resource, *self._parents[resource.logical_id])
        ):
            return True
        # An instance can get a security group through a request that names only its network interface. So
        # also look for generated ids, such as `sg-0a1b2c3d`, in the new values.
        live_texts = iter_strings([change.live for change in changes])
        ids = {text for text in live_texts if classify_id(text) == "hex"}
        ids |= {part for part in resource.physical_id.split("|") if classify_id(part) in UNIQUE_ID_FORMS}
        references = get_resource_references(trail_record)
        return not ids.isdisjoint(iter_strings(references)) or not _names_any(references)

    @cached_property
    def _parents(self) -> dict[str, list[ResourceState]]:
        return find_parents(self._state.records.values())

    def _list_writes(self, resource_type: str, window: Window) -> list[TrailRecord]:
        trail_records, is_complete = self._events.list_writes(resource_type, self._state.ref.region, window)
        if not is_complete:
            raise EventHistoryError("CloudTrail event history is too long to read")
        return trail_records

    def _list_callers(self, effects: SideEffects) -> set[str]:
        """Return the ARNs of the principals that started this stack's updates that had no service role.

        CloudFormation makes its API calls as that principal, so the ARNs identify the updates' own writes.
        """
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
            for trail_record in self._list_writes("AWS::CloudFormation::Stack", (start, min(end, seen))):
                is_update = trail_record.get("eventName") in ("UpdateStack", "ExecuteChangeSet")
                if is_update and str(get_value(trail_record, ("requestParameters", "stackName"))) in names:
                    callers.add(str(get_value(trail_record, ("userIdentity", "arn"))))
        return callers


def _sets_any(trail_record: TrailRecord, resource: ResourceState, changes: Sequence[Difference]) -> bool:
    """Return whether a write sets one of the changed properties, to any value."""
    call = ResourceCall(trail_record, resource)
    effects = {find_effect(call, change.path[:1], _ANY_VALUE) for change in changes}
    return Effect.UNKNOWN_VALUE in effects


def _get_window(operation: StackOperation) -> Window:
    start = shift_timestamp(operation.start, -CLOCK_TOLERANCE)
    return start, shift_timestamp(operation.end, CLOCK_TOLERANCE)


def _is_part_of(trail_record: TrailRecord, operation: StackOperation, callers: set[str]) -> bool:
    """Return whether a CloudTrail record is a write that CloudFormation made for this stack operation.

    The write must fall within the operation, and use its principal: the stack's service role, or else the
    caller (CloudFormation User Guide, "CloudFormation service role"). If no caller is known, any principal
    counts. This is meant to exclude other stacks, which write at another time or as another principal.
    """
    start, end = _get_window(operation)
    if not (
        is_invoked_by(trail_record, "cloudformation") and start <= str(trail_record.get("eventTime")) <= end
    ):
        return False
    if operation.role:
        return operation.role in iter_strings(trail_record["userIdentity"])
    return not callers or trail_record["userIdentity"].get("arn") in callers


def _names_any(references: Any) -> bool:
    """Return whether a CloudTrail record identifies any resource, in a field such as `roleName` or `groupId`.

    `references` are the record's request parameters and resources. If CloudTrail omitted the parameters
    because they were too large, they identify no resource. The caller assumes that a write which identifies
    no resource may have changed any.
    """
    return any(
        _IDENTIFIER_FIELD.fullmatch(key) and any(iter_strings(value))
        for key, value in iter_fields(references)
    )
