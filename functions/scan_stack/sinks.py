"""Creates the sinks that are enabled for a stack."""

from __future__ import annotations

from typing import TYPE_CHECKING

from driftwarden.aws.clients import Clients
from runtime.function import redactor
from runtime.scan_event import ScanEvent

if TYPE_CHECKING:
    from driftwarden.notifications.dispatcher import SinkDispatcher
    from driftwarden.notifications.sinks.base import Sink


def build_dispatcher(
    event: ScanEvent, topic_arn: str, clients: Clients, stack_clients: Clients | None
) -> SinkDispatcher | None:
    """Build the sink dispatcher, or return None if no sink is enabled.

    Security Hub accepts findings only from the stack's account and region, so it is skipped without
    `stack_clients`.
    """
    if not (event.security_hub or event.event_bus or event.chat_topic_arn):
        return None
    # Imported lazily: most stacks have no sinks.
    from driftwarden.notifications.dispatcher import SinkDispatcher
    from driftwarden.notifications.sinks.eventbridge import EventBridgeSink
    from driftwarden.notifications.sinks.security_hub import SecurityHubSink

    sinks: list[Sink] = []
    if event.security_hub and stack_clients:
        sinks.append(SecurityHubSink(stack_clients, event.region))
    if event.event_bus:
        sinks.append(EventBridgeSink(clients, event.event_bus))
    return SinkDispatcher(
        clients=clients,
        topic_arn=topic_arn,
        redactor=redactor,
        sinks=sinks,
        chat_topic=event.chat_topic_arn,
        is_in_fleet=bool(event.fleet),
    )
