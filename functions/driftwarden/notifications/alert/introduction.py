"""The lines that say why a message has several updates."""

from __future__ import annotations

from typing import Final

from driftwarden.core.formatting.names import format_count
from driftwarden.notifications.grouping import MESSAGES_PER_ACCOUNT, Message
from driftwarden.notifications.policy import DAY, WEEK
from driftwarden.reports.display import format_levels

_INVENTORY_NOTES: Final = (
    "A stack's own custom resources and tools often make such changes. Check before you undo one.",
    "These findings stay open. Until a value changes, it appears only in a weekly reminder.",
)
_REMINDER_TITLES: Final = {DAY: "Daily reminder", WEEK: "Weekly reminder"}


def list_introduction(message: Message) -> list[str]:
    """Return the first lines of a grouped alert."""
    updates = message.updates
    levels = format_levels(update.cause.level for update in updates)
    if message.grouping == "inventory":
        has_drift = any(update.cause.kind == "drift" for update in updates)
        extent = format_extent(*message.watched)
        return [
            f"Driftwarden now watches {extent}. Their first scan found {levels}.",
            *(_INVENTORY_NOTES if has_drift else ()),
        ]
    if message.grouping == "overflow" and (stack := updates[0].stack):
        return [
            f"Account {stack.account} has more than {MESSAGES_PER_ACCOUNT} alerts now. These are the rest."
        ]
    if message.interval is None:
        return []
    title, oldest = (
        _REMINDER_TITLES.get(message.interval, "Reminder"),
        min((u.first_seen for u in updates), default=""),
    )
    state = f"Still open: {levels}. The oldest is from {oldest[:10]}." if updates else "Nothing is open."
    return [f"{title}. {state}", *list_counts(message)]


def list_counts(message: Message) -> list[str]:
    """Return the line about what a weekly reminder only counts, if anything."""
    if not (counts := message.counts):
        return []
    parts = {
        f"{format_count(counts.deleted, 'short-lived stack')} deleted": counts.deleted,
        f"{format_count(counts.ended, 'metadata finding')} ended": counts.ended,
    }
    return [f"Since {counts.since[:10]}: {', '.join(text for text, number in parts.items() if number)}."]


def format_extent(stacks: int, accounts: int) -> str:
    """Format `200 stacks of 3 accounts`."""
    return f"{format_count(stacks, 'stack')} of {format_count(accounts, 'account')}"
