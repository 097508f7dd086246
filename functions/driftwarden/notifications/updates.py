"""Compares the facts of a stored record with what was sent about them, without I/O.

The comparison uses revisions, so an alert that is held or fails stays due, even if its finding ends.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import Final

from driftwarden.core.exit_codes import DRIFTED, INCOMPLETE, combine_exit_codes
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.findings.facts import RUNS_BEFORE_URGENT, FactRecord, Problem
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import (
    COVERAGE_GAP_ID,
    SCAN_FAILURE_ID,
    SUPPRESSED_STATES,
    ConfirmedValue,
    FindingState,
    TrackedFinding,
)
from driftwarden.findings.sent import SentAlert
from driftwarden.notifications.causes import Cause, Change, Hold, Route, Update, compute_id, get_cause
from driftwarden.reports.document import Notice

WEEKLY: Final = "weekly"
"""The `Update.period` of what is known and unlikely to be fixed soon."""


def list_updates(record: FactRecord, now: str, owner: str = "") -> list[Update]:
    """List a record's unsent and open facts, for the owner's topic and for the urgent one.

    Args:
        record: A stack's finding history, or the record of a fleet, account or rule file.
        now: Current time (ISO 8601).
        owner: Whose topic gets the updates.
    """
    history = record if isinstance(record, FindingHistory) else None
    updates = list(_Comparison(record, history, now, owner, Route.TOPIC).iter_updates())
    return [*updates, *_Comparison(record, history, now, "", Route.URGENT).iter_updates()]


def has_due_updates(record: FactRecord, *, only_topic: bool = False) -> bool:
    """Return whether a sender has anything to send or record, perhaps apart from the urgent topic."""
    updates = (u for u in list_updates(record, "") if u.route is Route.TOPIC or not only_topic)
    return any(update.is_due for update in updates)


def get_notice_id(notice: Notice) -> str:
    """Return the `Update.id` of a notice."""
    return compute_id(notice.kind, notice.message, notice.fingerprint)


def describe_transient(finding: TrackedFinding, value: ConfirmedValue) -> TrackedFinding:
    """Return the finding with the rating of a value that it no longer has."""
    ended = replace(finding, level=value.level, rule=value.rule, reason=value.reason, last_seen=value.seen_at)
    if _is_live(finding):
        ended = replace(ended, state=FindingState.OVERWRITTEN, end_note="the value changed again")
    return replace(ended, summary="", suppression=None, remains_live=False)


@dataclass(frozen=True)
class _Comparison:
    """The facts of one record, and the alerts that one route has received."""

    record: FactRecord
    history: FindingHistory | None
    now: str
    owner: str
    route: Route

    def iter_updates(self) -> Iterator[Update]:
        others = [*map(self._compare_problem, self.record.problems)]
        others += map(self._compare_notice, self.record.pending_notices)
        yield from filter(None, others)
        if self.history:
            yield from self._iter_findings(self.history, has_others=any(others))

    @cached_property
    def _sent(self) -> dict[str, SentAlert]:
        return self.record.sent.urgent if self.route is Route.URGENT else self.record.sent.alerts

    @cached_property
    def _create(self) -> partial[Update]:
        stack: StackId | None = self.history.stack_id if self.history else None
        findings = (f for f in (self.history.open_findings if self.history else ()) if f.is_drift)
        status = combine_exit_codes(
            *(INCOMPLETE if f.logical_id == COVERAGE_GAP_ID else DRIFTED for f in findings)
        )
        return partial(Update, stack=stack, owner=self.owner, route=self.route, exit_status=status)

    def _iter_findings(self, history: FindingHistory, *, has_others: bool) -> Iterator[Update]:
        updates = [
            update
            for finding in history.findings
            if self.route is Route.TOPIC or self._is_urgent(history, finding)
            for update in self._compare_finding(history, finding)
        ]
        if self.route is Route.URGENT:
            yield from (update for update in updates if self._is_urgent_update(update))
            return
        has_message = has_others or any(update.is_due for update in updates)
        has_drift = any(finding.is_drift and finding.type for finding in history.open_findings)
        for update in updates:
            # Subscribers take an alert without drift to mean that every finding is closed.
            is_released = update.hold is Hold.FLAPPING and has_message and not has_drift
            yield replace(update, hold=None) if is_released else update

    def _is_urgent(self, history: FindingHistory, finding: TrackedFinding) -> bool:
        """Return whether the urgent topic knows the finding, or may need to."""
        is_critical = any(value.level is SeverityLevel.CRITICAL for value in finding.revisions.values)
        return is_critical or self._was_open(finding.revisions.id) or _has_failed_twice(history, finding)

    def _was_open(self, key: str) -> bool:
        return key in self._sent and self._sent[key].level is not None

    def _is_urgent_update(self, update: Update) -> bool:
        if self._was_open(update.id):
            return update.change != "open" and (update.cause.is_critical or update.status.level is None)
        return update.cause.is_critical or update.cause.kind == "failed"

    def _compare_finding(self, history: FindingHistory, finding: TrackedFinding) -> Iterator[Update]:
        revisions, sent = finding.revisions, self._sent.get(finding.revisions.id)
        was_open = self._was_open(revisions.id)
        # The values are in descending order of severity.
        unsent = next((v for v in revisions.values if v.revision > (sent.revision if sent else 0)), None)
        if sent and sent.flapping_since and unsent and unsent.level is sent.level:
            is_same = not finding.is_open or finding.digest == sent.digest
            unsent = None if is_same else unsent
        if unsent and not _is_live(finding):
            yield self._describe_transient(finding, unsent, is_end=True)
            return
        if unsent and unsent.digest != finding.digest and unsent.level.rank < finding.level.rank:
            yield self._describe_transient(finding, unsent, is_end=False)
        if not finding.is_open:
            if revisions.values and finding.end_reason and (was_open or unsent):
                yield self._describe_end(finding, sent, is_known=not unsent)
        elif history.destroyed_at:
            if was_open or unsent:
                ended = replace(finding, state=FindingState.REMOVED, remains_live=True)
                yield replace(self._describe_end(ended, None, is_known=False), change="destroyed")
        elif finding.is_drift:
            yield from self._compare_open(finding, sent if was_open else None, bool(unsent))

    def _compare_open(
        self, finding: TrackedFinding, sent: SentAlert | None, has_news: bool
    ) -> Iterator[Update]:
        revisions, cause = finding.revisions, get_cause(finding)
        hold = _find_hold(finding, sent)
        if has_news or revisions.pending_since or (sent is None and revisions.current):
            change: Change = "new"
            # A tag that returns is no spread: its end may have been sent without being recorded.
            if sent and sent.level and (finding.state is not FindingState.NEW or cause.is_metadata):
                change = "raised" if finding.level.rank < sent.level.rank else "changed"
            status = SentAlert(
                revision=revisions.number,
                at=self.now,
                level=finding.level,
                digest=finding.digest,
                flapping_since=finding.flapping_since,
            )
            is_initial = finding.is_initial and sent is None
            yield self._describe(finding, change, cause, status, hold=hold, is_initial=is_initial)
            if not hold:
                return
        if sent:
            is_weekly = sent.grouping == "inventory" or finding.logical_id == COVERAGE_GAP_ID
            period = WEEKLY if is_weekly else finding.level.value
            if revisions.current and sent.at < revisions.current.seen_at and not has_news:
                sent = replace(sent, at=revisions.current.seen_at)  # A new release has rated it again.
            yield self._describe(finding, "open", cause, sent, period=period)

    def _describe_end(self, finding: TrackedFinding, sent: SentAlert | None, *, is_known: bool) -> Update:
        hold = _find_hold(finding, sent)
        if not hold and is_known and finding.revisions.is_end_unchecked:
            hold = Hold.UNCHECKED
        # Stacks are scanned at different times, so these would repeat the alert about the rule all day.
        is_covered = is_known and finding.state is FindingState.IGNORED and bool(sent and sent.grouping)
        status = SentAlert(revision=finding.revisions.number, at=self.now)
        is_covered = is_covered and self.route is Route.TOPIC
        return self._describe(finding, "ended", get_cause(finding), status, hold=hold, is_covered=is_covered)

    def _describe_transient(self, finding: TrackedFinding, value: ConfirmedValue, *, is_end: bool) -> Update:
        status = SentAlert(revision=finding.revisions.number, at=self.now)
        if not is_end:
            status = replace(status, revision=value.revision, level=value.level, digest=value.digest)
        cause = get_cause(describe_transient(finding, value), is_transient=True)
        return self._describe(finding, "transient", cause, status, item=value)

    def _describe(
        self, finding: TrackedFinding, change: Change, cause: Cause, status: SentAlert, **fields: object
    ) -> Update:
        return self._create(
            id=finding.revisions.id,
            change=change,
            cause=cause,
            status=status,
            variant=finding.variant or finding.digest,
            other_accounts=() if cause.is_over else finding.other_accounts,
            first_seen=finding.first_seen,
            **fields,
        )

    def _compare_problem(self, problem: Problem) -> Update | None:
        sent = self._sent.get(problem.key)
        is_known = bool(sent and sent.level and sent.revision == problem.revision)
        is_lasting = problem.is_lost_watch and problem.runs >= RUNS_BEFORE_URGENT
        if self.route is Route.URGENT:
            is_known = bool(sent and sent.level)
            if not (is_known if problem.ended_at else is_lasting and not is_known):
                return None
        level = None if problem.ended_at else problem.severity
        status = SentAlert(revision=problem.revision, at=self.now, level=level)
        cause = Cause(problem.severity, problem.kind, problem.summary)
        create = partial(self._create, id=problem.key, item=problem, first_seen=problem.since)
        if not problem.ended_at and is_known:
            period = problem.severity.value if problem.is_lost_watch else WEEKLY
            return create(change="open", cause=cause, status=sent, period=period)
        if not problem.ended_at:
            return create(change="new", cause=cause, status=status)
        if sent and not sent.level and sent.revision == problem.revision:
            return None
        return create(
            change="ended" if is_known else "transient",
            cause=cause._replace(rule="ended", is_over=is_known),
            status=status,
            # The sink has received what it missed.
            is_covered=problem.kind == "undelivered",
        )

    def _compare_notice(self, notice: Notice) -> Update | None:
        notice_id, history = get_notice_id(notice), self.history
        is_critical_finding = notice.severity is SeverityLevel.CRITICAL and notice.logical_id
        if notice_id in self._sent or (self.route is Route.URGENT and not is_critical_finding):
            return None
        status = SentAlert(revision=0, at=self.now)
        if finding := history and history.find_suppressed(notice):
            update = self._describe(finding, "notice", get_cause(finding), status, item=notice)
            update = replace(update, id=notice_id, cause=update.cause._replace(level=notice.severity))
        else:
            kind = "destroyed" if notice.kind == "stackDestroyed" else "notice"
            cause = Cause(notice.severity, kind, notice.kind)
            update = self._create(id=notice_id, change="notice", cause=cause, status=status, item=notice)
        return replace(update, is_covered=self.route is Route.TOPIC and self._was_grouped(notice))

    def _was_grouped(self, notice: Notice) -> bool:
        """Return whether a rule lowers a value that was alerted together with other stacks."""
        return any(
            sent and sent.grouping and notice.fingerprint == f"{finding.key} {sent.digest}"
            for finding in (self.history.open_findings if self.history and notice.fingerprint else ())
            for sent in [self._sent.get(finding.revisions.id)]
        )


def _is_live(finding: TrackedFinding) -> bool:
    return finding.is_open or finding.remains_live or finding.state in SUPPRESSED_STATES


def _has_failed_twice(history: FindingHistory, finding: TrackedFinding) -> bool:
    is_failure = finding.logical_id == SCAN_FAILURE_ID and finding.is_open
    return is_failure and history.failed_scans >= RUNS_BEFORE_URGENT


def _find_hold(finding: TrackedFinding, sent: SentAlert | None) -> Hold | None:
    if finding.revisions.pending_since:
        return Hold.OTHER_DEPLOY if finding.awaits_deployment and not sent else Hold.DEPLOY
    was_announced = sent and finding.flapping_since and sent.flapping_since == finding.flapping_since
    is_flap = finding.is_open or finding.state is FindingState.RESOLVED
    return Hold.FLAPPING if sent and was_announced and sent.level is finding.level and is_flap else None
