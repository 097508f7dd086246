"""Looks up the values that the event log and a revert's outcome lack, because every viewer can read those."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from typing import Final, NamedTuple

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import PublishError
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.grouping import group_by
from driftwarden.core.showing import HIDDEN
from driftwarden.core.stacks import StackId
from driftwarden.findings.log.event import EventType, FindingEvent
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.storage.store import load_history
from driftwarden.gate.plan_status import PlanStatus
from driftwarden.pages.values import ValueLayout, list_value_changes
from driftwarden.remediation.apply.remaining import RemainingDrift
from driftwarden.reports.document import ReportValues, ScanReport
from driftwarden.storage.keys import build_json_key, build_report_key, build_values_key
from driftwarden.storage.s3 import ReportBucket
from driftwarden.wording.description import Entry, FindingView, list_changes

_MAX_REPORTS: Final = 10


class PastValue(NamedTuple):
    """What one scan found. It has no `changes` if its report could not be read."""

    found_at: datetime
    changes: Sequence[ValueLayout] = ()
    physical_id: str = ""


class PastValues(NamedTuple):
    """The values of an edit, the newest first, and the number of older reports that were not read."""

    values: Sequence[PastValue]
    omitted: int


def load_past_values(
    bucket: ReportBucket, events: Iterable[FindingEvent], shown: Sequence[Finding] = ()
) -> PastValues:
    """Return the values that the findings of these events had, except the last ones, which are `shown`."""
    found = sorted(filter(_has_new_value, events), key=lambda event: event.occurred_at)
    last = {event.finding_id: event for event in found}
    skipped = [last[finding.id] for finding in shown if finding.id in last]
    by_report = group_by((event for event in found if event not in skipped), lambda event: event.report_key)
    groups = list(reversed(by_report.values()))
    newest = groups[:_MAX_REPORTS]
    reports = map_concurrently(lambda group: _load_report(bucket, group[0]), newest)

    # A finding also opens with its old value, as when an acceptance is withdrawn.
    known = set(map(_identify, shown))
    values = []
    for group, report in zip(newest, reports, strict=True):
        if report is None:
            values.append(PastValue(group[0].occurred_at))
            continue
        ids = {event.finding_id for event in group}
        findings = [item for item in report.findings if item.id in ids and _identify(item) not in known]
        known.update(map(_identify, findings))
        if changes := list_value_changes(Entry(list(map(FindingView.from_finding, findings)))):
            physical_id = report.get_identifiers(findings[0]).get("physicalId", "")
            values.append(PastValue(group[0].occurred_at, changes, physical_id))
    return PastValues(values, len(groups) - len(newest))


def _has_new_value(event: FindingEvent) -> bool:
    is_new = event.event in (EventType.OPENED, EventType.CHANGED) or bool(event.is_new_value)
    return is_new and bool(event.report_key and event.path)


def _identify(finding: Finding) -> tuple[str, ...]:
    return (finding.id, finding.live_hash, *FindingView.from_finding(finding).fields)


def _load_report(bucket: ReportBucket, event: FindingEvent) -> ScanReport | None:
    key = build_json_key(event.report_key)
    with suppress(PublishError):
        # A scanner can log any key, so the report must be one of the event's own stack.
        if key and (report := bucket.load(key, ScanReport)) and report.stack_id == event.stack_id:
            return report
    return None


def reveal_outcome(bucket: ReportBucket, status: PlanStatus) -> PlanStatus:
    """Add the hidden values of what the revert left. An outcome lacks them, because viewers can read it."""
    outcome = status.outcome
    if not (outcome and outcome.verification):
        return status
    remaining = _reveal_remaining(bucket, status.plan.plan.stack_id, outcome.still_drifted, outcome.ended_at)
    verification = outcome.verification.model_copy(update={"still_drifted": remaining})
    return replace(status, outcome=outcome.model_copy(update={"verification": verification}))


def _reveal_remaining(
    bucket: ReportBucket, stack: StackId, remaining: Sequence[RemainingDrift], ended_at: str
) -> list[RemainingDrift]:
    """Return what a revert left, with each hidden value that the caller may read and that has not changed."""
    if not any(map(_has_hidden_value, remaining)):
        return list(remaining)
    try:
        known = load_history(bucket, stack).content.findings_by_id
    except PublishError:
        return list(remaining)  # The outcome matters more than its values.

    keys = {
        item.id: _build_key(stack, known[item.id])
        for item in filter(_has_hidden_value, remaining)
        if item.id in known and _had_last_value(known[item.id], ended_at)
    }
    distinct = set(keys.values())
    loaded = dict(
        zip(distinct, map_concurrently(lambda key: _load_values(bucket, key), distinct), strict=True)
    )
    revealed = []
    for item in remaining:
        findings = loaded[keys[item.id]] if item.id in keys else ()
        if finding := next((other for other in findings if other.id == item.id), None):
            fields = tuple(list_changes(FindingView.from_finding(finding)))
            revealed.append(item.model_copy(update={"fields": fields}))
        else:
            revealed.append(item)
    return revealed


def _has_hidden_value(item: RemainingDrift) -> bool:
    return any(HIDDEN in line for line in item.fields)


def _had_last_value(tracked: TrackedFinding, time: str) -> bool:
    """Return whether a finding already had its last value at a time."""
    times = [value.seen_at for value in tracked.revisions.values]
    if tracked.is_open or tracked.suppression:
        times.append(tracked.timeline.found_at)
    return bool(times) and format_timestamp(max(times)) <= time


def _build_key(stack: StackId, tracked: TrackedFinding) -> str:
    """An approver may read a report's values, but not the report."""
    return build_values_key(build_report_key(stack, tracked.timeline.last_seen, tracked.timeline.scan_id))


def _load_values(bucket: ReportBucket, key: str) -> Sequence[Finding]:
    with suppress(PublishError):
        if values := bucket.load(key, ReportValues):
            return values.findings
    return ()
