"""Lists how the findings, problems and notices of a stored record differ from their last alerts. No I/O.

Each route remembers its own last alerts, so a finding can be unchanged for the topic and new for chat.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import Final

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.findings.facts import FactRecord, Problem
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.sent import SentAlert
from driftwarden.notifications.causes import (
    DAILY,
    ENDED_PROBLEM,
    WEEKLY,
    Cause,
    Route,
    Update,
)
from driftwarden.notifications.finding_updates import FindingComparison
from driftwarden.notifications.update_builder import UpdateBuilder
from driftwarden.notifications.urgent import list_urgent_updates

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
    for_topic = _list_route_updates(record, now, owner, Route.TOPIC)
    for_pager = list_urgent_updates(record, now)
    if Route.CHAT not in routes and record.sent.chat is None:
        return for_topic + for_pager
    return for_topic + for_pager + _list_chat_updates(record, now, owner)


def _list_chat_updates(record: FactRecord, now: str, owner: str) -> list[Update]:
    """List the news for chat. Its reminders are copies of the topic's, so it needs no open facts."""
    updates = []
    for update in _list_route_updates(record, now, owner, Route.CHAT):
        if update.change == "notice" and _is_too_late_for_chat(record.sent.alerts.get(update.id), now):
            updates.append(replace(update, needs_no_message=True))
        elif update.change != "unchanged":
            updates.append(update)
    return updates


def _is_too_late_for_chat(on_topic: SentAlert | None, now: str) -> bool:
    if on_topic is None or now == _NO_TIME:
        return False
    return has_elapsed(on_topic.at, now, _CHAT_NOTICE_WAIT)


def has_due_updates(record: FactRecord) -> bool:
    """Return whether a sender has anything to send or record, on any route."""
    return any(update.is_due for update in list_updates(record, now=_NO_TIME))


def has_due_topic_updates(record: FactRecord) -> bool:
    """Return whether a sender has anything to send or record, apart from pages and chat."""
    return any(update.is_due for update in _list_route_updates(record, _NO_TIME, "", Route.TOPIC))


def _list_route_updates(record: FactRecord, now: str, owner: str, route: Route) -> list[Update]:
    """List the updates for an owner's topic or for chat."""
    builder = UpdateBuilder(record, now, owner, route)
    updates: list[Update] = []
    for problem in record.problems:
        updates.extend(_compare_problem(builder, problem))
    for notice in record.pending_notices:
        updates.extend(builder.compare_notice(notice))
    if not isinstance(record, FindingHistory):
        return updates

    for finding in record.findings:
        updates.extend(FindingComparison(builder, record, finding).list_updates())
    return updates


def _compare_problem(builder: UpdateBuilder, problem: Problem) -> Iterator[Update]:
    """Yield the end of a problem, its entry for reminders, or the news that it exists."""
    sent = builder.last_alerts.get(problem.key)
    was_open = sent is not None and sent.is_open
    is_known = sent is not None and sent.revision == problem.revision

    cause = Cause(problem.severity, problem.kind, problem.summary)
    create = partial(builder.create, id=problem.key, item=problem, first_seen=problem.since)
    if problem.ended_at:
        alert_record = SentAlert(revision=problem.revision, at=builder.now)
        # A sink that works again has received what it missed.
        create = partial(create, alert_record=alert_record, needs_no_message=problem.kind == "undelivered")
        if not is_known:
            yield create(change="transient", cause=cause._replace(rule=ENDED_PROBLEM))
        elif was_open:
            yield create(change="ended", cause=cause._replace(rule=ENDED_PROBLEM, is_over=True))
    elif is_known and was_open:
        period = WEEKLY
        if problem.is_lost_watch:
            period = DAILY
        yield create(change="unchanged", cause=cause, alert_record=sent, reminder_period=period)
    else:
        alert_record = SentAlert(revision=problem.revision, at=builder.now, level=problem.severity)
        yield create(change="new", cause=cause, alert_record=alert_record)
