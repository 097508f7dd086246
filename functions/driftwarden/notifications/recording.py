"""Adds what a delivery has sent to a record, without I/O.

`record_updates` stores the last alert about each finding, problem and notice. `record_messages` stores what
limits later messages: the times of reminders, the recent causes, and the counts for the weekly reminder.

Terms:
    Update: A finding, problem or notice, compared with its last alert.
    Cause: What the updates of several stacks can share, such as the same property of one resource type.
    Route: Where a message goes: an owner's topic, chat, or the urgent topic, which pages.
    Metadata: A tag or a description.
    Grouping: Why an update shared a message, or had none.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Final, TypeVar

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.findings.facts import FactRecord, Problem
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.sent import IncidentMember, ReminderCounts, SentRecord
from driftwarden.notifications.causes import Route, Silence, Update, compute_id
from driftwarden.notifications.grouping import Message
from driftwarden.notifications.holds import CAUSE_INTERVAL, NOTICE_WINDOW
from driftwarden.notifications.update_builder import get_notice_id, get_sent_alerts

_MAX_AUTOMATION_LINES: Final = 20
_METADATA_MEMORY: Final = timedelta(days=30)
"""A cause that was neither found nor reminded of for this long alerts again."""

R = TypeVar("R", bound=FactRecord)


def record_updates(
    record: R, sent: Sequence[tuple[Update, str]], unsent_ids: Collection[str], *, has_chat: bool = False
) -> R:
    """Return the record with sent updates, and without the notices and ended problems that all routes have.

    Args:
        record: The record as it is stored now. A scan or another sender may have changed it.
        sent: Its updates, each with the grouping of its message.
        unsent_ids: The ids of its updates that a route still lacks.
        has_chat: Chat is in use. Otherwise it counts as having what the topic has.
    """
    routes = {route: dict(get_sent_alerts(record.sent, route)) for route in Route}
    # An older revision replaces a newer one: its message may have arrived last, so the newer is repeated.
    for update, grouping in sorted(sent, key=_get_revision):
        routes[update.route][update.id] = replace(update.alert_record, grouping=grouping)

    # The revision of each end or notice that all routes now have, by id.
    finished = {}
    for update, _ in sent:
        if not update.alert_record.is_open and update.id not in unsent_ids:
            finished[update.id] = update.alert_record.revision
    notices = [notice for notice in record.pending_notices if get_notice_id(notice) not in finished]
    problems = [problem for problem in record.problems if not _is_end_delivered(problem, finished)]

    # Forget the alerts about facts that the record no longer has.
    ids = {get_notice_id(notice) for notice in notices}
    ids.update(problem.key for problem in problems)
    if isinstance(record, FindingHistory):
        ids.update(finding.revisions.id for finding in record.findings)
    for route, alerts in routes.items():
        routes[route] = {key: alert for key, alert in alerts.items() if key in ids}
    chat = None
    if has_chat and routes[Route.CHAT] != routes[Route.TOPIC]:
        chat = routes[Route.CHAT]
    return record.model_copy(
        update={
            "pending_notices": notices,
            "problems": problems,
            "sent": record.sent.model_copy(
                update={"alerts": routes[Route.TOPIC], "urgent": routes[Route.URGENT], "chat": chat}
            ),
        }
    )


def _get_revision(entry: tuple[Update, str]) -> int:
    update, _ = entry
    return update.alert_record.revision


def _is_end_delivered(problem: Problem, finished: Mapping[str, int]) -> bool:
    """Return whether all routes have the end of a problem, and it has not returned since."""
    return bool(problem.ended_at) and finished.get(problem.key) == problem.revision


def record_ended_members(record: R, ended: Mapping[str, Sequence[IncidentMember]]) -> R:
    """Return the record without these members of its incidents, and without the incidents that have none."""
    incidents = {}
    for name, incident in record.sent.incidents.items():
        keys = {(member.stack, member.id) for member in ended.get(name, ())}
        if members := [member for member in incident.members if (member.stack, member.id) not in keys]:
            incidents[name] = incident.model_copy(update={"members": members})
    return record.replace_incidents(incidents)


def record_messages(
    sent: SentRecord,
    messages: Sequence[Message],
    silent: Sequence[Update],
    now: str,
    failed: Sequence[Message] = (),
) -> SentRecord:
    """Return what a fleet or listed stack has sent after a delivery.

    Args:
        sent: What it had sent before.
        messages: Those that were received.
        silent: The updates that needed no message.
        now: Current time (ISO 8601).
        failed: The messages that stay due.
    """
    chat_reminders = _track_chat_reminders(sent, messages, failed, now)
    # Chat repeats what the topics get, so it must not be counted, or make a topic's update look known.
    messages = [message for message in messages if message.route is not Route.CHAT]
    silent = [update for update in silent if update.route is not Route.CHAT]
    updates = [update for message in messages for update in message.updates]
    recent_causes = _keep_recent(sent.recent_causes, now, CAUSE_INTERVAL)
    for cause in {update.cause for update in updates if update.change != "unchanged"}:
        recent_causes[compute_id(*cause)] = now

    times = [at for at in sent.notice_times if not has_elapsed(at, now, NOTICE_WINDOW)]
    if any(update.change == "notice" and update.stack is None for update in updates):
        times.append(now)

    fields = {
        "reminders": _add_reminders(sent.reminders, messages, now),
        "chat_reminders": chat_reminders,
        "counts": _track_counts(sent.counts, messages, silent, now),
        "recent_causes": recent_causes,
        "metadata_causes": _track_metadata(sent.metadata_causes, updates, silent, now),
        "notice_times": times,
    }
    return sent.model_copy(update=fields)


def _track_counts(
    known: Mapping[str, ReminderCounts], messages: Sequence[Message], silent: Sequence[Update], now: str
) -> dict[str, ReminderCounts]:
    """Return each owner's counts for the next weekly reminder. Those that were just sent start again."""
    counts = dict(known)
    for message in messages:
        if message.counts:
            counts.pop(message.owner, None)
    for update in silent:
        if counted := _count_update(counts.get(update.owner) or ReminderCounts(since=now), update):
            counts[update.owner] = counted
    return counts


