"""Records what limits a sender's later messages, without I/O.

That is when each owner was reminded, which causes were just sent, and which authors are known.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import timedelta

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.findings.sent import SentRecord
from driftwarden.notifications.causes import Route, Update, compute_id
from driftwarden.notifications.grouping import Message
from driftwarden.notifications.holds import CAUSE_INTERVAL, NOTICE_WINDOW
from driftwarden.notifications.known_authors import KnownAuthors


def record_messages(
    sent: SentRecord,
    messages: Sequence[Message],
    silent: Sequence[Update],
    now: str,
    failed: Sequence[Message] = (),
    *,
    is_fleet: bool = False,
) -> SentRecord:
    """Return what a fleet or listed stack has sent after a delivery.

    Args:
        sent: What it had sent before.
        messages: Those that were received.
        silent: The updates that needed no message, or were queued for the digest.
        now: Current time (ISO 8601).
        failed: The messages that stay due.
        is_fleet: The sender is a fleet.
    """
    chat_reminders = _track_chat_reminders(sent, messages, failed, now)
    # Chat repeats what the topics get, so it must not hold a topic's update.
    messages = [message for message in messages if message.route is not Route.CHAT]
    updates = [update for message in messages for update in message.updates]
    recent_causes = _keep_recent(sent.recent_causes, now, CAUSE_INTERVAL)
    for cause in {update.cause for update in updates if update.change != "unchanged"}:
        recent_causes[compute_id(*cause)] = now

    times = [at for at in sent.notice_times if not has_elapsed(at, now, NOTICE_WINDOW)]
    if any(update.change == "notice" and update.stack is None for update in updates):
        times.append(now)

    # The inventory is about old edits, so it teaches no authors.
    alerts = [message for message in messages if message.grouping != "inventory"]
    authors = KnownAuthors(sent.known_authors, now, is_fleet=is_fleet)
    authors.record((update for message in alerts for update in message.updates), silent)

    fields = {
        "reminders": _add_reminders(sent.reminders, messages, now),
        "chat_reminders": chat_reminders,
        "known_authors": authors.to_dict(),
        "recent_causes": recent_causes,
        "notice_times": times,
    }
    return sent.model_copy(update=fields)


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


def _keep_recent(times: Mapping[str, str], now: str, limit: timedelta) -> dict[str, str]:
    return {key: at for key, at in times.items() if not has_elapsed(at, now, limit)}
