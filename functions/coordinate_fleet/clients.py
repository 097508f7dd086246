"""Creates the role sessions with which a fleet lists accounts and stacks."""

import math

from coordinate_fleet.event import FleetEnvironment, FleetEvent
from driftwarden.aws.clients import Clients, build_session_name, get_default_clients
from driftwarden.fleet.discovery.organization import assume_organization_role
from runtime.function import logger


def create_discovery_clients(role_arn: str | None, fleet: str, timeout: float = math.inf) -> Clients:
    """Return clients for a reader role, with the session name that its trust policy expects."""
    name = build_session_name("discover", fleet)
    return get_default_clients().assume_role(role_arn, session_name=name, timeout=timeout)


def create_organization_clients(event: FleetEvent, environment: FleetEnvironment) -> Clients:
    """Return clients that list the organization's accounts."""
    session_name = build_session_name("discover", event.name)
    assumed = None
    if event.watched_parents:
        assumed = assume_organization_role(session_name, logger.warning)
    return assumed or create_discovery_clients(environment.own_reader_arn, event.name)
