"""Look up one resource, and print its live properties."""

from __future__ import annotations

from driftwarden.cli.lookup.stacks import StackSearch, identifies_stack
from driftwarden.cli.session import (
    CommandSession,
    list_logical_ids,
)
from driftwarden.core.construct_paths import find_logical_id
from driftwarden.core.errors import ReadError, StateUnreadable, UsageError
from driftwarden.core.formatting.names import suggest_names
from driftwarden.core.model import (
    DeletedResource,
    LiveResource,
    ReadFailure,
    ResourceState,
    StackRef,
    StackState,
    UnsupportedResource,
)
from driftwarden.resources.skipped import should_read
from driftwarden.scan.read.api import read_resource
from driftwarden.scan.read.context import ReadAccess
from driftwarden.scan.read.quotas import RateLimiter
from driftwarden.scan.stack import (
    ScanSettings,
    scan_single_resource,
)
from driftwarden.secrets import (
    LiveResolver,
    mask_value,
    register_live_secrets,
    resolve_baseline,
)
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
            return 0
        case DeletedResource():
            raise ReadError(f"{logical_id} ({record.resource_type}) of {ref.name} does not exist in AWS.")
        case UnsupportedResource(reason) | ReadFailure(reason=reason):
            raise ReadError(f"{logical_id} of {ref.name} could not be read: {reason}")


def find_resource_stack(search: StackSearch, target: str, resource: str) -> StackRef:
    """Return the stack of a resource, which may be nested in the named one.

    Args:
        search: The command's stacks.
        target: A stack. Without `resource`, a finding id or a resource's construct path.
        resource: A logical id, a construct path or a finding id.
    """
    if identifies_stack(name := resource or target):
        return search.find_owner([name], [target] if resource else ())
    root = search.select_one(target)
    store = search.get_store(root.source)

    def has_resource(ref: StackRef) -> bool:
        logical_ids = list_logical_ids(store.load(ref))
        return find_logical_id(resource, logical_ids) in logical_ids

    nested = store.list_nested(root)
    found = list(filter(has_resource, nested)) if nested and not has_resource(root) else []
    if len(found) > 1:
        names = ", ".join(ref.name for ref in found)
        raise UsageError(f"Several nested stacks have {resource}. Specify one of: {names}.")
    return found[0] if found else root


def get_readable_resource(state: StackState, logical_id: str) -> ResourceState:
    """Look up a resource that can be read from AWS. See `find_logical_id` for the names.

    Raises:
        StateUnreadable: Its state entry is malformed.
        UsageError: The stack has no such logical id, or it is ambiguous.
        ReadError: Its type is never read, for example a custom resource.
    """
    stack = state.ref.name
    logical_id = find_logical_id(logical_id, list_logical_ids(state))
    record = state.records.get(logical_id)
    if record is None:
        for row in state.unreadable:
            if row.logical_id == logical_id:
                raise StateUnreadable(f"{logical_id} of {stack} cannot be read from the state: {row.reason}.")
        hint = suggest_names(logical_id, state.records, "It has")
        raise UsageError(f"{stack} has no resource {logical_id}. {hint}")
    if not should_read(record.resource_type):
        raise ReadError(
            f"{logical_id} ({record.resource_type}) of {stack} has no readable properties in AWS: it is "
            "never read or compared."
        )
    return record
