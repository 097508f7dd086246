"""Look up in a resource type's declaration which properties a write sends, and in which request fields.

A type in `driftwarden.resources` declares its update calls as data, and each property names the write that
sets it. Building a request needs the reverse lookup. For example, for the `SetQueueAttributes` write of a
queue, `map_request_fields` returns every property that the call can set, with its field in the request and
the function that converts its value.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from driftwarden.core.property_paths import iter_strings
from driftwarden.resources.spec.converters import Converter
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import (
    AnyWrite,
    RequestBody,
    TagWrite,
    Write,
    as_is,
)


class RequestField(NamedTuple):
    """Where a property goes in a request, and the function that converts its value."""

    member: str
    serialize: Callable[[Any], Any]


def get_written_properties(spec: ResourceType, write: AnyWrite) -> dict[str, Prop]:
    """Return the declarations of the properties that `write` sets, by dotted path."""
    return {path: prop for path, prop in spec.properties.items() if write in prop.writes}


def get_removed_paths(spec: ResourceType, write: AnyWrite) -> list[str]:
    """Return the dotted paths of the properties that `write`, a call such as `DeleteBucketCors`, unsets."""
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
    """Return the function that converts a property's value to its form in a request.

    Raises:
        LookupError: The property declares a conversion for reading, but none for writing.
    """
    prop = spec.properties[path]
    convert = prop.serialize or prop.convert
    if isinstance(convert, Converter):
        return convert.write
    if prop.serialize or (convert is as_is and not prop.read):
        return convert
    raise LookupError(f"{spec.name}: {path} has no serializer; set `serialize`")


def get_tag_fields(spec: ResourceType, write: TagWrite) -> tuple[str, str]:
    """Return the dotted request fields for the tags to set and for the keys to remove."""
    return write.tags_path or spec.to_api_name("Tags"), write.keys_path or spec.to_api_name("TagKeys")


def has_value_placeholder(params: Any) -> bool:
    """Return whether a request template contains `{value}` at any depth."""
    return "{value}" in iter_strings(params)
