"""Formats property changes as styled terminal lines, with control characters escaped."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final, Literal, TypeAlias

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.truncate import format_json
from driftwarden.core.model import ABSENT

Style: TypeAlias = Literal["", "good", "bad", "warn", "added", "removed", "dim", "title", "critical"]

_VALUE_INDENT: Final = "          "


@dataclass(frozen=True, slots=True)
class StyledLine:
    """A line of terminal output and the name of its style.

    If the line wraps, it continues at the column `margin`. With 0, it gets a hanging indent instead.
    Commands and links are never broken. Clear `may_wrap` for other text that is copied, such as a TOML rule.
    """

    text: str
    style: Style = ""
    margin: int = 0
    may_wrap: bool = True


def format_change_lines(path: str, before: Any, after: Any, width: int = 0) -> Iterator[StyledLine]:
    """Yield the indented diff lines for one property, with its whole values.

    Args:
        path: Dotted property path.
        before: Old value, or `ABSENT`.
        after: New value, or `ABSENT`.
        width: Terminal width in characters. Wider objects span several lines; 0 disables wrapping.
    """
    name = escape_controls(path)
    if before is ABSENT:
        yield from _format_value_lines(f"      + {name}: ", after, "added", width)
    elif after is ABSENT:
        yield from _format_value_lines(f"      - {name}: ", before, "removed", width)
    else:
        yield from _format_replacement(name, before, after, width)


def _format_replacement(name: str, before: Any, after: Any, width: int) -> Iterator[StyledLine]:
    line = f"      +/- {name}: {format_json(before)} -> {format_json(after)}"
    if not width or len(line) <= width:
        yield StyledLine(line, "bad")
        return
    yield StyledLine(f"      +/- {name}:", "bad")
    yield from _format_value_lines(f"{_VALUE_INDENT}- ", before, "removed", width)
    yield from _format_value_lines(f"{_VALUE_INDENT}+ ", after, "added", width)


def _format_value_lines(prefix: str, value: Any, style: Style, width: int) -> Iterator[StyledLine]:
    """Yield the value after `prefix`, pretty-printing an object or list that exceeds `width`."""
    compact = prefix + format_json(value)
    if not width or len(compact) <= width or not isinstance(value, dict | list):
        yield StyledLine(compact, style)
        return
    first, *rest = dumps(value, indent=True).decode().splitlines()
    yield StyledLine(prefix + first, style)
    indent = " " * (len(prefix) - len(prefix.lstrip()) + 2)
    yield from (StyledLine(indent + text, style) for text in rest)
