"""Divides the updates that are due into messages, without I/O."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Final, Literal, TypeAlias

from driftwarden.core.grouping import group_by
from driftwarden.notifications.causes import Route, Update

MESSAGES_PER_ACCOUNT: Final = 10
"""Messages of one delivery that are about a single account. Its other updates share one message."""

Grouping: TypeAlias = Literal["", "cause", "deleted", "overflow", "inventory", "reminder"]
"""Why a message has several updates. It is empty for the alert of one stack."""
UNGROUPED: Final = ""
"""The `Grouping` of the news of one stack or rule file."""


@dataclass(frozen=True, eq=False)
class Message:
    """The updates that one route gets in one alert.

    Attributes:
        owner: Whose topic gets it; "" for the shared topic, and for the routes that all owners share.
        watched_stack_count: For an inventory, the size of the fleet, with `watched_account_count`.
        incident: The name of the incident that an urgent message opens.
    """

    route: Route
    owner: str
    grouping: Grouping
    updates: list[Update]
    watched_stack_count: int = 0
    watched_account_count: int = 0
    incident: str = ""

    @property
    def rank(self) -> tuple[bool, int]:
        """The rank of its most severe cause."""
        return min(update.cause.rank for update in self.updates)


def group_updates(route: Route, owner: str, updates: Iterable[Update]) -> list[Message]:
    """Return the messages that together have each update once, most severe first."""
    messages = []
    counts: Counter[str] = Counter()
    overflow: dict[str, list[Update]] = {}
    for message in sorted(_group_by_cause(route, owner, list(updates)), key=lambda message: message.rank):
        account, *other_accounts = {_get_account(update) for update in message.updates}
        if other_accounts:
            messages.append(message)
        elif counts[account] < MESSAGES_PER_ACCOUNT:
            counts[account] += 1
            messages.append(message)
        else:
            overflow.setdefault(account, []).extend(message.updates)

    messages.extend(Message(route, owner, "overflow", rest) for rest in overflow.values())
    return messages


def _get_account(update: Update) -> str:
    if update.stack is None:
        return ""
    return update.stack.account


def _group_by_cause(route: Route, owner: str, updates: list[Update]) -> Iterator[Message]:
    """Yield a message for each set of stacks. Causes that affect the same stacks are one change.

    For example, a policy and a tag that both changed in stacks A and B share a message. All deleted stacks
    share another. Problems, and notices about no stack, get one message for each kind.
    """
    deleted = {update.stack for update in updates if update.cause.kind == "destroyed"}
    stacks = {
        cause: frozenset(update.stack for update in group) - deleted
        for cause, group in group_by(updates, lambda update: update.cause).items()
    }

    def get_key(update: Update) -> object:
        if update.stack in deleted:
            return "deleted"
        if update.is_about_stack:
            return stacks[update.cause]
        return update.cause.kind

    for key, group in group_by(updates, get_key).items():
        is_single = len({update.stack for update in group}) == 1 and group[0].stack is not None
        if is_single:
            yield Message(route, owner, UNGROUPED, group)
        elif key == "deleted":
            yield Message(route, owner, "deleted", group)
        else:
            yield Message(route, owner, "cause", group)
