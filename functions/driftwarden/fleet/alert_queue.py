"""The queue through which a scan asks its fleet to deliver what it found, without waiting for a run's end."""

from datetime import timedelta

from pydantic import Field

from driftwarden.aws.clients import Clients
from driftwarden.cloudtrail.change_events.queue import send_to_queue
from driftwarden.core.json_model import LenientModel


class AlertRequest(LenientModel):
    """Asks for a delivery. It names where to look, and has nothing that an alert shows.

    Attributes:
        stacks: As `build_stack_path` formats them. The stacks that already wait are considered too.
        manual_stacks: Those of them whose scan a person started.
        has_rule_changes: A rule file has unsent notices.
    """

    fleet: str
    stacks: list[str] = Field(default=[])
    manual_stacks: list[str] = Field(default=[])
    has_rule_changes: bool = False


def queue_alerts(clients: Clients, queue: str, request: AlertRequest, delay: timedelta = timedelta()) -> None:
    """Send a request to the named queue. Raises `PublishError` if that fails."""
    send_to_queue(clients, queue, request.model_dump(by_alias=True), delay)
