"""A side-by-side diff of JSON values that compares object members and list items instead of text lines."""

from __future__ import annotations

import json
from collections import defaultdict, deque
from collections.abc import Iterator
from itertools import groupby
from typing import Any, Final, NamedTuple

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.keyed_lists import get_element_name
from driftwarden.core.model import ABSENT

_MAX_LINES: Final = 400
_CONTEXT_LINES: Final = 5


class DiffLine(NamedTuple):
    """A line of indented JSON."""

    text: str
    is_changed: bool = False


def format_diff_side(value: Any, other: Any) -> list[DiffLine]:
    """Format `value` and mark the parts that `other` lacks. Either may be `ABSENT`.

    Long unchanged runs are collapsed first, so that they cannot push a change past the length limit.
    """
    if value is ABSENT:
        return [DiffLine("(not set)")]
    lines: list[DiffLine] = []
    for is_changed, group in groupby(_iter_lines(value, other), key=lambda line: line.is_changed):
        run = list(group)
        hidden = len(run) - 2 * _CONTEXT_LINES
        if not is_changed and hidden > _CONTEXT_LINES:
            run[_CONTEXT_LINES:-_CONTEXT_LINES] = [DiffLine(f"... ({hidden:,} unchanged lines)")]
        lines += run
    if len(lines) > _MAX_LINES:
        lines[_MAX_LINES:] = [DiffLine(f"... ({len(lines) - _MAX_LINES:,} more lines; see the JSON report)")]
    return lines


def _iter_lines(
    value: Any, other: Any, indent: str = "", label: str = "", comma: str = ""
) -> Iterator[DiffLine]:
    """Yield `value` as indented JSON. Each member is compared with its counterpart in `other`.

    `label` precedes the first line, as in `"Name": `, and `comma` follows the last.
    """
    is_changed = type(value) is not type(other)
    if isinstance(value, dict) and value:
        brackets = "{}"
        if is_changed:
            other = {}
        members = [(f"{dumps(key).decode()}: ", item, other.get(key, ABSENT)) for key, item in value.items()]
    elif isinstance(value, list) and value:
        brackets = "[]"
        if is_changed:
            other = []
        partners = _match_items(value, other)
        members = [("", item, partner) for item, partner in zip(value, partners, strict=True)]
    else:
        yield DiffLine(f"{indent}{label}{dumps(value).decode()}{comma}", is_changed or value != other)
        return
    yield DiffLine(f"{indent}{label}{brackets[0]}", is_changed)
    for number, (name, item, partner) in enumerate(members, 1):
        separator = "," if number < len(members) else ""
        yield from _iter_lines(item, partner, f"{indent}  ", name, separator)
    yield DiffLine(f"{indent}{brackets[1]}{comma}", is_changed)


def _match_items(items: list[Any], others: list[Any]) -> list[Any]:
    """Return each item's counterpart: an equal item, else one with the same identifier, else `ABSENT`."""
    partners: list[Any] = [ABSENT] * len(items)
    if sorted(map(_serialize, items)) == sorted(map(_serialize, others)):
        # Only the order can differ, so the items that moved are the change.
        for index, other in enumerate(others):
            if items[index] == other:
                partners[index] = other
        return partners

    # Equal items are paired first, so that an edited item with the same name cannot take their partner.
    for get_key in (_serialize, _get_identity):
        candidates: dict[str, deque[Any]] = defaultdict(deque)
        for other in others:
            candidates[get_key(other)].append(other)
        for index, item in enumerate(items):
            if partners[index] is not ABSENT:
                continue
            if matches := candidates.get(get_key(item)):
                partners[index] = matches.popleft()
        others = [other for unmatched in candidates.values() for other in unmatched]
    return partners


def _get_identity(item: Any) -> str:
    return _serialize(get_element_name(item) or item)


def _serialize(value: Any) -> str:
    return json.dumps(value, sort_keys=True)
