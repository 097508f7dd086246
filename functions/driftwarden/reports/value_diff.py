"""An indented diff of two JSON values. It compares object members and list items instead of text lines.

Example:
      {
        "Action": [
          "s3:GetObject"
    +     "s3:PutObject"
        ]
      }
"""

from __future__ import annotations

import json
from collections import defaultdict, deque
from collections.abc import Iterator
from itertools import groupby
from typing import Any, Final

from driftwarden.core.formatting.truncate import format_json
from driftwarden.core.keyed_lists import get_element_name
from driftwarden.core.model import ABSENT
from driftwarden.reports.description import format_value

_MAX_LINES: Final = 400
_CONTEXT_LINES: Final = 5


def format_diff(before: Any, after: Any, max_lines: int = _MAX_LINES) -> list[str]:
    """Return lines that start with `-`, `+` or a space. Either value may be `ABSENT`, or an `Excerpt`.

    Long unchanged runs are collapsed, and each marker has its own `max_lines`. So neither context nor removed
    lines can push an added one past the limit.
    """
    lines: list[str] = []
    remaining = dict.fromkeys(" -+", max_lines)
    omitted = 0
    for marker, group in groupby(_compare(before, after, " ", ""), key=lambda line: line[0]):
        run = list(group)
        hidden = len(run) - 2 * _CONTEXT_LINES
        if marker == " " and hidden > _CONTEXT_LINES:
            run[_CONTEXT_LINES:-_CONTEXT_LINES] = [f"  ... ({hidden:,} unchanged lines)"]
        shown = run[: remaining[marker]]
        remaining[marker] -= len(shown)
        omitted += len(run) - len(shown)
        lines += shown
    if omitted:
        lines.append(f"  ... ({omitted:,} more lines; see the JSON report)")
    return lines


def _compare(before: Any, after: Any, indent: str, label: str) -> Iterator[str]:
    """Yield the lines of one member or item. `label` precedes the first, as in `"Name": `."""
    if isinstance(before, dict) and isinstance(after, dict):
        yield f" {indent}{label}{{"
        for key in before | after:
            name = f"{format_json(key)}: "
            yield from _compare(before.get(key, ABSENT), after.get(key, ABSENT), f"{indent}  ", name)
        yield f" {indent}}}"
    elif isinstance(before, list) and isinstance(after, list):
        yield f" {indent}{label}["
        for old, new in _pair_items(before, after):
            yield from _compare(old, new, f"{indent}  ", "")
        yield f" {indent}]"
    elif type(before) is type(after) and before == after:
        yield from _iter_lines(after, f" {indent}", label)
    else:
        yield from _iter_lines(before, f"-{indent}", label)
        yield from _iter_lines(after, f"+{indent}", label)


def _iter_lines(value: Any, prefix: str, label: str) -> Iterator[str]:
    if isinstance(value, dict) and value:
        yield f"{prefix}{label}{{"
        for key, item in value.items():
            yield from _iter_lines(item, f"{prefix}  ", f"{format_json(key)}: ")
        yield f"{prefix}}}"
    elif isinstance(value, list) and value:
        yield f"{prefix}{label}["
        for item in value:
            yield from _iter_lines(item, f"{prefix}  ", "")
        yield f"{prefix}]"
    elif value is not ABSENT:
        yield f"{prefix}{label}{format_value(value)}"


def _pair_items(before: list[Any], after: list[Any]) -> list[tuple[Any, Any]]:
    """Pair each item with an equal one, else with one of the same name, else with `ABSENT`."""
    if sorted(map(_serialize, before)) == sorted(map(_serialize, after)):
        # Only the order can differ, so the items that moved are the change.
        return list(zip(before, after, strict=True))

    partners: list[Any] = [ABSENT] * len(after)
    removed = before
    # Equal items are paired first, so that an edited item with the same name cannot take their partner.
    for get_key in (_serialize, _get_identity):
        candidates: dict[str, deque[Any]] = defaultdict(deque)
        for item in removed:
            candidates[get_key(item)].append(item)
        for index, item in enumerate(after):
            if partners[index] is not ABSENT:
                continue
            if matches := candidates.get(get_key(item)):
                partners[index] = matches.popleft()
        removed = [item for unmatched in candidates.values() for item in unmatched]
    return [*((item, ABSENT) for item in removed), *zip(partners, after, strict=True)]


def _get_identity(item: Any) -> str:
    return _serialize(get_element_name(item) or item)


def _serialize(value: Any) -> str:
    return json.dumps(value, sort_keys=True)
