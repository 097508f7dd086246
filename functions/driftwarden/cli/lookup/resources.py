"""Finds the resource that a command line names, and its stack."""

from __future__ import annotations

from driftwarden.cli.lookup.stacks import StackSearch, identifies_stack
from driftwarden.cli.lookup.states import list_logical_ids
from driftwarden.core.construct_paths import find_logical_id
from driftwarden.core.errors import ReadError, StateUnreadable, UsageError
from driftwarden.core.formatting.names import suggest_names
from driftwarden.core.model import (
    ResourceState,
    StackRef,
    StackState,
)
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
        logical_ids = list_logical_ids(store.load(ref))
        return find_logical_id(resource, logical_ids) in logical_ids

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
