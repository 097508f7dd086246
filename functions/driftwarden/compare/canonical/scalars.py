"""Compare numbers and booleans with their string forms: 5 equals "5", but 7 does not equal "007"."""

from __future__ import annotations

import re
import struct
from decimal import Decimal, InvalidOperation
from typing import Any

SEPARATOR = re.compile(r"(?<=[A-Za-z0-9])[-_](?=[A-Za-z])")
NUMERIC_TYPES = frozenset({"number", "integer"})


def stringify_scalar(value: Any) -> Any:
    """Convert a number or boolean to the string that AWS stores. Return other values unchanged."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        return str(value)
    if isinstance(value, float):
        return str(int(value)) if value.is_integer() else repr(value)
    return value


def matches_float_repr(state: Any, aws: Any) -> bool:
    """Return whether one value is a float and the other its repr, as with the versions 5.0 and "5.0"."""
    return (isinstance(state, float) and repr(state) == aws) or (
        isinstance(aws, float) and repr(aws) == state
    )


def is_equal_as_type(state: str, aws: str, kinds: tuple[str, ...]) -> bool:
    """Compare two strings as the schema's type: `60.0` equals `60`, and `True` equals `true`."""
    if "string" not in kinds and NUMERIC_TYPES & set(kinds):
        left, right = _parse_number(state), _parse_number(aws)
        return (
            left is not None
            and right is not None
            and (left == right or _to_float32(left) == _to_float32(right))
        )
    return kinds == ("boolean",) and state.lower() == aws.lower() and aws.lower() in ("true", "false")


def normalize_enum_value(text: str) -> str:
    """Lowercase an enum value and drop separators, so that `lowest-price` equals `lowestPrice`."""
    return SEPARATOR.sub("", text).lower()


def _to_float32(number: Decimal) -> bytes | Decimal:
    """Round a fraction to single precision. Some services return 0.1 as 0.10000000149011612."""
    if number == number.to_integral_value():
        return number
    try:
        return struct.pack("f", number)
    except OverflowError:
        return number


def _parse_number(text: str) -> Decimal | None:
    try:
        return Decimal(text)
    except InvalidOperation:
        return None
