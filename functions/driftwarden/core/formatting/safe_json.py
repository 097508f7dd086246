"""JSON serialization that accepts any value and produces output that is safe to print."""

from base64 import b64encode
from collections.abc import Iterable, Iterator, Mapping
from datetime import date
from decimal import Decimal
from math import isfinite
from typing import Any, Final

import orjson

from driftwarden.core.formatting.sanitize import escape_json
from driftwarden.core.model import SecretText

MAX_DEPTH: Final = 100
"""Deeper values are replaced by a placeholder. No service accepts them, and orjson fails at 254 levels."""

_MAX_INTEGER_BITS: Final = 63
_MASK: Final = "***"


def dumps(value: Any, *, indent: bool = False) -> bytes:
    """Serialize to UTF-8 JSON, escaping control, format and line separator characters.

    Values that JSON cannot represent are replaced by a descriptive string instead of raising an error.
    """
    option = orjson.OPT_INDENT_2 if indent else 0
    raw: bytes = orjson.dumps(to_json_value(value), option=option)
    return escape_json(raw.decode()).encode()


def stream_json_array(values: Iterable[Any]) -> Iterator[bytes]:
    """Yield an indented JSON array one element at a time.

    Interrupted output is invalid JSON, so it cannot be mistaken for a complete result.
    """
    is_empty = True
    for value in values:
        separator = b"[" if is_empty else b","
        yield separator + b"\n  " + dumps(value, indent=True).replace(b"\n", b"\n  ")
        is_empty = False
    if is_empty:
        yield b"[]\n"
    else:
        yield b"\n]\n"


def to_json_value(value: Any, depth: int = 0) -> Any:
    """Convert a value to JSON types. Secrets become `***` and unknown objects become `<TypeName>`."""
    if isinstance(value, str):
        return _convert_string(value)
    if value is None or isinstance(value, bool):
        return value
    if isinstance(value, (Mapping, list, tuple, set, frozenset)):
        return _convert_container(value, depth + 1)
    if isinstance(value, (int, float, Decimal)):
        return _convert_number(value)
    if isinstance(value, (bytes, bytearray)):
        return b64encode(value).decode()
    if isinstance(value, date):
        return value.isoformat()
    return f"<{type(value).__name__}>"


def _convert_container(value: Any, depth: int) -> Any:
    if depth > MAX_DEPTH:
        return f"<nested deeper than {MAX_DEPTH} levels>"
    if isinstance(value, Mapping):
        return {_convert_key(key): to_json_value(item, depth) for key, item in value.items()}
    items = [to_json_value(item, depth) for item in value]
    if not isinstance(value, (set, frozenset)):
        return items
    return sorted(items, key=orjson.dumps)


def _convert_number(value: int | float | Decimal) -> str | int | float:
    if isinstance(value, int):
        if value.bit_length() <= _MAX_INTEGER_BITS:
            return int(value)
        return f"<integer of {value.bit_length()} bits>"
    number = float(value)
    if isfinite(number):
        return number
    return str(value)


def _convert_string(value: str) -> str:
    if type(value) is str and value.isascii():
        return value
    if isinstance(value, SecretText):
        return _MASK
    text = str(value)
    # JSON escapes can produce lone surrogates, which UTF-8 cannot encode.
    return text.encode("utf-8", "replace").decode()


def _convert_key(key: Any) -> str:
    if isinstance(key, str):
        return _convert_string(key)
    if isinstance(key, int):
        return str(key)
    return f"<{type(key).__name__}>"
