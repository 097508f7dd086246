"""Truncates names and values for alerts."""

from __future__ import annotations

from bisect import bisect_left
from typing import Any, Final

import orjson

from driftwarden.wording.plain_json import dumps, plain
from driftwarden.wording.plain_text import escape_controls, escape_json

VALUE_LIMIT: Final = 160
_CONTEXT: Final = 20


def shorten(text: str, limit: int) -> str:
    """Escape control characters and truncate to `limit` characters, appending the length if truncated."""
    whole = escape_controls(text[: 2 * limit])
    if len(text) <= limit and len(whole) <= limit:
        return whole
    return f"{whole[:limit]}... ({len(text):,} characters)"


def json_text(value: Any) -> str:
    """Format a value as compact JSON."""
    return dumps(value).decode()


def fits(value: Any) -> bool:
    """Return whether a value's JSON is short enough to show without truncation."""
    raw = _raw(value)
    return len(raw) <= VALUE_LIMIT and len(escape_json(raw)) <= VALUE_LIMIT


def excerpt(value: Any) -> str:
    """Format a value as JSON, truncated to `MAX_EXCERPT_LENGTH` characters."""
    return _cut(_raw(value), 0)


def excerpts(before: Any, after: Any) -> tuple[str, str]:
    """Format two values as truncated JSON, starting shortly before their first difference."""
    texts = _raw(before), _raw(after)
    lengths = range(min(map(len, texts)) + 1)
    alike = bisect_left(lengths, True, key=lambda length: texts[0][:length] != texts[1][:length]) - 1
    start = max(alike - _CONTEXT, 0)
    return _cut(texts[0], start), _cut(texts[1], start)


def _raw(value: Any) -> str:
    """Serialize without escaping, which takes seconds for large values and is done after truncation."""
    return orjson.dumps(plain(value)).decode()


def _cut(raw: str, start: int) -> str:
    start = max(min(start, len(raw) - VALUE_LIMIT), 0)
    piece = escape_json(raw[start : start + VALUE_LIMIT])[:VALUE_LIMIT]
    if len(raw) <= VALUE_LIMIT and piece == raw:
        return raw
    lead = "..." if start else ""
    trail = "..." if start + VALUE_LIMIT < len(raw) else ""
    return f"{lead}{piece}{trail} ({len(raw):,} characters)"
