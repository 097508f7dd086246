"""Finds the resource that a command line names, and its stack."""

from driftwarden.cli.lookup.physical_names import has_physical_name
from driftwarden.cli.lookup.stacks import StackSearch, identifies_stack
from driftwarden.cli.lookup.states import list_logical_ids
from driftwarden.core.construct_paths import find_logical_id
from driftwarden.core.errors import ReadError, StateUnreadable, UsageError
from driftwarden.core.formatting.names import suggest_names
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.stacks import StackRef
from driftwarden.resources.skipped import should_read


def find_resource_stack(search: StackSearch, target: str, resource: str) -> StackRef:
    """Return the stack of a resource, which may be nested in the named one.

    Args:
        search: The command's stacks.
        target: A stack. Without `resource`, a finding id or a resource's construct path.
        resource: A logical id, a construct path or a finding id.
    """
    if resource and identifies_stack(resource):
        return search.find_owner([resource], [target])
    if not resource and identifies_stack(target):
        return search.find_owner([target])

    root = search.select_one(target)
    store = search.sources.stores[root.source]

    def has_resource(ref: StackRef) -> bool:
        state = store.load(ref)
        return _find_in_stack(state, resource) in list_logical_ids(state)

    nested = store.list_nested(root)
    if not nested or has_resource(root):
        return root
    found = [ref for ref in nested if has_resource(ref)]
    if len(found) > 1:
        names = ", ".join(ref.name for ref in found)
        raise UsageError(f"Several nested stacks have {resource}. Specify one of: {names}.")
    if not found:
        return root
    return found[0]


def _find_in_stack(state: StackState, name: str) -> str:
    """Return the logical id for a name of `find_logical_id`, a physical name or an ARN, or else `name`."""
    logical_ids = list_logical_ids(state)
    logical_id = find_logical_id(name, logical_ids)
    if logical_id in logical_ids:
        return logical_id
    matches = [
        key
        for key, item in state.records.items()
        if has_physical_name(item.resource_type, item.physical_id, name)
    ]
    if len(matches) > 1:
        raise UsageError(f"{name} is ambiguous. Use one of: {', '.join(sorted(matches))}.")
    return next(iter(matches), name)


def get_readable_resource(state: StackState, logical_id: str) -> ResourceState:
    """Look up a resource that can be read from AWS. See `_find_in_stack` for the names.

    Raises:
        StateUnreadable: Its state entry is malformed.
        UsageError: The stack has no such logical id, or it is ambiguous.
        ReadError: Its type is never read, for example a custom resource.
    """
    stack = state.ref.name
    logical_id = _find_in_stack(state, logical_id)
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
