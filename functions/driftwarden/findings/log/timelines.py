"""Groups the events of the log into one timeline for each edit.

A finding keeps its id when the same edit is made again, so its events are first split at each end. The
findings of one edit then share a timeline if they have the same start and state.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Final

from driftwarden.core.edits import EditKey, group_edits
from driftwarden.core.grouping import group_by
from driftwarden.core.severity import SeverityLevel
from driftwarden.findings.log.event import SCAN_EVENTS, EventType, FindingEvent


class EditState(StrEnum):
    """What the last events say about an edit."""

    OPEN = "open"
    ACCEPTED = "accepted"
    IGNORED = "ignored"
    REVERTED = "reverted"
    ENDED = "ended"

    @property
    def is_over(self) -> bool:
        return self in (EditState.REVERTED, EditState.ENDED)


_LIVE_STATES: Final = {
    EventType.OPENED: EditState.OPEN,
    EventType.CHANGED: EditState.OPEN,
    EventType.ACCEPTED: EditState.ACCEPTED,
    EventType.IGNORED: EditState.IGNORED,
}


@dataclass(slots=True)
class EditTimeline:
    """The events of an edit, oldest first.

    Attributes:
        values: For each of its values, oldest first, the event with the value's severity and any author.
        closed: The event that says who accepted, ignored, reverted or ended the edit.
        written: The last write of a revert since the edit got that value.
    """

    events: list[FindingEvent] = field(default_factory=list)
    state: EditState = EditState.OPEN
    values: list[FindingEvent] = field(default_factory=list)
    closed: FindingEvent | None = None
    written: FindingEvent | None = None

    @property
    def made(self) -> FindingEvent | None:
        """The last of `values` for a live edit. For an edit that is over, the first of its worst values."""
        if self.state.is_over:
            return min(self.values, key=rank_event, default=None)
        return next(reversed(self.values), None)

    @property
    def found_at(self) -> datetime:
        """When a scan found the edit, even if that event was not loaded."""
        first = self.events[0]
        return min(first.first_seen or first.occurred_at, first.occurred_at)

    def add(self, event: FindingEvent) -> None:
        """Append the next event of one finding, and update the state."""
        self.events.append(event)
        if event.event in (EventType.OPENED, EventType.CHANGED):
            self.values.append(event)
            self.written = None
            self._set_state(EditState.OPEN, None)
        elif event.event in _LIVE_STATES:
            if self._hides_new_value(event):  # Its actor hid the value. Nobody looks up who set the value.
                self.values.append(event.model_copy(update={"actor": "", "reason": ""}))
            self._set_state(_LIVE_STATES[event.event], event)
        elif event.is_end:
            self._end(event)
        elif event.event is EventType.ATTRIBUTED:
            self.values[-1:] = [event]
        elif event.event is EventType.REVERTED:
            self.written = event
            if not event.reason:  # Otherwise, no scan has confirmed the write yet.
                self._set_state(EditState.REVERTED, event)

    def is_followed_by(self, event: FindingEvent) -> bool:
        """Return whether an event of the same finding shows that the edit was made again."""
        if not (self.state.is_over and self.closed):
            return False
        # The gate scans the stack itself, so it can find an edit before a scanner does.
        is_later_request = event.event is EventType.REQUESTED and event.occurred_at > self.closed.occurred_at
        return is_later_request or event.event in _LIVE_STATES

    def _hides_new_value(self, event: FindingEvent) -> bool:
        """The log has no values. But an acceptance or a rule is logged again if it hides another value."""
        last = self.made
        if last is None or (last.severity, last.title) != (event.severity, event.title):
            return True
        response = (event.event, event.actor, event.reason)
        return any((other.event, other.actor, other.reason) == response for other in self.events[:-1])

    def _end(self, event: FindingEvent) -> None:
        if event.is_end_by_revert:
            self._set_state(EditState.REVERTED, self.written or event)
        elif self.state is not EditState.REVERTED:
            self._set_state(EditState.ENDED, event)

    def _set_state(self, state: EditState, closed: FindingEvent | None) -> None:
        self.state = state
        self.closed = closed


def rank_event(event: FindingEvent) -> int:
    """Return a sort key for the event's severity. 0 is the most severe."""
    return (event.severity or SeverityLevel.LOW).rank


def build_timelines(events: Sequence[FindingEvent]) -> list[EditTimeline]:
    """Put each event of `sort_events` into one timeline. The one with the latest event is first."""
    keyed = []
    for own in group_by(events, lambda event: (event.stack_id, event.finding_id)).values():
        repeats = Counter[object]()
        for timeline in _split_at_ends(own):
            key = _build_edit_key(timeline)
            repeats[key.context] += 1
            keyed.append((key._replace(context=(key.context, repeats[key.context])), timeline))

    edits = []
    for group in group_edits(keyed, lambda pair: pair[0]):
        edit, *others = (timeline for _, timeline in group)
        edit.events += [event for other in others for event in other.events]
        edits.append(edit)

    # A time has only seconds, so it cannot restore the order.
    positions = {id(event): position for position, event in enumerate(events)}
    for edit in edits:
        edit.events.sort(key=lambda event: positions[id(event)])
    return sorted(edits, key=lambda edit: positions[id(edit.events[-1])], reverse=True)


def _split_at_ends(events: Sequence[FindingEvent]) -> list[EditTimeline]:
    """Split the events of one finding. A decision or an outcome stays with its request."""
    timelines = [EditTimeline()]
    by_plan: dict[str, EditTimeline] = {}
    for event in events:
        if timelines[-1].is_followed_by(event):
            timelines.append(EditTimeline())
        if event.event is EventType.REQUESTED:
            by_plan[event.plan_id] = timelines[-1]
        if event.event in SCAN_EVENTS:
            timelines[-1].add(event)
        else:
            # A request that was not loaded is older than all of these events.
            by_plan.get(event.plan_id, timelines[0]).add(event)
    return timelines


def _build_edit_key(timeline: EditTimeline) -> EditKey:
    first = timeline.events[0]
    actors = [
        (event.author or event.actor, event.reason, event.plan_id)
        for event in (timeline.made, timeline.closed)
        if event
    ]
    context = (first.stack_id, first.logical_id, first.occurred_at, first.first_seen, timeline.state, *actors)
    request_id = timeline.made.request_id if timeline.made else ""
    return EditKey(context, request_id, first.severity or SeverityLevel.LOW, first.rule)
