"""Asks CloudTrail whether a stack update or an edit changed an unknown value, such as a `NoEcho` parameter's.

Any update of a resource can pass a new value, so the template cannot tell. For example, an intruder replaces
a function's webhook, and an update then changes only a tag. CloudTrail shows the intruder's write of the
variables and none by CloudFormation, so the new value is an edit.

cdkd's state does not show that a secret has changed, so there a write shortly before cdkd saved its state is
the only sign of a rotation.
"""

import logging
from dataclasses import dataclass
from datetime import timedelta
from enum import Enum, auto
from typing import TYPE_CHECKING, Final

from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import (
    format_optional_timestamp,
    format_timestamp,
    shift_timestamp,
)
from driftwarden.core.model import PropertyPath, ResourceState, StackState
from driftwarden.core.stacks import SourceKind
from driftwarden.findings.model.finding import EVENT_HISTORY_LAG
from driftwarden.findings.model.history import FindingHistory
from driftwarden.scan.snapshots.storage.document import UndecidedChange

if TYPE_CHECKING:
    from driftwarden.cloudtrail.event_history import EventHistory
    from driftwarden.scan.snapshots.other_writers import PossibleWrite

_MAX_WAIT: Final = timedelta(days=1)
"""For how long a failed search is repeated."""
_MAX_SAVE_DELAY: Final = timedelta(minutes=15)
"""How long before cdkd saved its state a write can be the only sign that it updated a resource."""

log = logging.getLogger(__name__)


class ValueWriter(Enum):
    """Who changed an unknown value. UNDECIDED is for now, and UNKNOWN is for good."""

    STACK_UPDATE = auto()
    OTHER_PRINCIPAL = auto()
    NO_UPDATE = auto()
    """Nothing shows that the stack's update wrote the resource."""
    UNDECIDED = auto()
    UNKNOWN = auto()


@dataclass(frozen=True)
class ValueWriterSearch:
    """Searches CloudTrail for one stack. `now` is ISO 8601, UTC."""

    state: StackState
    history: FindingHistory
    events: EventHistory
    now: str

    def start(self, resource: ResourceState, *, is_updated: bool) -> UndecidedChange | None:
        """Return the period in which a value that this scan finds has changed, or None if it is unknown."""
        since = format_optional_timestamp(self.history.get_read_time(resource.logical_id))
        if not since:
            return None
        saved_at = self.state.origin.last_modified or ""
        return UndecidedChange(since=since, seen_at=self.now, is_updated=is_updated, saved_at=saved_at)

    def start_proof(self, resource: ResourceState) -> UndecidedChange | None:
        """Like `start`, for a critical value. Nothing proves a write to be cdkd's, so that gives None."""
        change = self.start(resource, is_updated=True)
        if change is None or self.state.ref.source == SourceKind.CDKD:
            return None
        return change.model_copy(update={"is_critical": True})

    def find(
        self, resource: ResourceState, path: PropertyPath, change: UndecidedChange, *, has_other_edit: bool
    ) -> ValueWriter:
        """Return who changed the value, once the records of both the update and any edit can have arrived.

        `has_other_edit` says that another value of the resource has changed, which may be all that a later
        writer did.
        """
        is_early = self.now < shift_timestamp(change.seen_at, EVENT_HISTORY_LAG)
        if is_early and not change.is_critical:
            return ValueWriter.UNDECIDED
        # Imported lazily: most scans find no such change.
        from driftwarden.cloudtrail.event_history import EventHistoryError, LookupDeniedError
        from driftwarden.scan.snapshots.other_writers import WriterSearch

        try:
            writes = WriterSearch(self.state, self.events).list_property_writes(resource, path, change)
        except (EventHistoryError, PublishError) as error:
            log.warning("Could not check whether a stack update changed %s: %s", resource.logical_id, error)
            if change.is_critical:
                return ValueWriter.NO_UPDATE
            is_lasting = isinstance(error, LookupDeniedError)
            if not is_lasting and self.now < shift_timestamp(change.seen_at, _MAX_WAIT):
                return ValueWriter.UNDECIDED
            if change.is_updated:
                return ValueWriter.UNKNOWN
            return ValueWriter.NO_UPDATE
        if change.is_critical:
            return self._prove(writes, resource, is_early=is_early)
        return self._weigh(writes, change, has_other_edit=has_other_edit)

    def _prove(self, writes: list[PossibleWrite], resource: ResourceState, *, is_early: bool) -> ValueWriter:
        """Attribute a critical value to an update only if that wrote the property, and nobody else did.

        It waits for late records only while that is still possible. Cloud Control's writes can look like
        CloudFormation's, so the last write must also be from the time of this stack's update.
        """
        from driftwarden.scan.snapshots.other_writers import CLOCK_TOLERANCE

        if not all(write.may_be_update for write in writes):
            return ValueWriter.OTHER_PRINCIPAL
        if not (resource.deployed_at and self.state.deploy_started_at):
            return ValueWriter.NO_UPDATE
        start = shift_timestamp(self.state.deploy_started_at, -CLOCK_TOLERANCE)
        end = shift_timestamp(format_timestamp(resource.deployed_at), CLOCK_TOLERANCE)
        is_written = start <= max((write.time for write in writes), default="") <= end
        may_arrive = self.now < shift_timestamp(end, EVENT_HISTORY_LAG)
        if is_early and (is_written or may_arrive):
            return ValueWriter.UNDECIDED
        if is_written:
            return ValueWriter.STACK_UPDATE
        return ValueWriter.NO_UPDATE

    def _weigh(
        self, writes: list[PossibleWrite], change: UndecidedChange, *, has_other_edit: bool
    ) -> ValueWriter:
        updates = [write.time for write in writes if write.may_be_update]
        edits = [write.time for write in writes if write.is_certain and not write.may_be_update]
        if edits and (not updates or (max(updates) < max(edits) and not has_other_edit)):
            return ValueWriter.OTHER_PRINCIPAL
        if not change.is_updated:
            earliest = shift_timestamp(change.saved_at or change.since, -_MAX_SAVE_DELAY)
            if not any(earliest <= time for time in updates):
                return ValueWriter.NO_UPDATE
        if edits or self.state.ref.source == SourceKind.CDKD:
            return ValueWriter.UNKNOWN
        return ValueWriter.STACK_UPDATE
