"""Records the last alert about each finding, problem and notice, without I/O.

Each route has its own last alerts. For example, a notice that reached the topic while chat failed stays
pending, and is then due only for chat.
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
    """Return the facts with sent updates, and without the notices and ended problems that all routes have.

    Args:
        facts: As they are stored now. A scan or another sender may have changed them.
        sent: Their updates, each with the grouping of its message.
        unsent_ids: The ids of their updates that a route still lacks.
        has_chat: Chat is in use. Otherwise it counts as having what the topic has.
    """
    last_alerts = {route: dict(get_sent_alerts(facts.sent, route)) for route in Route}
    # An older revision replaces a newer one: its message may have arrived last, so the newer is repeated.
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

    chat = None  # Chat's alerts are stored only while they differ from the topic's.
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
    """Each delivery finds a stack's fault again. A new time alone would make a fleet rewrite its history."""
    if previous is None or alert.grouping != Silence.ACCOUNT_PROBLEM:
        return False
    return previous == replace(alert, at=previous.at)


def _index_finished(sent: Sequence[tuple[Update, str]], unsent_ids: Collection[str]) -> dict[str, int]:
    """Return the revision of each end or notice that all routes now have, by id."""
    finished = {}
    for update, _ in sent:
        if not update.sent_alert.is_open and update.id not in unsent_ids:
            finished[update.id] = update.sent_alert.revision
    return finished


def _get_order(entry: tuple[Update, str]) -> tuple[int, datetime]:
    """A revision has a later alert if its finding's id has changed."""
    update, _ = entry
    return update.sent_alert.revision, update.sent_alert.at


def _is_recovery_delivered(problem: Problem, finished: Mapping[str, int]) -> bool:
    """Return whether all routes have the end of a problem, and it has not returned since."""
    return bool(problem.ended_at) and finished.get(problem.key) == problem.revision


def record_cleared_members(facts: F, cleared: Mapping[str, Sequence[IncidentMember]]) -> F:
    """Return the facts without these members of their incidents, and without the incidents that have none."""
    incidents = {}
    for name, incident in facts.sent.incidents.items():
        keys = {(member.stack, member.id) for member in cleared.get(name, ())}
        if members := [member for member in incident.members if (member.stack, member.id) not in keys]:
            incidents[name] = incident.model_copy(update={"members": members})
    return facts.replace_incidents(incidents)
