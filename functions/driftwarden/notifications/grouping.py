"""Combines related updates into messages, so that one event does not send hundreds of emails. No I/O.

For example, a script changes a queue policy and a tag in the same 200 stacks. Both changes affect the same
set of stacks, so they are probably one event and share one message. An unrelated edit in one stack gets a
message of its own. As a rate limit, an account gets at most `MESSAGES_PER_ACCOUNT` such messages per
delivery, plus one that has all the rest.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Final, Literal, TypeAlias

from driftwarden.core.grouping import group_by
from driftwarden.notifications.causes import Route, Update

MESSAGES_PER_ACCOUNT: Final = 10
"""Rate limit per delivery, route and owner. An account's further updates share one `overflow` message."""

Grouping: TypeAlias = Literal["", "cause", "deleted", "overflow", "inventory", "reminder"]
"""Why updates share a message. It is stored as `SentAlert.grouping`.

- "": they are about one stack.
- cause: they are the same kind of change in several stacks, or problems or notices of one kind.
- deleted: their stacks were deleted.
- overflow: their account has exceeded `MESSAGES_PER_ACCOUNT`.
- inventory: a fleet's first scans found them.
- reminder: they are still open, and the `every_scan` setting repeats them.
"""
UNGROUPED: Final = ""
"""The `Grouping` of a message about a single stack."""


@dataclass(frozen=True, eq=False)
class Message:
    """The updates that are sent together as one alert, on one route (destination).

    Attributes:
        owner: The team whose SNS topic gets it; "" for the shared SNS topic, and normally for chat and the
            pager, which all teams share.
        watched_stack_count: How many stacks the fleet has. Set only for the summary of its first scans.
        watched_account_count: How many accounts those stacks are in.
        incident: For a pager message, the name of the incident that it opens.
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
        """A sort key that puts the message with the most severe update first (see `Cause.rank`)."""
        return min(update.cause.rank for update in self.updates)


def group_updates(route: Route, owner: str, updates: Iterable[Update]) -> list[Message]:
    """Divide the updates of one route and owner into messages. Each update is in exactly one message.

    The most severe message comes first, and the `overflow` messages of rate-limited accounts come last.
    """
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
    """Yield the updates as messages. Kinds of change (`Cause`) that affect the same stacks share a message.

    For example, a policy and a tag that both changed in stacks A and B share a message. All deleted stacks
    share another, and so do all edits that were lost in stack updates. Problems, and notices that concern no
    single stack, get one message for each kind.
    """
    deleted = {update.stack for update in updates if update.cause.kind == "destroyed"}
    stacks = {
        cause: frozenset(update.stack for update in group) - deleted
        for cause, group in group_by(updates, lambda update: update.cause).items()
    }
    with_lost_edit = frozenset(update.stack for update in updates if update.cause.is_lost_edit) - deleted

    def get_key(update: Update) -> object:
        if update.stack in deleted:
            return "deleted"
        if update.cause.is_rejection:
            return frozenset({update.stack})
        if update.cause.is_lost_edit:
            return with_lost_edit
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
