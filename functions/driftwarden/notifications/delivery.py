"""Publishes and records the messages that are due. `deliver` is the only place that sends an alert.

The scope of a delivery is the sender's own record: that of a fleet, a listed stack, an account or a rule
file. A fleet also sends the updates of its stacks, and records each in that stack's history.

A message is recorded after it is published, so a crash can repeat an alert, but cannot lose it. A page is a
message to the urgent topic. It opens an incident (see `incidents.py`).
"""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, Generic, TypeVar

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import DriftwardenError, NoSubscriber, summarize_error
from driftwarden.core.model import StackId
from driftwarden.findings.facts import FactRecord, build_delivery_problem
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.sent import Incident, IncidentMember
from driftwarden.findings.store import StoredRecord
from driftwarden.notifications.causes import Route, Update
from driftwarden.notifications.claims import claim_record
from driftwarden.notifications.context import SenderContext
from driftwarden.notifications.grouping import Message
from driftwarden.notifications.incidents import build_incident, select_members
from driftwarden.notifications.policy import Decision, Situation, decide
from driftwarden.notifications.recording import record_ended_members, record_messages, record_updates
from driftwarden.notifications.updates import list_updates

CHAT: Final = "chat"
"""The key of the problem that chat messages cannot be published."""

R = TypeVar("R", bound=FactRecord)

log = logging.getLogger(__name__)


@dataclass(slots=True, kw_only=True)
class DeliveryOutcome(Generic[R]):
    """What a delivery did. What was not sent or not recorded stays due.

    Attributes:
        scope: The record of the fleet, listed stack, account or rule file afterwards.
        sent: The messages that subscribers received, apart from those for chat.
        held: The updates that wait.
        unsent: The stacks that have an update that could not be sent or recorded, apart from those for chat.
        unsaved_incidents: The open incidents that the stored `scope` may lack, by name.
        errors: Redacted messages.
        failures: Those `errors` that no other alert or alarm reports.
        has_failed: A message could not be published to an owner's, the shared or the urgent topic.
        lacks_subscriber: An owner's or the shared topic has no confirmed subscriber.
    """

    scope: StoredRecord[R]
    sent: list[Message] = field(default_factory=list)
    held: list[Update] = field(default_factory=list)
    unsent: set[StackId] = field(default_factory=set)
    unsaved_incidents: dict[str, Incident] = field(default_factory=dict)
    errors: list[str] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)
    has_failed: bool = False
    lacks_subscriber: bool = False


def deliver_shared(
    stored: StoredRecord[R], situation: Situation, context: SenderContext
) -> DeliveryOutcome[R]:
    """Deliver what is due in the record of a rule file or an account, which many senders share."""
    record = stored.record
    now = situation.now
    updates = list_updates(record, now, routes=context.topics)
    decision = decide(updates, record.sent, _complete_situation(situation, stored, context))
    is_due = decision.messages or decision.silent or decision.ended_members
    if not is_due:
        return DeliveryOutcome(scope=stored)
    claimed = claim_record(stored, now)
    if claimed is None:
        return DeliveryOutcome(scope=stored)
    # The claim may have loaded a newer record.
    updates = list_updates(claimed.record, now, routes=context.topics)
    return deliver(claimed, updates, situation, context)


def deliver(
    scope: StoredRecord[R],
    updates: Iterable[Update],
    situation: Situation,
    context: SenderContext,
) -> DeliveryOutcome[R]:
    """Decide what is due, publish it on each route and record it. One failure does not stop the rest.

    Args:
        scope: The record of the fleet, listed stack, account or rule file. Its claim is released.
        updates: Its own updates, and those of a fleet's stacks.
        situation: See `decide`. `context` and `scope` supply its `routes` and `is_saved`. Only a fleet
            sets `loaded`.
        context: The topics, and the loaders of what the messages are about.
    """
    situation = _complete_situation(situation, scope, context)
    decision = decide(updates, scope.record.sent, situation)
    delivery = _Delivery(DeliveryOutcome(scope=scope, held=decision.held), context, situation.now)
    delivery.store_incidents(decision.messages)
    delivery.publish(decision.messages)
    delivery.close_incidents(decision.ended_members)
    delivery.record(decision)
    return delivery.outcome


