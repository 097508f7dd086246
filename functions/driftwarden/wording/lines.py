"""Formats property changes as styled terminal lines, with control characters escaped."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, Literal, TypeAlias

from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT
from driftwarden.wording.lists import one_sided
from driftwarden.wording.plain_json import dumps
from driftwarden.wording.plain_text import escape_controls

LONGEST_VALUE: Final = 400
MOST_LINES: Final = 24

Style: TypeAlias = Literal["", "good", "bad", "warn", "added", "removed", "dim", "title", "critical"]

_SIDES: Final = "          "


@dataclass(frozen=True, slots=True)
class Line:
    """A line of terminal output and the name of its style."""

    text: str
    style: Style = ""


def change_lines(path: str, before: Any, after: Any, width: int = 0) -> Iterator[Line]:
    """Yield the indented diff lines for one property.

    Args:
        path: Dotted property path.
        before: Old value, or `ABSENT`.
        after: New value, or `ABSENT`.
        width: Terminal width in characters. Wider objects span several lines; 0 disables wrapping.
    """
    name = escape_controls(path)
    if before is ABSENT:
        yield from _value_lines(f"      + {name}: ", after, "added", width)
    elif after is ABSENT:
        yield from _value_lines(f"      - {name}: ", before, "removed", width)
    elif isinstance(before, list) and isinstance(after, list):
        yield from _list_change(name, before, after, width)
    else:
        yield from _replacement(name, before, after, width)


def _replacement(name: str, before: Any, after: Any, width: int, note: str = "") -> Iterator[Line]:
    line = f"      +/- {name}: {_value(before)} -> {_value(after)}{note}"
    if not width or len(line) <= width:
        yield Line(line, "bad")
        return
    yield Line(f"      +/- {name}:{note}", "bad")
    yield from _value_lines(f"{_SIDES}- ", before, "removed", width)
    yield from _value_lines(f"{_SIDES}+ ", after, "added", width)


def _list_change(name: str, before: list[Any], after: list[Any], width: int) -> Iterator[Line]:
    """Yield the removed and added elements, or both lists if only the order differs."""
    removed, added = one_sided(before, after)
    if not removed and not added:
        yield from _replacement(name, before, after, width, " (order)")
        return
    yield Line(f"      +/- {name}:", "bad")
    for element in removed:
        yield from _value_lines(f"{_SIDES}- ", element, "removed", width)
    for element in added:
        yield from _value_lines(f"{_SIDES}+ ", element, "added", width)


def _value_lines(lead: str, value: Any, style: Style, width: int) -> Iterator[Line]:
    """Yield the value after `prefix`, pretty-printing an object or list that exceeds `width`."""
    compact = lead + _value(value)
    if not width or len(compact) <= width or not isinstance(value, dict | list):
        yield Line(compact, style)
        return
    first, *rest = dumps(value, indent=True).decode().splitlines()
    yield Line(lead + first, style)
    indent = " " * (len(lead) - len(lead.lstrip()) + 2)
    yield from (Line(indent + text, style) for text in rest[:MOST_LINES])
    if len(rest) > MOST_LINES:
        yield Line(f"{indent}… ({len(rest) - MOST_LINES:,} more lines; see the JSON report)", "dim")


def _value(value: Any) -> str:
    text = dumps(value).decode()
    if len(text) <= LONGEST_VALUE:
        return text
    return f"{text[:LONGEST_VALUE]}… ({len(text):,} characters)"
