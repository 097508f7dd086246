"""Compares the facts of a stored record with what was sent about them, without I/O.

The comparison uses revisions, so an alert that is held or fails stays due, even if its finding ends. For
example, a port is opened (revision 1) and closed (revision 2) while SNS is down. Neither was sent, so the
result is a `transient` update with the severity of revision 1. `Change` in `causes.py` lists all results.

This module compares for an owner's topic and for chat. `urgent.py` compares for the pager.

Terms:
    Fact: A finding, problem or notice. An update says how it differs from its last alert.
    Hold: Why an update waits for a later delivery.
    Covered: The update is recorded as sent, without a message of its own.
    Switching: A finding keeps returning to values that were already announced.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import Any, Final

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.findings.automation import EditReview, Verdict
from driftwarden.findings.facts import FactRecord, Problem
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import COVERAGE_GAP_ID, ConfirmedValue, FindingState, TrackedFinding
from driftwarden.findings.sent import SentAlert
from driftwarden.notifications.causes import ENDED_PROBLEM, Cause, Change, Hold, Route, Update, get_cause
from driftwarden.notifications.comparison import Comparison, find_hold, is_live
from driftwarden.notifications.urgent import UrgentComparison

WEEKLY: Final = "weekly"
"""The `Update.period` of what is known and unlikely to be fixed soon."""
_NO_TIME: Final = ""
"""A value for `now` at which no wait has expired."""
_CHAT_NOTICE_WAIT: Final = timedelta(days=1)
"""How long a sent notice is kept for chat alone. A broken channel must not fill the list of notices."""


def list_updates(
    record: FactRecord, now: str, owner: str = "", routes: Collection[Route] = ()
) -> list[Update]:
    """List a record's unsent and open facts, for each route.

    Args:
        record: A stack's finding history, or the record of a fleet, account or rule file.
        now: Current time (ISO 8601).
        owner: Whose topic gets the updates.
        routes: The sender's routes. Without chat, its updates are listed only if it differs from the topic.
    """
    for_topic = _OwnerComparison(record, now, owner, Route.TOPIC).list_updates()
    for_pager = UrgentComparison(record, now, "", Route.URGENT).list_updates()
    if Route.CHAT not in routes and record.sent.chat is None:
        return for_topic + for_pager
    return for_topic + for_pager + _list_chat_updates(record, now, owner)


def _list_chat_updates(record: FactRecord, now: str, owner: str) -> list[Update]:
    """List the news for chat. Its reminders are copies of the topic's, so it needs no open facts."""
    updates = []
    for update in _OwnerComparison(record, now, owner, Route.CHAT).list_updates():
        if update.change == "notice" and _is_too_late_for_chat(record.sent.alerts.get(update.id), now):
            updates.append(replace(update, is_covered=True))
        elif update.change != "open":
            updates.append(update)
    return updates


def _is_too_late_for_chat(on_topic: SentAlert | None, now: str) -> bool:
    if on_topic is None or now == _NO_TIME:
        return False
    return has_elapsed(on_topic.at, now, _CHAT_NOTICE_WAIT)


def has_due_updates(record: FactRecord, *, only_topic: bool = False) -> bool:
    """Return whether a sender has anything to send or record, perhaps apart from pages and chat."""
    updates = list_updates(record, now=_NO_TIME)
    if only_topic:
        updates = [update for update in updates if update.route is Route.TOPIC]
    return any(update.is_due for update in updates)


