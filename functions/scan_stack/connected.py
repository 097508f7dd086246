"""Creates the sinks that are enabled in the function's environment."""

from __future__ import annotations

from typing import TYPE_CHECKING

from driftwarden.attribution.inquiry import Inquiry
from driftwarden.clients import Clients
from runtime.function import Environment, redactor

if TYPE_CHECKING:
    from driftwarden.delivery.receivers import Receiver
    from driftwarden.delivery.relay import Relay


def relay_of(environment: Environment, clients: Clients, inquiry: Inquiry | None) -> Relay | None:
    """Build the sink dispatcher, or return None if no sink is enabled.

    Security Hub accepts findings only from the stack's account and region. It needs the scan's credentials
    from `attributor`, so it is skipped after a failed scan.
    """
    if not (environment.security_hub or environment.event_bus or environment.chat_topic_arn):
        return None
    # Imported lazily: most stacks have no sinks.
    from driftwarden.delivery.event_bus import EventBus
    from driftwarden.delivery.relay import Relay
    from driftwarden.delivery.security_hub import SecurityHub

    receivers: list[Receiver] = []
    if environment.security_hub and inquiry:
        receivers.append(SecurityHub(inquiry.clients, inquiry.state.ref.region))
    if environment.event_bus:
        receivers.append(EventBus(clients, environment.event_bus))
    return Relay(
        clients=clients,
        topic_arn=environment.alerts_topic_arn,
        redactor=redactor,
        receivers=receivers,
        chat_topic=environment.chat_topic_arn,
    )
