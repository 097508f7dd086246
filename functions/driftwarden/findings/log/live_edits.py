"""Loads the edits that were live in a period, including those that are older than the period.

An edit's row has all its events, so each stack's log is read back to the start of its oldest such edit.

Events expire, after 400 days by default, but an edit can be live for longer. An audit of last quarter must
still list a role that has trusted another account for two years. Its events are rebuilt from its stack's
finding history.
"""

from collections.abc import Callable, Collection, Iterator, Mapping
from typing import NamedTuple, TypeAlias

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import PublishError
from driftwarden.core.grouping import group_by
from driftwarden.core.stacks import StackId
from driftwarden.findings.log.description import sort_events
from driftwarden.findings.log.event import SCAN_EVENTS, FindingEvent
from driftwarden.findings.log.objects import LogObject
from driftwarden.findings.log.period import LogReader, Period, parse_pending_events
from driftwarden.findings.log.recent import LogGap, RecentEvents
from driftwarden.findings.log.timelines import build_timelines
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import load_history
from driftwarden.storage.s3 import ReportBucket

Events: TypeAlias = dict[LogObject, list[FindingEvent]]


class LiveFindings(NamedTuple):
    """What a stack's status says about its open and suppressed findings.

    Attributes:
        ids: Their ids, or None if they are not all known.
        times: When they were found, or None if the log may have other live edits.
    """

    ids: Collection[str] | None
    times: Collection[str] | None


def load_edits(
    reader: LogReader, period: Period, stacks: Collection[StackId], live: Mapping[StackId, LiveFindings]
) -> RecentEvents:
    """Return every event of the edits that were live at the period's start or later, and some other events.

    Select from them with `Period.overlaps` and `Period.select_gaps`.

    Args:
        reader: Has listed `WHOLE_LOG`.
        period: Only its start matters, because later events say what became of an edit.
        stacks: The stacks to read.
        live: The status of those that have one. The whole log of any other stack is read.
    """
    first_days = dict.fromkeys(stacks, "")
    for stack, (_, times) in live.items():
        if times is not None:
            first_days[stack] = Period(min([period.since, *times]), "").first_day
    reader.read(first_days)

    while earlier := _find_earlier_days(reader.log.events, period, first_days):
        first_days |= earlier
        reader.read(earlier)
    _add_expired_edits(reader.bucket, reader.log, {stack: ids for stack, (ids, _) in live.items()})
    return reader.log


def _find_earlier_days(
    events: Events, period: Period, first_days: Mapping[StackId, str]
) -> dict[StackId, str]:
    """Return the day from which to read each stack whose events lack the start of an edit. "" is any day."""
    earlier: dict[StackId, str] = {}
    partly_read = {item: own for item, own in events.items() if first_days.get(item.stack)}
    for event in _iter_first_events(partly_read, Period(period.since, "")):
        if event.starts_edit:
            continue
        stack = event.stack_id
        day = event.first_seen.date().isoformat() if event.first_seen else ""
        # A finding gets a new time when an accepted value changes, but the log continues its edit.
        if day >= first_days[stack]:
            day = ""
        earlier[stack] = min(day, earlier.get(stack, day))
    return earlier


def _iter_first_events(events: Events, period: Period) -> Iterator[FindingEvent]:
    """Yield the first event of each finding in each edit of the period."""
    for timeline in filter(period.overlaps, build_timelines(sort_events(events))):
        for own in group_by(timeline.events, lambda event: event.finding_id).values():
            yield own[0]


def _add_expired_edits(
    bucket: ReportBucket, log: RecentEvents, live_ids: Mapping[StackId, Collection[str] | None]
) -> None:
    """Add the live edits that have no event. A failed read is named in `log.gaps`."""
    logged = collect_finding_ids(log.events)

    def read(stack: StackId) -> Events:
        try:
            history = load_history(bucket, stack).content
        except PublishError as error:
            log.add_gap(LogGap(stack, "", str(error), is_failed_read=True))
            return {}
        keys = {finding.key for finding in (*history.open_findings, *history.suppressed)}
        return rebuild_events(
            stack, history, lambda item: item.key in keys and item.get_id(stack) not in logged
        )

    stacks = [stack for stack, ids in live_ids.items() if ids is None or not logged.issuperset(ids)]
    for events in map_concurrently(read, stacks):
        log.events |= events


def collect_finding_ids(events: Events) -> set[str]:
    """The gate's events are left out, because they alone do not show that an edit is live."""
    return {event.finding_id for own in events.values() for event in own if event.event in SCAN_EVENTS}


def rebuild_events(
    stack: StackId, history: FindingHistory, selects: Callable[[TrackedFinding], bool]
) -> Events:
    """Return the events that a scan would log for the selected findings, if it had never logged them."""
    selected = {
        "findings": list(filter(selects, history.findings)),
        "suppressed": list(filter(selects, history.suppressed)),
    }
    unlogged: dict[str, object] = {"logged": {}, "pending_events": {}, "deletion": None}
    return parse_pending_events(stack, history.model_copy(update=selected | unlogged))
