"""Truncates names and values for alerts."""

from bisect import bisect_left
from typing import Any, Final

import orjson

from driftwarden.core.formatting.safe_json import dumps, to_json_value
from driftwarden.core.formatting.sanitize import escape_controls, escape_json

MAX_EXCERPT_LENGTH: Final = 160
_CONTEXT_LENGTH: Final = 20


def shorten(text: str, limit: int) -> str:
    """Escape control characters and truncate to `limit` characters.

    Returns:
        The escaped text. Truncated text gets a suffix such as `... (1,234 characters)`, beyond `limit`.
    """
    escaped = escape_controls(text[: 2 * limit])
    if len(text) <= limit and len(escaped) <= limit:
        return escaped
    return f"{escaped[:limit]}... ({len(text):,} characters)"


def shorten_middle(text: str, limit: int) -> str:
    """Escape control characters and cut to `limit` characters. The end stays, because names differ there."""
    if len(text) > 2 * limit:
        text = text[:limit] + text[-limit:]
    escaped = escape_controls(text)
    head = limit // 3
    if len(escaped) <= limit:
        return escaped
    return f"{escaped[:head]}...{escaped[head + 3 - limit :]}"


def format_json(value: Any) -> str:
    """Format a value as compact JSON."""
    return dumps(value).decode()


def quote_text(text: str) -> str:
    """Quote a person's words as typed, with marks that they lack, so that they cannot end the quotation."""
    for opening, closing in ('""', "“”", "«»"):
        if opening not in text and closing not in text and escape_controls(text) == text:
            return f"{opening}{text}{closing}"
    return format_json(text)


def fits_in_excerpt(value: Any) -> bool:
    """Return whether a value's JSON is short enough to show without truncation."""
    raw = _dump_unescaped(value)
    return len(raw) <= MAX_EXCERPT_LENGTH and len(escape_json(raw)) <= MAX_EXCERPT_LENGTH


def format_excerpt(value: Any) -> str:
    """Format a value as JSON, truncated to `MAX_EXCERPT_LENGTH` characters."""
    return _truncate(_dump_unescaped(value), 0)


def format_excerpt_pair(before: Any, after: Any) -> tuple[str, str]:
    """Format two values as truncated JSON, starting shortly before their first difference."""
    old = _dump_unescaped(before)
    new = _dump_unescaped(after)
    start = max(count_common_start(old, new) - _CONTEXT_LENGTH, 0)
    return _truncate(old, start), _truncate(new, start)


def count_common_start(first: str, second: str) -> int:
    """Return the number of characters before the first difference between two texts."""
    # A binary search finds the shortest prefix that differs. The common prefix is one character shorter.
    lengths = range(min(len(first), len(second)) + 1)
    return bisect_left(lengths, True, key=lambda length: first[:length] != second[:length]) - 1


def _dump_unescaped(value: Any) -> str:
    """Serialize without escaping, which takes seconds for large values and is done after truncation."""
    return orjson.dumps(to_json_value(value)).decode()


def _truncate(raw: str, start: int) -> str:
    start = max(min(start, len(raw) - MAX_EXCERPT_LENGTH), 0)
    piece = escape_json(raw[start : start + MAX_EXCERPT_LENGTH])[:MAX_EXCERPT_LENGTH]
    if len(raw) <= MAX_EXCERPT_LENGTH and piece == raw:
        return raw
    if start:
        piece = f"...{piece}"
    if start + MAX_EXCERPT_LENGTH < len(raw):
        piece += "..."
    return f"{piece} ({len(raw):,} characters)"
