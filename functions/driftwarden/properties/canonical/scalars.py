"""Compare numbers and booleans with their string forms: 5 equals "5", but 7 does not equal "007"."""

import re
import struct
from decimal import Decimal, InvalidOperation
from typing import Any

SEPARATOR = re.compile(r"(?<=[A-Za-z0-9])[-_](?=[A-Za-z])")
"""A `-` or `_` between two words, as in `lowest-price`, but not before a digit, as in `TLS_1`."""
NUMERIC_TYPES = frozenset({"number", "integer"})


def stringify_scalar(value: Any) -> Any:
    """Convert a number or boolean to the string that AWS stores. Return other values unchanged."""
    if isinstance(value, bool):
        if value:
            return "true"
        return "false"
    if isinstance(value, int):
        return str(value)
    if isinstance(value, float):
        if value.is_integer():
            return str(int(value))
        return repr(value)
    return value


def matches_float_repr(expected: Any, actual: Any) -> bool:
    """Return whether one value is a float and the other its repr, as with the versions 5.0 and "5.0"."""
    if isinstance(expected, float):
        return bool(repr(expected) == actual)
    return isinstance(actual, float) and repr(actual) == expected


def is_equal_as_type(expected: str, actual: str, kinds: tuple[str, ...]) -> bool:
    """Compare two strings as the schema's type: `60.0` equals `60`, and `True` equals `true`."""
    if "string" not in kinds and NUMERIC_TYPES & set(kinds):
        left = _parse_number(expected)
        right = _parse_number(actual)
        if left is None or right is None:
            return False
        return left == right or _to_float32(left) == _to_float32(right)
    return (
        kinds == ("boolean",) and expected.lower() == actual.lower() and actual.lower() in ("true", "false")
    )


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
