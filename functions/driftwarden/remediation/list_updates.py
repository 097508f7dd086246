"""Update list properties through APIs that add and remove individual elements."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.remediation.requests import build_request, serialize_value
from driftwarden.remediation.update import UpdateContext
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ListWrite, Prop


def update_list(write: ListWrite, update: UpdateContext, path: str, prop: Prop) -> None:
    """Add missing or changed elements, then remove extra ones. Raises UpdateFailed if a request fails."""
    to_add, to_remove = (
        _serialize_elements(prop, elements) for elements in _diff_elements(write, update, path)
    )
    if not write.remove:
        if not to_add:
            raise UpdateFailed(f"the baseline has no value to restore for the extra {path} entries")
        to_remove = []
    if write.add == write.remove:
        changes = {
            write.add_path: to_add,
            _get_removal_field(write): [_get_element_key(write, element) for element in to_remove],
        }
        _call(write, update, write.add, {member: batch for member, batch in changes.items() if batch})
    elif write.batched:
        for batch in _split_batches(to_add, write.batched):
            _call(write, update, write.add, {write.add_path: batch})
        for batch in _split_batches(
            [_get_element_key(write, element) for element in to_remove], write.batched
        ):
            _call(write, update, write.remove, {_get_removal_field(write): batch})
    else:
        for element in to_add:
            _add(write, update, element, to_remove)
        for element in to_remove:
            _remove(write, update, element)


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


def _split_batches(elements: list[Any], max_size: bool | int) -> Iterator[list[Any]]:
    size = len(elements) if max_size is True else max_size
    return (elements[start : start + size] for start in range(0, len(elements), size or 1))


def _add(write: ListWrite, update: UpdateContext, element: Any, to_remove: list[Any]) -> None:
    request = {write.add_path: element} if write.add_path else element
    try:
        _call(write, update, write.add, request)
    except UpdateFailed as error:
        if not to_remove or not write.limit_exceeded_code or error.code != write.limit_exceeded_code:
            raise
        _remove(write, update, to_remove.pop())
        _call(write, update, write.add, request)


def _remove(write: ListWrite, update: UpdateContext, element: Any) -> None:
    _call(write, update, write.remove, {_get_removal_field(write): _get_element_key(write, element)})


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
