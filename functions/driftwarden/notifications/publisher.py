"""Publishes the messages of one delivery to SNS, and reports which succeeded. It stores nothing.

One failure must not cost the other alerts, so each message is rendered and published separately, and errors
are collected. For example, the pager message about an open port goes out first. Then the chat message fails,
and the email is still sent. `saving.py` records only the two that succeeded, so chat is retried later.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from driftwarden.core.errors import NoSubscriber
from driftwarden.core.grouping import group_by
from driftwarden.core.stacks import StackId
from driftwarden.findings.model.facts import Facts
from driftwarden.findings.model.sent import Incident, IncidentMember
from driftwarden.notifications.causes import Route
from driftwarden.notifications.context import SenderContext
from driftwarden.notifications.error_log import ErrorLog
from driftwarden.notifications.grouping import Message
from driftwarden.notifications.incidents import build_incident
from driftwarden.notifications.recording import record_cleared_members


@dataclass(frozen=True, slots=True)
class ChatResult:
    """What happened to the chat messages of one delivery.

    Attributes:
        messages: The messages to record as sent. If no channel subscribes to the chat SNS topic, they count
            as sent too, so that they are not retried forever.
        is_in_use: A chat SNS topic is configured, and this delivery has not found it without a channel.
        error: The redacted error of the last message that failed, or "".
    """

    messages: list[Message]
    is_in_use: bool
    error: str

    @property
    def was_tried(self) -> bool:
        """Whether the delivery had a message for chat."""
        return bool(self.messages or self.error)


@dataclass(frozen=True, slots=True)
class Published:
    """The messages of one delivery that were published to SNS.

    Attributes:
        messages: The pager messages and the alerts. Chat messages are in `chat`.
        received_incidents: By name, the pager incidents whose message was published while the pager's SNS
            topic had a confirmed subscriber.
    """

    messages: list[Message]
    received_incidents: dict[str, Incident]
    chat: ChatResult


@dataclass(frozen=True, slots=True)
class Publisher:
    """Renders and publishes messages. Errors are collected in `errors`, so that one cannot stop the rest."""

    context: SenderContext
    sender_facts: Facts
    now: datetime
    errors: ErrorLog

    def publish(self, messages: Sequence[Message]) -> Published:
        """Publish the pager messages, then the chat messages, and then the alerts. Return what succeeded."""
        by_route = group_by(messages, lambda message: message.route)
        sent = []
        received_incidents = {}
        for message in by_route.get(Route.URGENT, ()):
            try:
                has_subscriber = self._publish_urgent(message)
                if has_subscriber:
                    received_incidents[message.incident] = build_incident(message, self.now, is_pending=False)
                sent.append(message)
            except Exception as error:
                self.errors.add_publish_error(error)

        chat = self._post_all_to_chat(by_route.get(Route.CHAT, ()))

        for alert in by_route.get(Route.TOPIC, ()):
            try:
                self._publish_alert(alert, chat)
                sent.append(alert)
            except Exception as error:
                self.errors.add_publish_error(error)
        return Published(sent, received_incidents, chat)

    def close_incidents(
        self,
        cleared_members: Mapping[str, list[IncidentMember]],
        opened: Mapping[str, Incident],
        stacks: Collection[StackId],
    ) -> dict[str, list[IncidentMember]]:
        """Tell the pager to close each incident that no finding, problem or notice keeps open any more.

        Args:
            cleared_members: By incident name, the members that no longer keep that incident open.
            opened: The incidents of this delivery's pager messages, which can add members.
            stacks: The stacks of this delivery. Their finding histories show why an incident closes.

        Returns:
            The part of `cleared_members` that may now be removed from the stored incidents. An incident whose
                closing message failed is left out, so that the next delivery retries it.
        """
        facts = self.sender_facts.add_incidents(opened)
        still_open = record_cleared_members(facts, cleared_members).sent.incidents
        removable = {}
        for name, members in cleared_members.items():
            try:
                if name not in still_open:
                    self._publish_closure(name, members, stacks)
                removable[name] = members
            except Exception as error:
                self.errors.add_publish_error(error)
        return removable

    def _publish_urgent(self, message: Message) -> bool:
        """Publish a pager message, and return whether the pager's SNS topic has a confirmed subscriber."""
        # Imported lazily, here and below: most scans send no alert.
        from driftwarden.notifications.alert.alarm import Alarm
        from driftwarden.notifications.alert.build import build_alert_document
        from driftwarden.notifications.sinks.sns import publish_notification

        context = self.context
        topic = context.topics[Route.URGENT]
        document = build_alert_document(message, self.sender_facts, context)
        alarm = Alarm(context.deployment, message.incident, topic, self.now)
        has_pager = context.has_pager()
        publish_notification(context.clients, topic, alarm.render_start(document))
        return has_pager

    def _publish_closure(
        self, incident: str, members: list[IncidentMember], stacks: Collection[StackId]
    ) -> None:
        from driftwarden.notifications.alert.alarm import Alarm
        from driftwarden.notifications.alert.incident_closure import explain_closure
        from driftwarden.notifications.alert.loader import AlertLoader
        from driftwarden.notifications.alert.text import format_status_link
        from driftwarden.notifications.sinks.sns import publish_notification

        topic = self.context.topics[Route.URGENT]
        alarm = Alarm(self.context.deployment, incident, topic, self.now)
        reasons = explain_closure(members, stacks, self.sender_facts, AlertLoader(self.context))
        reasons.append(format_status_link(self.context.status_page.console_url))
        publish_notification(self.context.clients, topic, alarm.render_end(reasons))

    def _publish_alert(self, message: Message, chat: ChatResult) -> None:
        from driftwarden.notifications.alert.build import build_alert_document
        from driftwarden.notifications.alert.render import render_alert
        from driftwarden.notifications.sinks.sns import publish_alert

        context = self.context
        topic = context.topics[Route.TOPIC]
        document = build_alert_document(message, self.sender_facts, context)
        try:
            publish_alert(context.clients, topic, render_alert(document), message.owner, context.owner_prefix)
        except NoSubscriber:
            # A team may use only chat, so the alerts topic needs no subscriber while chat works.
            if not chat.is_in_use or chat.error:
                raise

    def _post_all_to_chat(self, messages: Sequence[Message]) -> ChatResult:
        """Publish to chat. A failure does not fail the delivery, because a separate alert will report it."""
        sent = []
        is_in_use = Route.CHAT in self.context.topics
        last_error = ""
        for message in messages:
            try:
                if is_in_use:
                    is_in_use = self._post_to_chat(message)
                sent.append(message)
            except Exception as error:
                last_error = self.errors.add(error)
        return ChatResult(sent, is_in_use, last_error)

    def _post_to_chat(self, message: Message) -> bool:
        """Publish one chat message. Return False if no channel subscribes to the chat SNS topic."""
        from driftwarden.notifications.alert.build import build_alert_document
        from driftwarden.notifications.sinks.chat import build_chat_message
        from driftwarden.notifications.sinks.sns import publish_to_chat

        context = self.context
        text = build_chat_message(build_alert_document(message, self.sender_facts, context))
        return publish_to_chat(context.clients, context.topics[Route.CHAT], text)