class _OwnerComparison(Comparison):
    """The updates for an owner's topic or chat. Only these depend on who made an edit."""

    def list_updates(self) -> list[Update]:
        updates: list[Update] = []
        for problem in self._record.problems:
            updates.extend(self._compare_problem(problem))
        for notice in self._record.pending_notices:
            updates.extend(self._compare_notice(notice))

        history = self._history
        if history is None:
            return updates
        for finding in history.findings:
            found = list(self._compare_finding(history, finding))
            updates.extend(found)
            updates.extend(self._iter_settled_edits(finding, found))
        return _release_switching(history, updates)

    def _iter_settled_edits(self, finding: TrackedFinding, updates: list[Update]) -> Iterator[Update]:
        """If an update awaits its author, yield a silent one for each older edit that needs no alert."""
        waiting = [update for update in updates if update.hold is Hold.AUTHOR]
        if not waiting:
            return
        for status, verdict in self._review(finding).list_settled():
            settled = replace(waiting[0], status=status, hold=None)
            yield _silence(settled, finding, verdict)

    def _was_open(self, key: str) -> bool:
        """Return whether the last alert about a finding or problem said that it is open."""
        return key in self._sent and self._sent[key].is_open

    def _compare_finding(self, history: FindingHistory, finding: TrackedFinding) -> Iterator[Update]:
        sent = self._sent.get(finding.revisions.id)
        unsent = _find_unsent_value(finding, sent)
        was_open = self._was_open(finding.revisions.id)
        if sent and was_open and _was_replaced_by_ignored_value(finding, sent):
            unsent = None
        needs_end = was_open or unsent is not None

        # 1. The finding ended before its value was sent. One update has both facts.
        if unsent and not is_live(finding):
            yield self._describe_transient(finding, unsent, self._build_end_status(finding))
            return

        # 2. A less severe value replaced the unsent one. Both are sent.
        if unsent and unsent.digest != finding.digest and unsent.level.rank < finding.level.rank:
            status = SentAlert(
                revision=unsent.revision, at=self._now, level=unsent.level, digest=unsent.digest
            )
            yield self._describe_transient(finding, unsent, status)

        # 3. The finding is closed. Without values or a reason, only a setting has changed.
        if not finding.is_open:
            if needs_end and finding.revisions.values and finding.end_reason:
                yield self._describe_end(finding, sent, is_known=unsent is None)
            return

        # 4. The finding is open, but its stack is gone.
        if history.destroyed_at:
            if needs_end:
                closure = replace(finding.closure, remains_live=True)
                removed = replace(finding, state=FindingState.REMOVED, closure=closure)
                yield replace(self._describe_end(removed, None, is_known=False), change="destroyed")
            return

        # 5. The finding is open. An alert about an earlier end says nothing about it.
        if not was_open:
            sent = None
        if finding.assessment.is_drift:
            yield from self._compare_open(finding, sent, has_news=unsent is not None)

    def _compare_open(
        self, finding: TrackedFinding, sent: SentAlert | None, *, has_news: bool
    ) -> Iterator[Update]:
        """Yield the news about an open finding. If none is due, yield its entry for reminders."""
        revisions = finding.revisions
        is_unannounced = sent is None and revisions.current is not None
        if has_news or is_unannounced or revisions.pending_since:
            news = self._describe_news(finding, sent)
            yield news
            if news.is_due:
                return
        if sent is None:
            return

        is_managed = self._review(finding).is_managed
        current = revisions.current
        if current and sent.at < current.seen_at and not has_news and not is_managed:
            # A new release has rated it again, so its reminder interval starts again.
            sent = replace(sent, at=current.seen_at)
        period: str = finding.level.value
        if is_managed or sent.grouping == "inventory" or finding.logical_id == COVERAGE_GAP_ID:
            period = WEEKLY
        yield self._describe(finding, "open", get_cause(finding), sent, period=period)

    def _describe_end(self, finding: TrackedFinding, sent: SentAlert | None, *, is_known: bool) -> Update:
        """Describe a closed finding. `is_known` means that its last value was sent."""
        hold = find_hold(finding, sent)
        if hold is None and is_known and finding.revisions.is_end_unchecked:
            hold = Hold.UNCHECKED

        # Stacks are scanned at different times, so these would repeat the alert about the rule all day.
        is_covered = False
        if sent and is_known and finding.state is FindingState.IGNORED:
            is_covered = bool(sent.grouping)

        status = self._build_end_status(finding)
        return self._describe(finding, "ended", get_cause(finding), status, hold=hold, is_covered=is_covered)

    def _describe(
        self, finding: TrackedFinding, change: Change, cause: Cause, status: SentAlert, **fields: Any
    ) -> Update:
        """Build an update, and apply what is known about the authors of its edits."""
        update = super()._describe(finding, change, cause, status, **fields)
        if change in ("open", "notice") or self._is_destroyed:
            return update
        return _apply_review(update, finding, self._review(finding))

    def _review(self, finding: TrackedFinding) -> EditReview:
        return EditReview(finding, self._sent.get(finding.revisions.id), self._now)

    @property
    def _is_destroyed(self) -> bool:
        return bool(self._history and self._history.destroyed_at)

    def _compare_problem(self, problem: Problem) -> Iterator[Update]:
        """Yield the end of a problem, its entry for reminders, or the news that it exists."""
        sent = self._sent.get(problem.key)
        was_open = self._was_open(problem.key)
        is_known = sent is not None and sent.revision == problem.revision

        cause = Cause(problem.severity, problem.kind, problem.summary)
        create = partial(self._create, id=problem.key, item=problem, first_seen=problem.since)
        if problem.ended_at:
            status = SentAlert(revision=problem.revision, at=self._now)
            # A sink that works again has received what it missed.
            create = partial(create, status=status, is_covered=problem.kind == "undelivered")
            if not is_known:
                yield create(change="transient", cause=cause._replace(rule=ENDED_PROBLEM))
            elif was_open:
                yield create(change="ended", cause=cause._replace(rule=ENDED_PROBLEM, is_over=True))
        elif is_known and was_open:
            period = WEEKLY
            if problem.is_lost_watch:
                period = problem.severity.value
            yield create(change="open", cause=cause, status=sent, period=period)
        else:
            status = SentAlert(revision=problem.revision, at=self._now, level=problem.severity)
            yield create(change="new", cause=cause, status=status)


