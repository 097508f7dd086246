"""Creates the clients with which a scan reaches the account of its stack."""

from driftwarden.aws.clients import Clients, build_session_name, get_default_clients
from runtime.scan_event import ScanEvent


def create_scan_clients(event: ScanEvent) -> Clients:
    """Return the clients of the event's reader role, or the function's own if it names no role.

    The session has no policy. The function may assume the role without one, so a policy would protect
    nothing, and it would deny the actions that AWS checks implicitly.
    """
    own = get_default_clients(event.region)
    return own.assume_role(event.role_arn, session_name=build_session_name("scan", event.stack))
