"""Publishes the alerts, chat messages and pages of one delivery to SNS. `delivery.py` then records them.

Terms:
    Page: A message to the urgent topic. It opens an incident.
    Member: A finding or problem of an incident. The incident ends with its last member.
    Pending: No pager is known to have received the page.
    Scope: The sender's own stored record, which has its incidents.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Generic, TypeVar

from driftwarden.core.errors import NoSubscriber
from driftwarden.findings.facts import FactRecord
from driftwarden.findings.sent import Incident, IncidentMember
from driftwarden.notifications.causes import Route
from driftwarden.notifications.context import SenderContext
from driftwarden.notifications.grouping import Message
from driftwarden.notifications.incidents import build_incident
from driftwarden.notifications.outcome import DeliveryOutcome, ErrorLog
from driftwarden.notifications.recording import record_ended_members

R = TypeVar("R", bound=FactRecord)


class Publisher(Generic[R]):
    """Publishes the messages of one delivery, and adds the results to its outcome.

    Each step catches every error, so that one stack's data cannot stop the other stacks' alerts.

    Attributes:
        opened_incidents: The incidents of this delivery's pages, by name.
        ended_members: The members to remove from each incident. An incident whose end could not be
            published is left out, so that its end stays due.
        chat_messages: The chat messages that count as sent, even if no channel uses the topic.
        has_chat: There is a chat topic, and no message has found it unused.
        chat_error: Why the last failed chat message was not published, or "".
    """

    def __init__(self, outcome: DeliveryOutcome[R], context: SenderContext, now: str) -> None:
        self._outcome = outcome
        self._context = context
        self._now = now
        self._errors = ErrorLog(outcome, context)
        self.opened_incidents: dict[str, Incident] = {}
        self.ended_members: dict[str, list[IncidentMember]] = {}
        self.chat_messages: list[Message] = []
        self.has_chat = Route.CHAT in context.topics
        self.chat_error = ""

    def store_incidents(self, messages: Sequence[Message]) -> None:
        """Store the incidents first, so that each gets its end even if this sender stops after the page."""
        outcome = self._outcome
        for page in messages:
            if page.incident:
                self.opened_incidents[page.incident] = build_incident(page, self._now, is_pending=True)
        if not outcome.scope.is_saved:
            outcome.unsaved_incidents = outcome.scope.record.add_incidents(
                self.opened_incidents
            ).sent.incidents
            return
        try:
            outcome.scope = outcome.scope.update(lambda record: record.add_incidents(self.opened_incidents))
        except Exception as error:
            self._errors.add_failure(error)
            outcome.unsaved_incidents = self.opened_incidents

    def close_incidents(self, ended_members: Mapping[str, list[IncidentMember]]) -> None:
        """Publish the end of each incident that has no member left."""
        record = self._outcome.scope.record.add_incidents(self.opened_incidents)
        still_open = record_ended_members(record, ended_members).sent.incidents
        for name, members in ended_members.items():
            try:
                if name not in still_open:
                    self._publish_end(name)
                self.ended_members[name] = members
            except Exception as error:
                self._errors.add_failure(error)
                self._outcome.has_failed = True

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
                self._outcome.sent.append(message)
            except NoSubscriber as error:
                self._errors.add(error)
                self._outcome.lacks_subscriber = True
            except Exception as error:
                self._errors.add_failure(error)
                self._outcome.has_failed = True

    def _publish_page(self, page: Message) -> None:
        # Imported lazily, here and below: most scans send no alert.
        from driftwarden.notifications.alert.alarm import Alarm
        from driftwarden.notifications.alert.build import build_alert_document
        from driftwarden.notifications.sinks.sns import publish_notification

        context = self._context
        topic = context.topics[Route.URGENT]
        document = build_alert_document(page, self._outcome.scope.record, context)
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
        document = build_alert_document(message, self._outcome.scope.record, context)
        try:
            publish_alert(context.clients, topic, render_alert(document), message.owner, context.owner_prefix)
        except NoSubscriber:
            # A team may use only chat, whose messages are published first.
            if not self.has_chat or self.chat_error:
                raise

    def _mark_received(self, page: Message) -> None:
        incident = build_incident(page, self._now, is_pending=False)
        self.opened_incidents[page.incident] = incident
        if unsaved := self._outcome.unsaved_incidents.get(page.incident):
            self._outcome.unsaved_incidents[page.incident] = unsaved.merge(incident)

    def _post_to_chat(self, message: Message) -> None:
        """Publish to chat. A failure does not fail the delivery, because it becomes a problem that alerts."""
        from driftwarden.notifications.alert.build import build_alert_document
        from driftwarden.notifications.sinks.chat import build_chat_message
        from driftwarden.notifications.sinks.sns import publish_to_chat

        context = self._context
        try:
            if self.has_chat:  # The single template has the topic, whether or not a channel uses it.
                text = build_chat_message(build_alert_document(message, self._outcome.scope.record, context))
                self.has_chat = publish_to_chat(context.clients, context.topics[Route.CHAT], text)
            self.chat_messages.append(message)
        except Exception as error:
            self.chat_error = self._errors.add(error)