def _find_unsent_value(finding: TrackedFinding, sent: SentAlert | None) -> ConfirmedValue | None:
    """Return the most severe value that a scan confirmed after the last alert."""
    # The values are in descending order of severity.
    for value in finding.revisions.values:
        if sent is None or value.revision > sent.revision:
            return value
    return None


def _was_replaced_by_ignored_value(finding: TrackedFinding, sent: SentAlert) -> bool:
    """Return whether the only revisions since an alert are a value that a rule hides, and the end.

    The hidden value has a revision because its author was confirmed late, which the scanner handles in
    `findings/ends.py`. A route that knows the value before it needs only the end.
    """
    if finding.state is not FindingState.OVERWRITTEN or finding.revisions.number != sent.revision + 2:
        return False
    edit = finding.revisions.find_edit(sent.revision + 1)
    return edit is not None and edit.confirmed_role in edit.trusted_roles


def _apply_review(update: Update, finding: TrackedFinding, review: EditReview) -> Update:
    """Return an update that waits, needs no message or has notes, depending on who made its edits."""
    update = replace(update, status=review.complete_status(update.status))
    if review.verdict is Verdict.NEWS:
        return replace(update, notes=tuple(review.iter_notes()))
    if update.hold:
        return update
    if review.verdict in (Verdict.IGNORED, Verdict.ROUTINE) or review.is_back_at_last_alert:
        return _silence(update, finding, review.verdict)
    if review.verdict is Verdict.SWITCH:
        return replace(update, hold=Hold.SWITCHING)
    return replace(update, hold=Hold.AUTHOR)


def _silence(update: Update, finding: TrackedFinding, verdict: Verdict) -> Update:
    """Return an update that is recorded without a message. The weekly reminder counts a routine one."""
    if verdict is Verdict.ROUTINE and update.stack:
        location = f"{finding.logical_id}:{finding.path} in {update.stack.name}"
        return replace(update, automation=f"Role {update.status.tool_role} changed {location}")
    return replace(update, is_covered=True)


def _release_switching(history: FindingHistory, updates: list[Update]) -> list[Update]:
    """Release the held ends of switching findings if the stack has no drift, and gets an alert anyway.

    Subscribers take an alert without drift to mean that all findings are closed.
    """
    has_message = any(update.is_due or isinstance(update.item, Problem) for update in updates)
    has_drift = any(finding.is_resource_drift for finding in history.open_findings)
    if has_drift or not has_message:
        return updates

    released = []
    for update in updates:
        if update.hold is Hold.SWITCHING:
            released.append(replace(update, hold=None))
        else:
            released.append(update)
    return released
