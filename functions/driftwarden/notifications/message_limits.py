"""Records what limits a sender's later messages, without I/O.

That is when each owner was reminded, what the next weekly reminder counts, and which causes were announced.
A cause is what several stacks can share. For example, after an alert about a new tag (a metadata cause), the
same tag in another stack is left to the reminder.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Final

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.findings.sent import ReminderCounts, SentRecord
from driftwarden.notifications.causes import Route, Silence, Update, compute_id
from driftwarden.notifications.grouping import Message
from driftwarden.notifications.holds import CAUSE_INTERVAL, NOTICE_WINDOW

_MAX_AUTOMATION_LINES: Final = 20
_METADATA_MEMORY: Final = timedelta(days=30)
"""A cause that was neither found nor reminded of for this long alerts again."""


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
