"""Walk, check and convert values by their CloudFormation registry schema."""

import json
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.properties import WILDCARD
from driftwarden.resources.scalars import parse_scalar
from driftwarden.resources.schema.types import SchemaPath, Shape
from driftwarden.resources.spec.converters import tag_map
from driftwarden.resources.spec.tags import is_tag_property

_JSON_TYPES: Final[Mapping[type, tuple[str, ...]]] = {
    bool: ("boolean",),
    int: ("integer", "number"),
    float: ("number",),
    str: ("string",),
    list: ("array",),
    dict: ("object",),
    type(None): ("null",),
}
_LIMITS: Final[Mapping[type, tuple[str, str]]] = {
    int: ("minimum", "maximum"),
    float: ("minimum", "maximum"),
    str: ("minLength", "maxLength"),
    list: ("minItems", "maxItems"),
    dict: ("minProperties", "maxProperties"),
}


def list_missing_fields(value: Any, shape: Shape) -> list[str]:
    """Return the required fields that an object lacks."""
    if not isinstance(value, Mapping):
        return []
    return [name for name in shape.properties if name not in value and shape.get_field(name).required]


def list_violated_keywords(value: Any, shape: Shape) -> list[str]:
    """Return the schema keywords that a value violates, without descending into it."""
    if not has_type(value, shape):
        return ["type"]
    if type(value) not in _LIMITS:
        return []

    if isinstance(value, int | float):
        size = value
    else:
        size = len(value)
    lower, upper = _LIMITS[type(value)]
    checks = {lower: size >= shape.get_limit(lower, size), upper: size <= shape.get_limit(upper, size)}
    if isinstance(value, str):
        pattern = shape.get_limit("pattern")
        checks["pattern"] = pattern is None or bool(re.search(pattern, value))
    return [keyword for keyword, is_met in checks.items() if not is_met]


def has_type(value: Any, shape: Shape) -> bool:
    """Return whether a value has one of the schema's JSON types. True if that cannot be checked."""
    if shape.has_type_variants or not shape.json_types or type(value) not in _JSON_TYPES:
        return True
    kind = type(value)
    if isinstance(value, float) and value.is_integer():
        kind = int
    return any(name in shape.json_types for name in _JSON_TYPES[kind])


def convert_type(value: Any, shape: Shape, path: SchemaPath) -> Any:
    """Return the first equivalent of a value that has the schema's type, or else the value itself."""
    for form in _iter_forms(value, path):
        if has_type(form, shape):
            return form
    return value


def _iter_forms(value: Any, path: SchemaPath) -> Iterator[Any]:
    """Yield the equivalents of a value in other JSON types."""
    if is_tag_property(path[-1]) and isinstance(value, list):
        yield tag_map.read(value)
    elif is_tag_property(path[-1]) and isinstance(value, Mapping):
        yield [{"Key": key, "Value": text} for key, text in value.items()]
    elif isinstance(value, str):
        yield try_parse_json(value)
        yield parse_scalar(value, ("boolean", "number"))
    elif value is not None:
        yield json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def _get_member(shape: Shape, path: SchemaPath, key: str) -> tuple[Shape, SchemaPath]:
    """Return the shape and path of a field. The key of a map is left out, because it can be a secret."""
    if key in shape.properties:
        return shape.get_field(key), (*path, key)
    return shape.get_field(key), (*path, WILDCARD)


def iter_schema_nodes(value: Any, shape: Shape, path: SchemaPath) -> Iterator[tuple[SchemaPath, Shape, Any]]:
    """Yield (schema path, shape, value) for a value and for each nested value that the schema describes."""
    if not shape.known:
        return
    yield path, shape, value
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from iter_schema_nodes(item, *_get_member(shape, path, key))
    elif isinstance(value, list):
        for item in value:
            yield from iter_schema_nodes(item, shape.element, (*path, WILDCARD))


def map_schema_nodes(
    value: Any, shape: Shape, path: SchemaPath, change: Callable[[SchemaPath, Shape, Any], Any]
) -> Any:
    """Return a copy with `change` applied to each value that the schema describes, innermost first.

    ABSENT removes a value. A list that loses all of its elements is passed to `change` as None.
    """
    if not shape.known:
        return value
    if isinstance(value, Mapping):
        members = {
            key: map_schema_nodes(item, *_get_member(shape, path, key), change) for key, item in value.items()
        }
        value = {key: item for key, item in members.items() if item is not ABSENT}
    elif isinstance(value, list) and value:
        items = (map_schema_nodes(item, shape.element, (*path, WILDCARD), change) for item in value)
        value = [item for item in items if item is not ABSENT] or None
    return change(path, shape, value)
