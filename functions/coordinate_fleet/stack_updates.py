"""Loads the finding histories of a fleet's stacks, and lists how each differs from its last alerts."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable
from itertools import chain
from typing import Final

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.model import StackId
from driftwarden.findings.sent import Incident
from driftwarden.fleet.inventory import StackInventory
from driftwarden.notifications.causes import Update
from driftwarden.notifications.context import SenderContext
from driftwarden.notifications.updates import list_updates
from runtime.function import log_error

_OWNERS_PER_ACCOUNT: Final = 200
"""An account could otherwise cause any number of requests by inventing owner tags."""


class StackUpdateLoader:
    """Lists the updates of each stack at most once in a delivery.

    Attributes:
        attempted: The stacks that were passed to `load_updates`.
        unreadable: Those for which it failed. The redacted error goes to `add_error`.
        conclusive: Those whose history can show that a finding has ended.
        incidents: The pager's incidents that a history keeps, because the fleet could not save them.
    """

    def __init__(
        self,
        inventory: StackInventory,
        context: SenderContext,
        has_topic: Callable[[str], bool],
        now: str,
        add_error: Callable[[str], None],
    ) -> None:
        self._context = context
        self._has_topic = has_topic
        self._now = now
        self._add_error = add_error
        members = (*inventory.members, *inventory.destroyed)
        self._owners_in_fleet = {member.stack_id: member.owner for member in members}
        self._owners_by_account: dict[str, set[str]] = defaultdict(set)

        self.attempted: set[StackId] = set()
        self.unreadable: set[StackId] = set()
        self.conclusive: set[StackId] = set()
        self.incidents: dict[StackId, dict[str, Incident]] = {}

    def find_owner(self, stack: StackId, owner: str) -> str:
        """Return whose topic gets the alerts of a stack with this stored owner; "" for the shared one."""
        owner = owner or self._owners_in_fleet.get(stack, "")
        known = self._owners_by_account[stack.account]
        if len(known) < _OWNERS_PER_ACCOUNT:
            known.add(owner)
        if owner in known and self._has_topic(owner):
            return owner
        return ""

    def load_updates(self, stacks: Iterable[StackId]) -> list[Update]:
        """Return the updates of the stacks that no earlier call has loaded."""
        new = [stack for stack in dict.fromkeys(stacks) if stack not in self.attempted]
        self.attempted.update(new)
        return list(chain.from_iterable(map_concurrently(self._load_stack, new)))

    def _load_stack(self, stack: StackId) -> list[Update]:
        try:
            history = self._context.load_history(stack).record
            owner = self.find_owner(stack, history.owner)
            updates = list_updates(history, self._now, owner, self._context.topics)
        except Exception as error:  # One stack's data must not stop the other stacks' alerts.
            self._add_error(log_error(error))
            self.unreadable.add(stack)
            return []
        # A history that is missing, denied or corrupt loads as an empty one, and proves no end.
        if history.updated_at or stack not in self._owners_in_fleet:
            self.conclusive.add(stack)
        if history.sent.incidents:
            self.incidents[stack] = history.sent.incidents
        # A stack that has left the fleet is in no reminder, and keeps no incident open.
        return [
            update for update in updates if update.change != "unchanged" or stack in self._owners_in_fleet
        ]
