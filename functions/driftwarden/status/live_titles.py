"""Gives the events of a live edit the title that `status` shows. The log's own titles have no values."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.grouping import group_by
from driftwarden.core.showing import HIDDEN, shows_values
from driftwarden.findings.log.event import SCAN_EVENTS, EventType, FindingEvent
from driftwarden.status.document import FindingRow, StackRow
from driftwarden.status.edits import convert_row
from driftwarden.wording.description import Entry

_NEW_VALUE_EVENTS: Final = (EventType.OPENED, EventType.CHANGED)


def apply_live_titles(events: Sequence[FindingEvent], stacks: Iterable[StackRow]) -> list[FindingEvent]:
    """Return the events, with a finding's present title in those that are about its present value.

    Args:
        events: Oldest first. The result can quote values, so it must never be written to the log.
        stacks: The rows with the open, accepted and ignored findings.
    """
    result = list(events)
    positions = group_by(range(len(events)), lambda position: events[position].finding_id)
    for stack in stacks:
        if stack.destroyed_at:
            continue
        for finding in (*stack.findings, *stack.suppressed):
            for position in _iter_current(events, positions.get(finding.id, ()), finding):
                title = Entry([convert_row(finding)]).title
                # A row has only the hidden form of a value, which someone may have asked to read.
                if not (HIDDEN in title and shows_values()):
                    result[position] = events[position].model_copy(update={"title": title})
    return result


def _iter_current(
    events: Sequence[FindingEvent], positions: Sequence[int], finding: FindingRow
) -> Iterator[int]:
    """Yield those positions of a finding's events that are about its present value."""
    found_at = finding.changed_at or finding.first_seen
    recent = []
    for position in reversed(positions):
        event = events[position]
        time = format_timestamp(event.occurred_at)
        if time < found_at or event.is_closure:
            break
        recent.append(position)
        if time == found_at and event.event in _NEW_VALUE_EVENTS:
            break  # An earlier value may have been found in the same second.

    # The revert of an earlier value can be decided, or expire, after the value has changed.
    requested = set()
    for position in reversed(recent):
        event = events[position]
        if event.event is EventType.REQUESTED:
            requested.add(event.plan_id)
        if event.event in SCAN_EVENTS or event.plan_id in requested:
            yield position
