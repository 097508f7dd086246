"""Guess which properties the parameters of a custom resource's SDK call set.

There are three independent ways to match them:
- By operation: a revert writes `RetentionInDays` with `PutRetentionPolicy`, so that call sets it.
- By name: a parameter `Description` sets the property `Description`.
- As an element: the `VPC` of `AssociateVPCWithHostedZone` is added to the list `VPCs`.

A guess can be wrong. `sdk_values.py` decides which ones become expected values.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.properties.rules.blocks import is_deeply_empty
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.registry import get_declared_properties
from driftwarden.resources.spec.converters import Converter
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.sdk_calls import SdkCall
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.writes import CustomWrite, Write, as_is

_READ_OR_REMOVAL: Final = re.compile(
    r"(?:admin|batch)?(?:get|list|describe|delete|remove|untag|detach|revoke|dis)"
)
"""The start of a lowercase operation name that sets no value, such as `admingetuser` or `disablerule`."""
_ADDITION: Final = re.compile(r"add|associate|attach|register")
_WRONG_SHAPE_ERRORS: Final = (AttributeError, LookupError, TypeError, ValueError)
"""Converters do not validate their input, so a value of another shape can raise any of these."""


def list_sent_values(
    call: SdkCall, record: ResourceState, root: PropertyContext
) -> list[tuple[tuple[str, ...], Any]]:
    """Return each (property path, value) that a call may set. Matches by operation precede those by name."""
    return [*_map_by_write(call, record), *_map_by_name(call, root)]


def iter_sent_elements(call: SdkCall, root: PropertyContext) -> Iterator[tuple[str, list[Any]]]:
    """Yield the elements that a call adds to a list property, such as its `VPC` to `VPCs`."""
    if not _ADDITION.match(call.operation):
        return
    for field, value in call.request.items():
        list_names = [field.lower() + suffix for suffix in ("", "s", "list")]
        for name in root.shape.properties:
            if name.lower() not in list_names:
                continue
            prop = root.get_child(name)
            if prop.is_resource_tags or prop.schema_path in prop.rules.owned_by or is_deeply_empty(value):
                continue
            yield prop.name, list_or_empty(value) or [value]


def _map_by_write(call: SdkCall, record: ResourceState) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield (path, possible value) for the properties that a revert would write with the same operation."""
    for name, prop in get_declared_properties(record.resource_type).items():
        if "*" in name:
            continue
        for write in _iter_writes(prop):
            if write.operation.lower() != call.operation:
                continue
            path = tuple(name.split("."))
            if call.operation.startswith("delete"):
                yield path, prop.empty
                continue

            parameters = get_path(call.request, write.request_path)
            sent = get_path(parameters, prop.request_path or name)
            for value in _list_property_values(prop, sent, call.request):
                yield path, value


def _iter_writes(prop: Prop) -> Iterator[Write]:
    """Yield the API calls that set or remove a property."""
    for write in prop.writes:
        if isinstance(write, CustomWrite):
            yield from (call for call in write.calls if isinstance(call, Write))
        elif isinstance(write, Write):
            yield write
    if isinstance(prop.remove, Write):
        yield prop.remove


def _list_property_values(prop: Prop, sent: Any, request: Mapping[str, Any]) -> list[Any]:
    """Return the values, in the template's format, that a request may give a property.

    `sent` is the parameter in which a revert would send the property. If it is ABSENT and the property has a
    conversion, each object and list of the request is tried instead.
    """
    convert = _get_request_converter(prop)
    if sent is not ABSENT:
        return _convert_where_possible(convert, [sent])
    if convert is as_is:
        return []
    structures = [part for _, part in _iter_fields(request) if isinstance(part, Mapping | list)]
    return [value for value in _convert_where_possible(convert, structures) if not is_deeply_empty(value)]


def _get_request_converter(prop: Prop) -> Callable[[Any], Any]:
    """Return the function that turns a request's value into the property's value."""
    if isinstance(prop.serialize, Converter):
        # This two-way converter builds requests with `write`, and calling it does the reverse.
        return prop.serialize
    # Requests and responses usually share shapes, so we use the conversion for responses.
    return prop.convert


def _convert_where_possible(convert: Callable[[Any], Any], parts: list[Any]) -> list[Any]:
    """Convert each part of a request, and skip those whose shape the converter does not expect."""
    values = []
    for part in parts:
        with suppress(*_WRONG_SHAPE_ERRORS):
            values.append(convert(part))
    return values


def _map_by_name(call: SdkCall, root: PropertyContext) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield (path, possible value) for each parameter that has the name of a top-level property."""
    names = {name.lower(): name for name in root.shape.properties}
    # Calls such as SNS `SetTopicAttributes` pass the property's name as a value.
    attribute = str(call.request.get("AttributeName")), call.request.get("AttributeValue")
    for field, value in (*_iter_fields(call.request), attribute):
        if field.lower() in names and not _READ_OR_REMOVAL.match(call.operation):
            yield (names[field.lower()],), value


def _iter_fields(request: Mapping[str, Any]) -> Iterator[tuple[str, Any]]:
    """Yield the parameters and the fields directly below them, such as those of `Attributes`."""
    for field, value in request.items():
        yield field, value
        if isinstance(value, Mapping):
            yield from value.items()
