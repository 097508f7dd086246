"""Saves what a delivery has sent. If one record cannot be written, the others still are.

A fleet saves the alerts about each stack in that stack's history, and everything else in its own record.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final, Generic, TypeVar

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.model import StackId
from driftwarden.findings.facts import FactRecord, build_delivery_problem
from driftwarden.findings.history import FindingHistory
from driftwarden.notifications.causes import Route, Update
from driftwarden.notifications.context import SenderContext
from driftwarden.notifications.grouping import Message
from driftwarden.notifications.incidents import select_members
from driftwarden.notifications.outcome import DeliveryOutcome, ErrorLog
from driftwarden.notifications.policy import Decision
from driftwarden.notifications.publisher import Publisher
from driftwarden.notifications.recording import record_ended_members, record_messages, record_updates

R = TypeVar("R", bound=FactRecord)

CHAT: Final = "chat"
"""The key of the problem that chat messages cannot be published."""


@dataclass(slots=True)
class _RecordUpdates:
    """What a delivery did with the updates of one record.

    Attributes:
        sent: Each with the grouping of its message, or the reason why it had none.
        unsent: Those that failed or are held.
    """

    sent: list[tuple[Update, str]] = field(default_factory=list)
    unsent: list[Update] = field(default_factory=list)

    def apply(self, record: R, *, has_chat: bool) -> R:
        """Record what was sent, except a later revision of a finding whose earlier value is still due."""
        blocked = {(update.route, update.id) for update in self.unsent if update.change == "transient"}
        allowed = [
            (update, grouping) for update, grouping in self.sent if (update.route, update.id) not in blocked
        ]
        return record_updates(record, allowed, {update.id for update in self.unsent}, has_chat=has_chat)


class Recorder(Generic[R]):
    """Stores what a publisher has sent. If one record cannot be written, the others still are."""

    def __init__(
        self, publisher: Publisher[R], outcome: DeliveryOutcome[R], context: SenderContext, now: str
    ) -> None:
        self._publisher = publisher
        self._outcome = outcome
        self._context = context
        self._now = now
        self._errors = ErrorLog(outcome, context)

    def record(self, decision: Decision) -> None:
        """Store what was sent or needed no message: first in a fleet's stacks, and then in the scope."""
        delivered: dict[Update, str] = {}
        published = [*self._outcome.sent, *self._publisher.chat_messages]
        for message in published:
            for update in message.updates:
                delivered[update] = message.grouping
        for update in decision.silent:
            delivered[update] = update.status.grouping

        failed: list[Update] = []
        unpublished = [message for message in decision.messages if message not in published]
        for message in unpublished:
            failed.extend(message.updates)
            if message.route is not Route.CHAT:
                self._outcome.unsent.update(update.stack for update in message.updates if update.stack)

        own, by_stack = self._group_by_record(delivered, failed + decision.held)
        changed = [stack for stack, updates in by_stack.items() if updates.sent]
        map_concurrently(lambda stack: self._record_stack(stack, by_stack[stack]), changed)
        self._record_scope(own, decision.silent, unpublished)

    def _group_by_record(
        self, delivered: dict[Update, str], unsent: Sequence[Update]
    ) -> tuple[_RecordUpdates, dict[StackId, _RecordUpdates]]:
        """Return the updates of the sender's own record, and those of each stack of a fleet."""
        is_listed_stack = isinstance(self._outcome.scope.record, FindingHistory)
        own = _RecordUpdates()
        by_stack: dict[StackId, _RecordUpdates] = defaultdict(_RecordUpdates)

        def select(update: Update) -> _RecordUpdates:
            if is_listed_stack or update.stack is None:
                return own
            return by_stack[update.stack]

        for update, grouping in delivered.items():
            if update.change != "open":
                select(update).sent.append((update, grouping))
        for update in unsent:
            select(update).unsent.append(update)
        return own, by_stack

    def _record_stack(self, stack: StackId, updates: _RecordUpdates) -> None:
        incidents = select_members(self._outcome.unsaved_incidents, stack)
        try:
            stored = self._context.load_history(stack)
            stored.update(
                lambda history: updates.apply(history, has_chat=self._publisher.has_chat).add_incidents(
                    incidents
                )
            )
        except Exception as error:
            self._errors.add_failure(error)
            self._outcome.unsent.add(stack)

    def _record_scope(
        self, updates: _RecordUpdates, silent: Sequence[Update], failed: Sequence[Message]
    ) -> None:
        """Update the sender's own record, and release its claim."""
        outcome = self._outcome
        if not outcome.scope.is_saved:
            return
        has_tried_chat = self._publisher.chat_messages or self._publisher.chat_error
        has_changed = outcome.sent or silent or self._publisher.ended_members or has_tried_chat
        if not has_changed and not outcome.scope.record.sent.claimed_at:
            return
        received = list(outcome.sent)
        if self._publisher.has_chat:
            received += self._publisher.chat_messages

        def change(record: R) -> R:
            record = updates.apply(record, has_chat=self._publisher.has_chat).add_incidents(
                self._publisher.opened_incidents
            )
            record = record_ended_members(record, self._publisher.ended_members)
            sent = record_messages(record.sent, received, silent, self._now, failed)
            sent = sent.model_copy(update={"claimed_at": ""})
            return self._track_chat_problem(record.model_copy(update={"sent": sent}))

        try:
            outcome.scope = outcome.scope.update(change)
        except Exception as error:
            self._errors.add_failure(error)

    def _track_chat_problem(self, record: R) -> R:
        if not self._publisher.chat_messages and not self._publisher.chat_error:
            return record
        found = []
        if self._publisher.chat_error:
            found.append(build_delivery_problem(CHAT, self._publisher.chat_error, self._now))
        return record.track_problems(found, lambda problem: problem.key == CHAT, self._now)
