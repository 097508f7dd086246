"""Update list properties through APIs that add and remove individual elements."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.remediation.write.requests import build_request, serialize_value
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ListWrite, Prop


def add_elements(write: ListWrite, update: UpdateContext, path: str, prop: Prop) -> list[Callable[[], None]]:
    """Add missing or changed elements, and return the calls that remove extra ones. Raises UpdateFailed."""
    to_add, to_remove = (
        _serialize_elements(prop, elements) for elements in _diff_elements(write, update, path)
    )
    if not write.remove:
        if not to_add:
            raise UpdateFailed(f"there is no expected value to restore for the extra {path} entries")
        to_remove = []
    if write.add == write.remove:
        changes = {
            write.add_path: to_add,
            _get_removal_field(write): [_get_element_key(write, element) for element in to_remove],
        }
        _call(write, update, write.add, {member: batch for member, batch in changes.items() if batch})
        return []
    extra = _split_requests(write, to_remove)
    for added in _split_requests(write, to_add):
        _add_or_swap(write, update, added, extra)
    return [partial(_remove, write, update, removed) for removed in extra]


def _diff_elements(write: ListWrite, update: UpdateContext, path: str) -> tuple[list[Any], list[Any]]:
    if write.key:
        return update.diff_entries(path, write.key)
    sides = (get_path(properties, path) for properties in (update.desired, update.live))
    desired, live = ([] if elements in (ABSENT, None) else elements for elements in sides)
    return [element for element in desired if element not in live], [
        element for element in live if element not in desired
    ]


def _serialize_elements(prop: Prop, elements: list[Any]) -> list[Any]:
    serialized: list[Any] = (
        serialize_value(prop.serialize, elements) if prop.serialize and elements else elements
    )
    return serialized


def _split_requests(write: ListWrite, elements: list[Any]) -> list[Any]:
    """Return what each request sends: a batch, or a single element."""
    if not (write.batched and elements):
        return elements
    size = len(elements) if write.batched is True else write.batched
    return [elements[start : start + size] for start in range(0, len(elements), size)]


def _add_or_swap(write: ListWrite, update: UpdateContext, added: Any, extra: list[Any]) -> None:
    """Send an addition. If the list is full, one of `extra` makes room, and returns if that does not help."""
    try:
        _add(write, update, added)
    except UpdateFailed as error:
        if not extra or not write.limit_exceeded_code or error.code != write.limit_exceeded_code:
            raise
        _remove(write, update, removed := extra.pop())
        try:
            _add(write, update, added)
        except UpdateFailed:
            _add(write, update, removed)
            raise


def _add(write: ListWrite, update: UpdateContext, added: Any) -> None:
    _call(write, update, write.add, {write.add_path: added} if write.add_path else added)


def _remove(write: ListWrite, update: UpdateContext, removed: Any) -> None:
    get_key = partial(_get_element_key, write)
    keys = [*map(get_key, removed)] if write.batched else get_key(removed)
    _call(write, update, write.remove, {_get_removal_field(write): keys})


def _call(write: ListWrite, update: UpdateContext, operation: str, fields: Mapping[str, Any]) -> None:
    request = build_request(update, operation, update.fill(write.params), fields)
    update.call(
        operation,
        request,
        already_applied_codes=write.already_removed_codes if operation == write.remove else (),
    )
    if write.wait_until:
        update.wait(write.wait_until)


def _get_removal_field(write: ListWrite) -> str:
    return write.remove_path or write.key or write.add_path


def _get_element_key(write: ListWrite, element: Any) -> Any:
    return element[write.key] if write.key else element