def _count_update(counts: ReminderCounts, update: Update) -> ReminderCounts | None:
    """Return the counts with an update that had no message, or None if no reminder counts it."""
    if update.cause.kind == "destroyed":
        return counts.model_copy(update={"deleted": counts.deleted + 1})
    if update.alert_record.grouping == Silence.KNOWN_METADATA and update.cause.kind == "ended":
        return counts.model_copy(update={"ended": counts.ended + 1})
    if update.alert_record.grouping != Silence.TOOL_EDIT:
        return None
    label = update.tool_edit_label
    if label not in counts.automation and len(counts.automation) >= _MAX_AUTOMATION_LINES:
        label = "Tools changed other properties"
    automation = counts.automation | {label: counts.automation.get(label, 0) + 1}
    return counts.model_copy(update={"automation": automation})


def _track_chat_reminders(
    sent: SentRecord, received: Sequence[Message], failed: Sequence[Message], now: str
) -> dict[str, dict[str, str]]:
    """Keep separate times for chat until both routes have a reminder. Later ones are sent together again."""
    in_chat = [message for message in received if message.route is Route.CHAT]
    times = _add_reminders(sent.reminders | sent.chat_reminders, in_chat, now)
    owners = set(sent.chat_reminders)
    owners -= {message.owner for message in received if message.interval is not None}
    owners |= {message.owner for message in failed if message.interval is not None}
    return {owner: times.get(owner, {}) for owner in sorted(owners)}


def _add_reminders(
    known: Mapping[str, dict[str, str]], messages: Sequence[Message], now: str
) -> dict[str, dict[str, str]]:
    """Return the times of the last reminders. One reminder also stands for those of shorter intervals."""
    reminders = dict(known)
    for message in messages:
        if message.interval is not None:
            seconds = int(message.interval.total_seconds())
            longer = {key: at for key, at in reminders.get(message.owner, {}).items() if int(key) > seconds}
            reminders[message.owner] = longer | {str(seconds): now}
    return reminders


def _track_metadata(
    known: Mapping[str, str], sent: Sequence[Update], silent: Sequence[Update], now: str
) -> dict[str, str]:
    """Remember the metadata causes that are open, until a message says that one has ended or is accepted."""
    deleted = {update.stack for update in sent if update.cause.kind == "destroyed"}
    announced = [update for update in sent if update.cause.is_metadata and update.stack not in deleted]

    # Forget each announced cause, and then add those that are still open.
    causes = _keep_recent(known, now, _METADATA_MEMORY)
    for update in announced:
        causes.pop(compute_id(update.owner, update.cause.topic), None)
    for update in (*announced, *silent):
        if update.cause.is_metadata and update.cause.kind == "drift":
            causes[compute_id(update.owner, update.cause.topic)] = now
    return causes


def _keep_recent(times: Mapping[str, str], now: str, limit: timedelta) -> dict[str, str]:
    return {key: at for key, at in times.items() if not has_elapsed(at, now, limit)}
