"""Derives events from a finding history, and queues them in it (a transactional outbox).

The conditional write that saves a scan's result also saves its events and their object names. A crash, a
retry or a concurrent scan can therefore delay an event, but cannot lose or repeat it.
"""

from __future__ import annotations

import hashlib
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

from driftwarden.findings.event import EventType, format_event
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.lifecycle import close_if_destroyed
from driftwarden.findings.model import SUPPRESSED_STATES, FindingState, TrackedFinding


def queue_events(history: FindingHistory, once_suppressed: Sequence[TrackedFinding] = ()) -> FindingHistory:
    """Return the history with an event in `pending_events` for each change that the log lacks.

    Args:
        history: A finding history.
        once_suppressed: Its `suppressed` findings before the last scan. Those that are gone have ended.
    """
    findings = {finding.key: finding for finding in close_if_destroyed(history).findings}
    # A closed finding keeps its state, so only the `suppressed` list shows what becomes of it.
    suppressed = {
        f.key: replace(f, state=FindingState.RESOLVED, timeline=replace(f.timeline, since=history.updated_at))
        for f in once_suppressed
        if f.key in history.logged
    } | {f.key: f for f in history.suppressed if not history.destroyed_at}
    current = findings | suppressed | {key: f for key, f in findings.items() if f.is_open}
    logged = {}
    lines = defaultdict(list)
    for key, finding in current.items():
        logged[key] = last = history.logged.get(key, "")
        if finding.is_open or key in suppressed or not last or last.startswith(EventType.OPENED):
            logged[key] = _format_marker(finding)
            for time, event in _derive_events(finding, last, history.updated_at):
                lines[time[:10]].append(_format_line(history, finding, time, event))
    pending = dict(history.pending_events)
    number = history.event_batches + bool(lines)
    for day, body in ((day, "".join(group)) for day, group in lines.items()):
        # The digest keeps the name unique if the history, and with it the number, is lost.
        pending[f"{day}/{number:08}-{hashlib.sha256(body.encode()).hexdigest()[:16]}"] = body
    return history.model_copy(update={"logged": logged, "pending_events": pending, "event_batches": number})


def _get_status(finding: TrackedFinding) -> EventType:
    if finding.state in SUPPRESSED_STATES:
        return EventType(finding.state.value)
    if finding.is_open:
        return EventType.OPENED
    return EventType.ENDED


def _format_marker(finding: TrackedFinding) -> str:
    """Format what the log says about a finding as `status content authors`."""
    authors = bool(finding.attribution.who) + finding.attribution.author_corrections
    return f"{_get_status(finding)} {finding.level}:{finding.digest} {authors}"


def _derive_events(finding: TrackedFinding, last: str, now: str) -> Iterator[tuple[str, EventType]]:
    """Yield the time and type of each event between the marker `last` and the finding's present state."""
    marker = _format_marker(finding)
    status = _get_status(finding)
    was_never_open = finding.suppression and finding.timeline.first_seen == finding.timeline.since
    is_same_status = last.split()[:1] == marker.split()[:1]
    is_same_value = last.split()[:2] == marker.split()[:2]
    if not last and not was_never_open:
        yield finding.timeline.first_seen, EventType.OPENED
    if status is not EventType.OPENED:
        accepted_at = finding.suppression.at if finding.suppression and status is EventType.ACCEPTED else ""
        if not is_same_value:
            time = now if is_same_status else finding.timeline.since
            yield accepted_at if finding.timeline.first_seen <= accepted_at <= now else time, status
    elif last and not is_same_value:
        yield now, EventType.CHANGED if is_same_status else EventType.OPENED
    elif last and last != marker and finding.attribution.who:
        yield now, EventType.ATTRIBUTED


def _format_line(history: FindingHistory, finding: TrackedFinding, time: str, event: EventType) -> str:
    details = {"actor": finding.attribution.who.summary} if finding.attribution.who else {}
    if event is EventType.ENDED:
        was_exception = finding.suppression and finding.suppression.is_exception
        reason = "the suppressed difference is gone" if was_exception else finding.end_reason
        details = {"reason": "the stack was destroyed" if history.destroyed_at else reason}
    elif event in (EventType.ACCEPTED, EventType.IGNORED):
        cause = finding.suppression
        details = {"actor": cause.by, "reason": cause.reason, "expires": cause.expires} if cause else {}
    return format_event(
        history.stack_id,
        occurred_at=time,
        event=event,
        finding_id=history.get_id(finding),
        logical_id=finding.logical_id,
        path=finding.path,
        resource_type=finding.type,
        construct_path=finding.resource.construct_path,
        severity=finding.level,
        rule=finding.assessment.rule,
        owner=history.owner,
        **details,
    )
