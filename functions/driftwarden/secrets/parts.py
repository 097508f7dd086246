"""Extract secrets from JSON secret values and from strings with interpolated references."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.secrets.commonplace import names_plainly
from driftwarden.secrets.embedded import json_of
from driftwarden.secrets.references import MASK, TOKEN, parse
from driftwarden.secrets.stencil import by_identity

_MOST: Final = 2000
_DEPTH: Final = 8
_LARGEST: Final = 8192
"""Longer JSON secrets are not re-serialized; their fields are still matched."""
_PAIRED: Final = 32
"""Elements of longer lists are paired by position only."""

_SPACINGS: Final = ((",", ":"), (", ", ": "))


def parts_of(secret: str, name: str) -> set[str]:
    """Return the secret and, if it is JSON, its field values and common serializations.

    `name` is the secret's name. Values whose name marks them as a user name or host are excluded.
    """
    parts = set() if names_plainly(name, secret) else {secret}
    document = json_of(secret)
    if document is not None:
        for part in _members(document, name, _DEPTH):
            parts.add(part)
            if len(parts) >= _MOST:
                break
    return parts


def _members(value: Any, name: str, depth: int) -> Iterator[str]:
    if isinstance(value, Mapping | list):
        yield from _serialised(value)
        if depth:
            items = value.items() if isinstance(value, Mapping) else [(name, item) for item in value]
            for key, item in items:
                yield from _members(item, key, depth - 1)
    elif isinstance(value, str):
        document = json_of(value) if depth else None
        if document is not None:
            yield from _members(document, name, depth - 1)
        if not names_plainly(name, value):
            yield value
    elif isinstance(value, int | float) and not isinstance(value, bool):
        yield str(value)


def _serialised(document: Any) -> Iterator[str]:
    """Yield the document as compact and spaced JSON, with sorted and unsorted keys."""
    for spacing in _SPACINGS:
        for in_order in (False, True):
            text = json.dumps(document, separators=spacing, sort_keys=in_order, ensure_ascii=False)
            if len(text) > _LARGEST:
                return
            yield text


def joined_parts(recorded: Any, other: Any) -> Iterator[str]:
    """Yield the substrings of a live or observed value that correspond to references in `recorded`.

    For `postgres://u:{{resolve:...}}@h`, this is the text between the literal parts, provided that they still
    match. Maps, lists and JSON strings are searched recursively.
    """
    if isinstance(recorded, str) and isinstance(other, str):
        yield from _of_texts(recorded, other)
    elif isinstance(recorded, Mapping) and isinstance(other, Mapping):
        for key, item in recorded.items():
            if key in other:
                yield from joined_parts(item, other[key])
    elif isinstance(recorded, list) and isinstance(other, list):
        for one, two in _paired(recorded, other):
            yield from joined_parts(one, two)


def _paired(recorded: list[Any], other: list[Any]) -> Iterator[tuple[Any, Any]]:
    """Pair elements by identity field if possible. Otherwise try all pairs, as lists may be reordered."""
    named = by_identity(tuple((item, None) for item in recorded))
    if named is not None:
        field = named[0]
        mine = {item[field]: item for item in recorded}
        for item in other:
            name = item.get(field) if isinstance(item, Mapping) else None
            if isinstance(name, str) and name in mine:
                yield mine[name], item
    elif len(recorded) > _PAIRED or len(other) > _PAIRED:
        yield from zip(recorded, other, strict=False)
    else:
        yield from ((one, two) for one in recorded for two in other)


def _of_texts(recorded: str, other: str) -> Iterator[str]:
    if "{{resolve:" not in recorded:
        return
    documents = json_of(recorded), json_of(other)
    if None not in documents:
        yield from joined_parts(*documents)
        return
    names = [parse(token).json_key for token in TOKEN.findall(recorded)]
    fixed = TOKEN.split(recorded)
    if any(fixed):
        for which, part in _between(fixed, other):
            alone = len(which) == 1 and names_plainly(names[which[0]], part)
            if part and part != MASK and not alone and not TOKEN.search(part):
                yield part


def _between(fixed: list[str], text: str) -> list[tuple[list[int], str]]:
    """Return (token indexes, substring) for each gap between literals, or [] if the literals do not match.

    Adjacent tokens share one gap.
    """
    first, *middle, last = fixed
    end = len(text) - len(last)
    start = len(first)
    if start > end or not text.startswith(first) or not text.endswith(last):
        return []
    found, gaps = [], [0]
    for number, each in enumerate(middle, 1):
        if each:
            place = text.find(each, start, end)
            if place < 0:
                return []
            found.append((gaps, text[start:place]))
            start, gaps = place + len(each), []
        gaps.append(number)
    return [*found, (gaps, text[start:end])]
