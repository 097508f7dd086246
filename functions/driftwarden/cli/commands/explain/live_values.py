"""`explain --json`: prints the live properties of one resource."""

from __future__ import annotations

from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.lookup.resources import get_readable_resource
from driftwarden.cli.session import CommandSession
from driftwarden.core.errors import ReadError
from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure, StackRef, UnsupportedResource
from driftwarden.scan.read.access import ReadAccess
from driftwarden.scan.read.api import read_resource
from driftwarden.scan.read.quotas import RateLimiter
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import scan_single_resource
from driftwarden.secrets import LiveResolver, mask_value, register_live_secrets, resolve_baseline
from driftwarden.secrets.moved import mask_moved_secrets


def print_live_properties(
    session: CommandSession, ref: StackRef, logical_id: str, settings: ScanSettings
) -> int:
    """Print the live properties of one resource as JSON, with secrets masked.

    Returns:
        Exit code 0.

    Raises:
        ReadError: The resource is deleted, unsupported or unreadable.
    """
    state = session.store.load(ref)
    record = get_readable_resource(state, logical_id)
    access = ReadAccess(region=state.ref.region, clients=session.clients, rate_limiter=RateLimiter())
    resolver = LiveResolver(session.clients, session.redactor)
    # The response or an error may contain any of the stack's secrets, which a scan collects.
    scan_single_resource(state, record, session.clients, settings=settings, redactor=session.redactor)
    baseline = resolve_baseline(record, state, resolver)
    match read_resource(record, access, state.records, baseline.template_values):
        case LiveResource(properties):
            register_live_secrets(properties, record, baseline)
            baseline = mask_moved_secrets(baseline, record.resource_type, properties)
            session.out.print_json(
                {name: mask_value((name,), value, baseline, record) for name, value in properties.items()}
            )
            return SUCCESS
        case DeletedResource():
            raise ReadError(f"{logical_id} ({record.resource_type}) of {ref.name} does not exist in AWS.")
        case UnsupportedResource(reason) | ReadFailure(reason=reason):
            raise ReadError(f"{logical_id} of {ref.name} could not be read: {reason}")
