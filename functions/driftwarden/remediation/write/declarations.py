"""Look up which properties a type's declared writes can set or unset, and in which request fields."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import iter_strings
from driftwarden.remediation.write.update import is_unset
from driftwarden.resources.spec.converters import Converter
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import (
    AnyWrite,
    CustomWrite,
    ListWrite,
    RequestBody,
    TagWrite,
    Write,
    as_is,
)


class RequestField(NamedTuple):
    """Where a property goes in a request, and the function that converts its value."""

    member: str
    serialize: Callable[[Any], Any]


def find_unwritable_reason(spec: ResourceType, top: str, desired: Mapping[str, Any]) -> str:
    """Return why the top-level property `top` cannot be set to its desired value, or ""."""
    if any(isinstance(write, CustomWrite) and write.writes_all_properties for write in spec.writes):
        return ""
    parts = [prop for path, prop in spec.properties.items() if path.partition(".")[0] == top]
    if not any(prop.writes or prop.remove for prop in parts):
        return f"Driftwarden has no write for {top}"
    if is_unset(desired.get(top, ABSENT)) and not any(map(_can_unset, parts)):
        return f"{top} was not set when it was recorded, and Driftwarden has no way to unset it"
    return ""


def get_written_properties(spec: ResourceType, write: AnyWrite) -> dict[str, Prop]:
    """Return the properties that a write sends, by dotted path."""
    return {path: prop for path, prop in spec.properties.items() if write in prop.writes}


def get_removed_paths(spec: ResourceType, write: AnyWrite) -> list[str]:
    """Return the dotted paths of the properties that a delete call unsets."""
    return [path for path, prop in spec.properties.items() if prop.remove is write]


def map_request_fields(spec: ResourceType, write: Write) -> dict[str, RequestField]:
    """Map property paths to their request fields. Raises LookupError if a serializer is missing."""
    if write.body is RequestBody.CUSTOM:
        return {}

    prefix = ""
    if write.body is RequestBody.PATCH_OPERATIONS:
        prefix = "/"
    elif write.request_path:
        prefix = f"{write.request_path}."
    return {
        path: RequestField(prop.request_path or prefix + spec.to_api_name(path), get_serializer(spec, path))
        for path, prop in get_written_properties(spec, write).items()
    }


def get_serializer(spec: ResourceType, path: str) -> Callable[[Any], Any]:
    """Return a property's serializer. Raises LookupError if it only declares a read conversion."""
    prop = spec.properties[path]
    convert = prop.serialize or prop.convert
    if isinstance(convert, Converter):
        return convert.write
    if prop.serialize or (convert is as_is and not prop.read):
        return convert
    raise LookupError(f"{spec.name}: {path} has no serializer; set `serialize`")


def _can_unset(prop: Prop) -> bool:
    return prop.remove is not None or any(_unsets(write, prop) for write in prop.writes)


def _unsets(write: AnyWrite, prop: Prop) -> bool:
    """Return whether a write can take a property back to having no value."""
    if isinstance(write, Write):
        # A request that replaces all its properties can unset one by leaving it out.
        return write.resends_unchanged or write.body is RequestBody.CUSTOM or prop.reset_value is not ABSENT
    if isinstance(write, CustomWrite):
        return write.can_unset
    return not isinstance(write, ListWrite) or bool(write.remove)


def get_tag_fields(spec: ResourceType, write: TagWrite) -> tuple[str, str]:
    """Return the dotted request fields for the tags to set and for the keys to remove."""
    return write.tags_path or spec.to_api_name("Tags"), write.keys_path or spec.to_api_name("TagKeys")


def has_value_placeholder(params: Any) -> bool:
    """Return whether a request template contains `{value}` at any depth."""
    return "{value}" in iter_strings(params)
