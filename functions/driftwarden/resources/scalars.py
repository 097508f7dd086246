"""Convert scalars to the types that an API or a registry schema defines."""

import math
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Any, Final

from botocore.model import ListShape, MapShape, Shape, StructureShape

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.converters import number

_BOOLEANS: Final = {"true": True, "false": False}
_JSON_TYPES: Final = {"long": "integer", "float": "number", "double": "number"}
"""The botocore type names that differ from those of JSON Schema."""


def parse_scalar(text: str, json_types: Collection[str]) -> Any:
    """Return the boolean or number in `text` if it has one of the JSON Schema types, and otherwise `text`."""
    if "boolean" in json_types and text.lower() in _BOOLEANS:
        return _BOOLEANS[text.lower()]

    parsed = number(text)
    if parsed is ABSENT or not math.isfinite(parsed):
        return text

    with suppress(ValueError):
        parsed = int(text)  # `number` rounds long integers.
    if "number" in json_types or ("integer" in json_types and isinstance(parsed, int)):
        return parsed
    return text


def convert_scalars(shape: Shape | None, value: Any) -> Any:
    """Return a copy of a request value with the scalar types of `shape`. Other mismatches are kept.

    CloudFormation accepts `"2"` for 2 and the reverse, and some schemas, such as that of an Auto Scaling
    group's `MaxSize`, require the string. botocore rejects both.
    """
    if isinstance(shape, StructureShape) and isinstance(value, Mapping):
        return {name: convert_scalars(shape.members.get(name), item) for name, item in value.items()}
    if isinstance(shape, MapShape) and isinstance(value, Mapping):
        return {key: convert_scalars(shape.value, item) for key, item in value.items()}
    if isinstance(shape, ListShape) and isinstance(value, list):
        return [convert_scalars(shape.member, item) for item in value]
    if not shape:
        return value
    return _convert_scalar(shape.type_name, value)


def _convert_scalar(kind: str, value: Any) -> Any:
    if isinstance(value, str):
        return parse_scalar(value, [_JSON_TYPES.get(kind, kind)])
    if kind == "string" and isinstance(value, int | float):
        return number.write(value)
    return value