def _complete_situation(situation: Situation, scope: StoredRecord[R], context: SenderContext) -> Situation:
    """Add the routes, and what is known to be stored."""
    incidents = scope.record.sent.incidents.values()
    is_pending = any(member.is_pending for incident in incidents for member in incident.members)
    situation = replace(situation, routes=context.topics, retries_pages=is_pending and context.has_pager())
    if not scope.is_saved:
        # A fleet that cannot store its own record still has the stored histories, but not its incidents.
        return replace(situation, is_saved=bool(situation.fleet), loaded=())
    if situation.fleet:
        return situation
    if isinstance(scope.record, FindingHistory):
        return replace(situation, loaded={scope.record.stack_id})
    return replace(situation, loaded={None})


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


class _Delivery(Generic[R]):
    """The state of one call of `deliver`.

    Each step catches every error, so that one stack's data cannot stop the other stacks' alerts.
    """

    def __init__(self, outcome: DeliveryOutcome[R], context: SenderContext, now: str) -> None:
        self.outcome = outcome
        self._context = context
        self._now = now
        self._opened_incidents: dict[str, Incident] = {}
        self._ended_members: dict[str, list[IncidentMember]] = {}
        self._chat_messages: list[Message] = []
        self._has_chat = Route.CHAT in context.topics
        self._chat_error = ""

    def store_incidents(self, messages: Sequence[Message]) -> None:
        """Store the incidents first, so that each gets its end even if this sender stops after the page."""
        outcome = self.outcome
        for page in messages:
            if page.incident:
                self._opened_incidents[page.incident] = build_incident(page, self._now, is_pending=True)
        if not outcome.scope.is_saved:
            outcome.unsaved_incidents = outcome.scope.record.add_incidents(
                self._opened_incidents
            ).sent.incidents
            return
        try:
            outcome.scope = outcome.scope.update(lambda record: record.add_incidents(self._opened_incidents))
        except Exception as error:
            self._add_failure(error)
            outcome.unsaved_incidents = self._opened_incidents

    def close_incidents(self, ended_members: Mapping[str, list[IncidentMember]]) -> None:
        """Publish the end of each incident that has no member left."""
        record = self.outcome.scope.record.add_incidents(self._opened_incidents)
        still_open = record_ended_members(record, ended_members).sent.incidents
        for name, members in ended_members.items():
            try:
                if name not in still_open:
                    self._publish_end(name)
                self._ended_members[name] = members
            except Exception as error:
                self._add_failure(error)
                self.outcome.has_failed = True

    def _publish_end(self, incident: str) -> None:
        from driftwarden.notifications.alert.alarm import Alarm
        from driftwarden.notifications.sinks.sns import publish_notification

        topic = self._context.topics[Route.URGENT]
        alarm = Alarm(self._context.deployment, incident, topic, self._now)
        publish_notification(self._context.clients, topic, alarm.render_end())

    def publish(self, messages: Sequence[Message]) -> None:
        """Publish each message on its route."""
        for message in messages:
            if message.route is Route.CHAT:
                self._post_to_chat(message)
                continue
            try:
                if message.route is Route.URGENT:
                    self._publish_page(message)
                else:
                    self._publish_alert(message)
                self.outcome.sent.append(message)
            except NoSubscriber as error:
                self._log_error(error)
                self.outcome.lacks_subscriber = True
            except Exception as error:
                self._add_failure(error)
                self.outcome.has_failed = True

    def _publish_page(self, page: Message) -> None:
        # Imported lazily, here and below: most scans send no alert.
        from driftwarden.notifications.alert.alarm import Alarm
        from driftwarden.notifications.alert.build import build_alert_document
        from driftwarden.notifications.sinks.sns import publish_notification

        context = self._context
        topic = context.topics[Route.URGENT]
        document = build_alert_document(page, self.outcome.scope.record, context)
        alarm = Alarm(context.deployment, page.incident, topic, self._now)

        has_pager = context.has_pager()
        publish_notification(context.clients, topic, alarm.render_page(document))
        if has_pager:
            self._mark_received(page)

    def _publish_alert(self, message: Message) -> None:
        from driftwarden.notifications.alert.build import build_alert_document
        from driftwarden.notifications.alert.render import render_alert
        from driftwarden.notifications.sinks.sns import publish_alert

        context = self._context
        topic = context.topics[Route.TOPIC]
        document = build_alert_document(message, self.outcome.scope.record, context)
        try:
            publish_alert(context.clients, topic, render_alert(document), message.owner, context.owner_prefix)
        except NoSubscriber:
            # A team may use only chat, whose messages are published first.
            if not self._has_chat or self._chat_error:
                raise

    def _mark_received(self, page: Message) -> None:
        incident = build_incident(page, self._now, is_pending=False)
        self._opened_incidents[page.incident] = incident
        if unsaved := self.outcome.unsaved_incidents.get(page.incident):
            self.outcome.unsaved_incidents[page.incident] = unsaved.merge(incident)

    def _post_to_chat(self, message: Message) -> None:
        """Publish to chat. A failure does not fail the delivery, because it becomes a problem that alerts."""
        from driftwarden.notifications.alert.build import build_alert_document
        from driftwarden.notifications.sinks.chat import build_chat_message
        from driftwarden.notifications.sinks.sns import publish_to_chat

        context = self._context
        try:
            if self._has_chat:  # The single template has the topic, whether or not a channel uses it.
                text = build_chat_message(build_alert_document(message, self.outcome.scope.record, context))
                self._has_chat = publish_to_chat(context.clients, context.topics[Route.CHAT], text)
            self._chat_messages.append(message)
        except Exception as error:
            self._chat_error = self._log_error(error)

    def record(self, decision: Decision) -> None:
        """Store what was sent or needed no message: first in a fleet's stacks, and then in the scope."""
        delivered: dict[Update, str] = {}
        published = [*self.outcome.sent, *self._chat_messages]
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
                self.outcome.unsent.update(update.stack for update in message.updates if update.stack)

        own, by_stack = self._group_by_record(delivered, failed + decision.held)
        changed = [stack for stack, updates in by_stack.items() if updates.sent]
        map_concurrently(lambda stack: self._record_stack(stack, by_stack[stack]), changed)
        self._record_scope(own, decision.silent, unpublished)

    def _group_by_record(
        self, delivered: dict[Update, str], unsent: Sequence[Update]
    ) -> tuple[_RecordUpdates, dict[StackId, _RecordUpdates]]:
        """Return the updates of the sender's own record, and those of each stack of a fleet."""
        is_listed_stack = isinstance(self.outcome.scope.record, FindingHistory)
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
        incidents = select_members(self.outcome.unsaved_incidents, stack)
        try:
            stored = self._context.load_history(stack)
            stored.update(
                lambda history: updates.apply(history, has_chat=self._has_chat).add_incidents(incidents)
            )
        except Exception as error:
            self._add_failure(error)
            self.outcome.unsent.add(stack)

    def _record_scope(
        self, updates: _RecordUpdates, silent: Sequence[Update], failed: Sequence[Message]
    ) -> None:
        """Update the sender's own record, and release its claim."""
        outcome = self.outcome
        if not outcome.scope.is_saved:
            return
        has_tried_chat = self._chat_messages or self._chat_error
        has_changed = outcome.sent or silent or self._ended_members or has_tried_chat
        if not has_changed and not outcome.scope.record.sent.claimed_at:
            return
        received = list(outcome.sent)
        if self._has_chat:
            received += self._chat_messages

        def change(record: R) -> R:
            record = updates.apply(record, has_chat=self._has_chat).add_incidents(self._opened_incidents)
            record = record_ended_members(record, self._ended_members)
            sent = record_messages(record.sent, received, silent, self._now, failed)
            sent = sent.model_copy(update={"claimed_at": ""})
            return self._track_chat_problem(record.model_copy(update={"sent": sent}))

        try:
            outcome.scope = outcome.scope.update(change)
        except Exception as error:
            self._add_failure(error)

    def _track_chat_problem(self, record: R) -> R:
        if not self._chat_messages and not self._chat_error:
            return record
        found = []
        if self._chat_error:
            found.append(build_delivery_problem(CHAT, self._chat_error, self._now))
        return record.track_problems(found, lambda problem: problem.key == CHAT, self._now)

    def _add_failure(self, error: Exception) -> None:
        """Log an error that no other alert or alarm reports."""
        text = self._log_error(error)
        self.outcome.failures.append(text)

    def _log_error(self, error: Exception) -> str:
        """Log an error, add it to the outcome, and return its redacted message."""
        text = self._context.redactor.sanitize_text(summarize_error(error))
        self.outcome.errors.append(text)
        log.error("%s", text, exc_info=not isinstance(error, DriftwardenError))
        return text
