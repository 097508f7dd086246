"""Computes the record of what was sent, which is what deduplicates the next delivery. `saving.py` stores it.

Each route (destination) has its own record of the last alert about each finding, problem and notice. For
example, a notice about a changed rule file reaches the alerts topic while chat is down. The notice stays
stored, and the next delivery sends it only to chat. Once every route has it, the notice is deleted.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import TypeVar

from driftwarden.findings.model.facts import Facts, Problem
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.sent import IncidentMember, SentAlert
from driftwarden.notifications.causes import Route, Silence, Update
from driftwarden.notifications.update_builder import get_notice_id, get_sent_alerts

F = TypeVar("F", bound=Facts)


def record_updates(
    facts: F, sent: Sequence[tuple[Update, str]], unsent_ids: Collection[str], *, has_chat: bool = False
) -> F:
    """Return a stored object with its sent updates recorded, so that they are not sent again.

    Notices and cleared problems that every route has received are removed from the object.

    Args:
        facts: The object as it is stored now. A scan or another delivery may have changed it meanwhile.
        sent: The updates to record, each with its `SentAlert.grouping`.
        unsent_ids: The ids of the updates that at least one route has not received.
        has_chat: Chat is in use. Otherwise no separate record is kept for chat.
    """
    last_alerts = {route: dict(get_sent_alerts(facts.sent, route)) for route in Route}
    # This may overwrite a newer revision that a concurrent delivery recorded. That is intended: our older
    # message may have arrived last, so the newer revision must be sent again.
    for update, grouping in sorted(sent, key=_get_order):
        alerts = last_alerts[update.route]
        alert = replace(update.sent_alert, grouping=grouping)
        if not _is_same_outage(alerts.get(update.id), alert):
            alerts[update.id] = alert

    finished = _index_finished(sent, unsent_ids)
    notices = [notice for notice in facts.pending_notices if get_notice_id(notice) not in finished]
    problems = [problem for problem in facts.problems if not _is_recovery_delivered(problem, finished)]

    # Forget the alerts about facts that no longer exist.
    ids = {get_notice_id(notice) for notice in notices}
    ids.update(problem.key for problem in problems)
    if isinstance(facts, FindingHistory):
        ids.update(finding.revisions.id for finding in facts.findings)
    for route, alerts in last_alerts.items():
        last_alerts[route] = {key: alert for key, alert in alerts.items() if key in ids}

    chat = None  # Chat's alerts are stored only while they differ from the alerts topic's.
    if has_chat and last_alerts[Route.CHAT] != last_alerts[Route.TOPIC]:
        chat = last_alerts[Route.CHAT]
    return facts.model_copy(
        update={
            "pending_notices": notices,
            "problems": problems,
            "sent": facts.sent.model_copy(
                update={"alerts": last_alerts[Route.TOPIC], "urgent": last_alerts[Route.URGENT], "chat": chat}
            ),
        }
    )


def _is_same_outage(previous: SentAlert | None, alert: SentAlert) -> bool:
    """Return whether a record only repeats, with a newer time, that an outage alert covers this stack.

    Every delivery during the outage produces such a record. Storing it would rewrite the finding history of
    each affected stack every time.
    """
    if previous is None or alert.grouping != Silence.ACCOUNT_PROBLEM:
        return False
    return previous == replace(alert, at=previous.at)


def _index_finished(sent: Sequence[tuple[Update, str]], unsent_ids: Collection[str]) -> dict[str, int]:
    """Return, by id, the revision of each closure, cleared problem or notice that every destination now has.

    The caller deletes such notices and problems from the stored object.
    """
    finished = {}
    for update, _ in sent:
        if not update.sent_alert.is_open and update.id not in unsent_ids:
            finished[update.id] = update.sent_alert.revision
    return finished


def _get_order(entry: tuple[Update, str]) -> tuple[int, datetime]:
    """Return the sort key by which sent alerts are recorded, so that a finding's latest alert is kept.

    It is the revision and then the time, because the same revision is sent again if its finding's id changes.
    """
    update, _ = entry
    return update.sent_alert.revision, update.sent_alert.at


def _is_recovery_delivered(problem: Problem, finished: Mapping[str, int]) -> bool:
    """Return whether a problem has cleared and every destination was told so, so that it can be deleted.

    The result is False if the problem has returned since that message.
    """
    return bool(problem.ended_at) and finished.get(problem.key) == problem.revision


def record_cleared_members(facts: F, cleared: Mapping[str, Sequence[IncidentMember]]) -> F:
    """Return a stored object whose pager incidents no longer list what has stopped being urgent.

    `cleared` has those findings, problems and notices (the incident's members), by incident name. An incident
    that has no member left is removed.
    """
    incidents = {}
    for name, incident in facts.sent.incidents.items():
        keys = {(member.stack, member.id) for member in cleared.get(name, ())}
        if members := [member for member in incident.members if (member.stack, member.id) not in keys]:
            incidents[name] = incident.model_copy(update={"members": members})
    return facts.replace_incidents(incidents)
