"""Update list properties whose API adds and removes single elements instead of replacing the list.

Additions are sent before removals, so that a workload does not lose access in between. For example, a role
should have the managed policies A and B, and has B and C. A is attached at once. The call that detaches C is
only returned, so that the caller can first restore the role's other lists, such as its inline policies.
"""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.keyed_lists import index_by
from driftwarden.core.model import ABSENT
from driftwarden.remediation.write.requests import build_request, serialize_value
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.quotas import add_or_swap
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.writes import ListWrite


def add_elements(write: ListWrite, update: UpdateContext, path: str, prop: Prop) -> list[Callable[[], None]]:
    """Add the missing or changed elements of the list at `path`, and defer the removal of extra elements.

    Returns:
        The calls that remove the extra elements, for the caller to run later. Empty if a single API operation
        takes both additions and removals, because that request has then been sent.

    Raises:
        UpdateFailed: A request failed, or the list has only extra elements and no way to remove them.
    """
    missing, unexpected = _diff_elements(write, update, path)
    to_add = _serialize_elements(prop, missing)
    to_remove = _serialize_elements(prop, unexpected)
    # Without an operation that removes, extra elements stay. That is an error if nothing else differs.
    if not write.remove:
        if not to_add:
            raise UpdateFailed(
                f"{path} has only extra entries, and Driftwarden can add entries to this list but cannot "
                "remove them"
            )
        to_remove = []

    if write.add == write.remove:
        # One operation takes both the additions and the removals.
        changes = {
            write.add_path: to_add,
            _get_removal_field(write): [_get_element_key(write, element) for element in to_remove],
        }
        _call(write, update, write.add, {member: batch for member, batch in changes.items() if batch})
        return []

    extra = _split_requests(write, to_remove)
    add = partial(_add, write, update)
    remove = partial(_remove, write, update)
    for added in _split_requests(write, to_add):
        add_or_swap(added, extra, add=add, remove=remove, limit_code=write.limit_exceeded_code)
    return [partial(remove, removed) for removed in extra]


def _diff_elements(write: ListWrite, update: UpdateContext, path: str) -> tuple[list[Any], list[Any]]:
    if write.key:
        changed, extra = update.diff_entries(path, write.key)
        current = index_by(write.key, get_path(update.live, path))
        return [_clear_fields(write, item, current.get(item[write.key], {})) for item in changed], extra

    desired = _get_elements(update.desired, path)
    live = _get_elements(update.live, path)
    missing = [element for element in desired if element not in live]
    unexpected = [element for element in live if element not in desired]
    return missing, unexpected


def _clear_fields(write: ListWrite, desired: Mapping[str, Any], live: Mapping[str, Any]) -> dict[str, Any]:
    return {**{name: value for name, value in write.cleared.items() if live.get(name)}, **desired}


def _get_elements(properties: Mapping[str, Any], path: str) -> Any:
    elements = get_path(properties, path)
    if elements in (ABSENT, None):
        return []
    return elements


def _serialize_elements(prop: Prop, elements: list[Any]) -> list[Any]:
    if not prop.serialize or not elements:
        return elements
    serialized: list[Any] = serialize_value(prop.serialize, elements)
    return serialized


def _split_requests(write: ListWrite, elements: list[Any]) -> list[Any]:
    """Split list elements into one payload per API request, as `write.batched` says.

    If `batched` is False, each payload is one element. If it is True, one list has all elements. A number is
    the maximum length of each list.
    """
    if not (write.batched and elements):
        return elements
    if write.batched is True:
        return [elements]
    size = write.batched
    return [elements[start : start + size] for start in range(0, len(elements), size)]


def _add(write: ListWrite, update: UpdateContext, added: Any) -> None:
    if write.add_path:
        _call(write, update, write.add, {write.add_path: added})
    else:
        _call(write, update, write.add, added)


def _remove(write: ListWrite, update: UpdateContext, removed: Any) -> None:
    if write.batched:
        keys = [_get_element_key(write, element) for element in removed]
    else:
        keys = _get_element_key(write, removed)
    _call(write, update, write.remove, {_get_removal_field(write): keys})


def _call(write: ListWrite, update: UpdateContext, operation: str, fields: Mapping[str, Any]) -> None:
    request = build_request(update, operation, update.fill(write.params), fields)
    if operation == write.remove:
        update.call(operation, request, already_applied_codes=write.already_removed_codes)
    else:
        update.call(operation, request)
    if write.wait_until:
        update.wait(write.wait_until)


def _get_removal_field(write: ListWrite) -> str:
    return write.remove_path or write.key or write.add_path


def _get_element_key(write: ListWrite, element: Any) -> Any:
    if not write.key:
        return element
    return element[write.key]
