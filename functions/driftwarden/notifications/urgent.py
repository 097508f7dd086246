"""Compares the facts of a record with what the pager has received, without I/O.

Three things page: a critical finding, a notice that a critical value is hidden, and stacks that could not be
scanned for `RUNS_BEFORE_URGENT` runs (lost watch). A page opens an incident in the pager.

An update's `value_id` identifies the value that paged, so that a repeated page joins the same incident. An
update with `is_covered` is recorded without a message.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from enum import Enum, auto
from functools import partial

from driftwarden.core.model import SeverityLevel
from driftwarden.findings.facts import RUNS_BEFORE_URGENT, Problem
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import SCAN_FAILURE_ID, ConfirmedValue, TrackedFinding
from driftwarden.findings.sent import SentAlert
from driftwarden.notifications.causes import Cause, Update, compute_id, get_cause
from driftwarden.notifications.comparison import Comparison, is_live
from driftwarden.reports.document import Notice


class Urgency(Enum):
    """What a finding or problem means for the pager."""

    NONE = auto()
    NEW = auto()
    """It pages, and keeps its incident open."""
    BRIEF = auto()
    """A critical value was undone, hidden or lowered before it paged. It pages until the next run."""
    OPEN = auto()
    """It has paged, and keeps its incident open."""
    OVER = auto()
    """It has paged, and no longer keeps its incident open."""


class UrgentComparison(Comparison):
    """The updates for the urgent topic. An end is only recorded, because its incident sends the message."""

    def list_updates(self) -> list[Update]:
        updates: list[Update] = []
        for problem in self._record.problems:
            updates.extend(self._compare_problem(problem))

        history = self._history
        if history is None:
            return updates
        for notice in history.pending_notices:
            if _is_urgent_notice(history, notice):
                for update in self._compare_notice(notice):
                    updates.append(replace(update, is_covered=False, value_id=compute_id(notice.fingerprint)))
        for finding in history.findings:
            updates.extend(self._compare_finding(history, finding))
        return updates

    def _compare_problem(self, problem: Problem) -> Iterator[Update]:
        sent = self._sent.get(problem.key)
        cause = Cause(problem.severity, problem.kind, problem.summary)
        create = partial(self._create, id=problem.key, cause=cause, item=problem, first_seen=problem.since)
        status = SentAlert(revision=problem.revision, at=self._now)
        value_id = compute_id(problem.key, problem.revision)
        match _rate_problem(problem, sent):
            case Urgency.NEW:
                yield create(change="new", status=replace(status, level=problem.severity), value_id=value_id)
            case Urgency.OPEN:
                yield create(change="open", status=sent, value_id=value_id)
            case Urgency.OVER:
                yield create(change="ended", status=status, is_covered=True)

    def _compare_finding(self, history: FindingHistory, finding: TrackedFinding) -> Iterator[Update]:
        urgency = _rate_finding(history, finding)
        if urgency is Urgency.NONE:
            return
        key = finding.revisions.id
        value_id = compute_id(finding.key, finding.digest, finding.revisions.number)
        if finding.timeline.was_suppressed:
            # Withdrawing a rule answers the page about a hidden value, so that incident continues.
            value_id = compute_id(finding.fingerprint)
        if urgency is Urgency.NEW:
            yield replace(self._describe_news(finding, self._sent.get(key)), hold=None, value_id=value_id)
        elif urgency is Urgency.OPEN:
            yield self._describe(finding, "open", get_cause(finding), self._sent[key], value_id=value_id)
        elif value := _find_unpaged_value(history, finding):  # Urgency.BRIEF
            yield self._describe_brief(finding, value)
        else:  # Urgency.OVER
            status = self._build_closed_status(finding, self._sent[key].digest)
            yield self._describe(finding, "ended", get_cause(finding), status, is_covered=True)

    def _describe_brief(self, finding: TrackedFinding, value: ConfirmedValue) -> Update:
        """Describe a critical value that is no longer urgent: it is gone, still open, or closed but live."""
        status = self._build_closed_status(finding, value.digest)
        cause = get_cause(finding)._replace(level=value.level)
        if not is_live(finding) or value.digest != finding.digest:
            update = self._describe_transient(finding, value, status)
        elif finding.is_open:
            update = self._describe(finding, "new", cause, status)
        else:
            update = self._describe(finding, "ended", cause, status)
        return replace(update, value_id=compute_id(finding.key, value.digest, value.revision))

    def _build_closed_status(self, finding: TrackedFinding, paged_digest: str) -> SentAlert:
        """Remember a paged value that is still live, so that the notice of its suppression does not page."""
        status = self._build_end_status(finding)
        if is_live(finding) and finding.digest == paged_digest:
            return replace(status, digest=paged_digest)
        return status


def _rate_finding(history: FindingHistory, finding: TrackedFinding) -> Urgency:
    """Return the urgency of a finding, which may be that of a failed scan."""
    sent = history.sent.urgent.get(finding.revisions.id)
    was_open = sent is not None and sent.is_open
    is_urgent = _is_urgent(history, finding, was_open=was_open)
    if _find_unpaged_value(history, finding) is None:
        return _compare(is_urgent=is_urgent, was_open=was_open)
    if is_urgent:
        return Urgency.NEW
    return Urgency.BRIEF


def _rate_problem(problem: Problem, sent: SentAlert | None) -> Urgency:
    """Return the urgency of a problem. Only lost watch pages, once it has lasted."""
    was_open = sent is not None and sent.is_open
    has_lasted = was_open or problem.runs >= RUNS_BEFORE_URGENT
    is_urgent = problem.is_lost_watch and has_lasted and not problem.ended_at
    return _compare(is_urgent=is_urgent, was_open=was_open)


def _is_urgent_notice(history: FindingHistory, notice: Notice) -> bool:
    """Return whether a notice is about a hidden critical value that does not page as a finding."""
    if notice.severity is not SeverityLevel.CRITICAL or not notice.fingerprint:
        return False
    for finding in history.findings:
        known = _find_unpaged_value(history, finding) or history.sent.urgent.get(finding.revisions.id)
        if known and notice.fingerprint == f"{finding.key} {known.digest}":
            return False
    return True


def _find_unpaged_value(history: FindingHistory, finding: TrackedFinding) -> ConfirmedValue | None:
    """Return the finding's last critical value, unless the pager has received it."""
    sent = history.sent.urgent.get(finding.revisions.id)
    for value in reversed(finding.revisions.values):
        is_sent = sent is not None and value.revision <= sent.revision
        if value.level is SeverityLevel.CRITICAL and not is_sent:
            return value
    return None


def _is_urgent(history: FindingHistory, finding: TrackedFinding, *, was_open: bool) -> bool:
    if history.destroyed_at or not finding.is_open or not finding.assessment.is_drift:
        return False
    if finding.revisions.pending_since:
        # A value that only a running deployment shows neither opens nor closes an incident.
        return was_open
    if finding.logical_id == SCAN_FAILURE_ID:
        return was_open or history.failed_scans >= RUNS_BEFORE_URGENT
    return finding.level is SeverityLevel.CRITICAL


def _compare(*, is_urgent: bool, was_open: bool) -> Urgency:
    if is_urgent and was_open:
        return Urgency.OPEN
    if is_urgent:
        return Urgency.NEW
    if was_open:
        return Urgency.OVER
    return Urgency.NONE
