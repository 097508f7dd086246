"""Words the events of the log. `driftwarden history` and the history page only lay them out."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from driftwarden.core.findings import UNKNOWN_AUTHOR
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.truncate import format_json
from driftwarden.core.grouping import group_by
from driftwarden.findings.log.event import SCAN_EVENTS, SELF_REPORTED, EventType, FindingEvent
from driftwarden.findings.log.objects import LogObject
from driftwarden.findings.model.finding import END_REASONS, FindingState
from driftwarden.reports.description import AUTHOR_PREFIXES, ResourceName, summarize_edit
from driftwarden.reports.storage.keys import GATE_LOG

_GATE_ACTIONS: Final = frozenset(
    {EventType.REQUESTED, EventType.APPROVED, EventType.REJECTED, EventType.CANCELLED}
)
_ACTIONS: Final = _GATE_ACTIONS | {EventType.ACCEPTED, EventType.IGNORED}
"""What a person does, with a reason in their own words."""
_FOUND_EVENTS: Final = (EventType.OPENED, EventType.CHANGED, EventType.ATTRIBUTED)
_PLAN_ID_LENGTH: Final = 12


@dataclass(frozen=True, slots=True)
class EventEntry:
    """The events of one resource and moment that differ only in their finding."""

    events: Sequence[FindingEvent]

    @property
    def first(self) -> FindingEvent:
        return self.events[0]

    @property
    def resource(self) -> ResourceName:
        first = self.first
        return ResourceName(first.logical_id, first.resource_type, construct_path=first.construct_path)

    @property
    def title(self) -> str:
        """What the findings are, such as `versioning is disabled`. An old event has only its path."""
        title = summarize_edit(
            event.title or f"drift of {event.path or 'the resource'}" for event in self.events
        )
        if self.first.event in SCAN_EVENTS or self.first.event is EventType.REVERTED:
            return title
        # Otherwise, `approved` would read as if someone had approved the edit.
        return f'the revert of "{title}"'

    @property
    def actor(self) -> str:
        """Who acted, such as `by ARN (verified)` or `probably by bob (reported)`. Empty if nobody did.

        A scanner or a responder can write any name into the scans' log. Only the gate can write its own log,
        and it marks each name that is not from CloudTrail.
        """
        event = self.first
        name = event.actor.removesuffix(SELF_REPORTED)
        if name == UNKNOWN_AUTHOR or (not name and event.event in _GATE_ACTIONS):
            return f"by {UNKNOWN_AUTHOR}"
        if not name:
            return ""
        if event.author and event.certainty:
            return f"{AUTHOR_PREFIXES[event.certainty]} {event.author} (reported)"
        if event.event in SCAN_EVENTS or event.actor.endswith(SELF_REPORTED):
            return f"by {name} (reported)"
        return f"by {name} (verified)"

    @property
    def time_label(self) -> str:
        """`found` if the time would otherwise read as that of the author's write."""
        if self.first.actor and self.first.event in _FOUND_EVENTS:
            return "found"
        return ""

    @property
    def reason(self) -> str:
        """A person's reason, in quotes that keep it apart from our own words. Or why something ended."""
        event = self.first
        if event.reason and event.event in _ACTIONS:
            return format_json(event.reason)
        return event.reason

    @property
    def details(self) -> list[str]:
        """The rule, the deadline, the plan and the execution, as far as the event has them."""
        event = self.first
        details = []
        if event.ignore_rule:
            details.append(event.ignore_rule)
        if event.expires:
            details.append(f"until {event.expires}")
        if event.plan_id:
            details.append(f"plan {event.plan_id[:_PLAN_ID_LENGTH]}")
        if event.execution:
            details.append(describe_execution(event.execution))
        return details


def sort_events(events_by_object: Mapping[LogObject, Sequence[FindingEvent]]) -> list[FindingEvent]:
    """Return the events, oldest first. Each has the construct path of its finding, which the gate's lack."""
    events: list[FindingEvent] = []
    # Within one second, scans come before the gate, and each writer's names are in order.
    for log_object in sorted(events_by_object, key=lambda item: (item.prefix == GATE_LOG, item.name)):
        events += events_by_object[log_object]
    # A revert has the same time as the end that it causes, and is listed before that end.
    events.sort(key=lambda event: (event.occurred_at, event.reason == END_REASONS[FindingState.REVERTED]))

    paths = {event.finding_id: event.construct_path for event in events if event.construct_path}
    for index, event in enumerate(events):
        if path := paths.get(event.finding_id):
            events[index] = event.model_copy(update={"construct_path": path})
    return events


def describe_events(events: Iterable[FindingEvent]) -> list[EventEntry]:
    """Group events into entries, in the order of each entry's first event."""
    return [EventEntry(group) for group in group_by(events, _identify_entry).values()]


def describe_execution(arn: str) -> str:
    """Say how to find who submitted a decision."""
    return escape_controls(f"CloudTrail shows who started {arn}")


def _identify_entry(event: FindingEvent) -> tuple[object, ...]:
    outcome = (event.event, event.severity, event.actor, event.reason)
    details = (event.ignore_rule, event.expires, event.plan_id, event.execution)
    return event.stack_id, event.logical_id, event.occurred_at, outcome, details
