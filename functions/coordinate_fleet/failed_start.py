"""Alerts that a fleet's run scanned nothing.

A run passes its scans to the state machine through S3. If the bucket refuses those writes, the run ends
before any scan, and before the step that sends its alerts.
"""

from collections.abc import Iterator
from contextlib import contextmanager, suppress

from coordinate_fleet.delivery import FleetDelivery
from coordinate_fleet.event import FleetEnvironment, FleetEvent
from coordinate_fleet.listings import load_inventory
from coordinate_fleet.problems import redact_message, track_failed_start
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import get_current_time
from driftwarden.fleet.discovery.alert_state import locate_alert_state
from driftwarden.fleet.discovery.inventory import StackInventory
from driftwarden.notifications.send_lock import take_send_lock


@contextmanager
def alert_if_storage_fails(event: FleetEvent, environment: FleetEnvironment) -> Iterator[None]:
    """Alert about a `PublishError` that the state machine will not retry, and raise it again."""
    try:
        yield
    except PublishError as error:
        if event.retry_count >= event.max_retries:
            _send_alert(event, environment, redact_message(str(error)))
        raise


def _send_alert(event: FleetEvent, environment: FleetEnvironment, error: str) -> None:
    """If the fleet's state cannot be saved either, each run sends the alert."""
    now = get_current_time()
    inventory = StackInventory(fleet=event.name)
    with suppress(PublishError):
        inventory, _ = load_inventory(environment.bucket, event.name)
    state, _ = locate_alert_state(environment.bucket, event.name).store_facts(
        lambda old: track_failed_start(old, error, event.run, now)
    )
    state = take_send_lock(state, now, takes_over=True) or state
    delivery = FleetDelivery(environment, event.settings, inventory, now)
    delivery.send(state, delivery.list_own_updates(state), delivery.create_situation(is_run=True))
