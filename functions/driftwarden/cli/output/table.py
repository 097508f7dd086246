"""Formats rows as aligned columns, one line per row."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.reports.text import SEVERITY_STYLES

_MAX_WIDTH: Final = 60
"""A longer cell is not cut, but it does not widen its column."""


def format_table(columns: Sequence[str], rows: Sequence[Mapping[str, str]]) -> Iterator[StyledLine]:
    """Yield a header and the rows, colored by their `severity`. Columns without any value are omitted."""
    if not rows:
        return
    shown = [name for name in columns if any(row.get(name) for row in rows)]
    header = {name: name.upper() for name in shown}
    body = []
    for row in rows:
        body.append({name: escape_controls(row.get(name) or "-") for name in shown})

    widths = {}
    for name in shown:
        lengths = [len(cells[name]) for cells in (header, *body)]
        widths[name] = max(length for length in lengths if length <= _MAX_WIDTH)

    styles = {level.value: style for level, style in SEVERITY_STYLES.items()}
    yield StyledLine(_align(header, widths), "title")
    for cells in body:
        severity = cells.get("severity", "")
        yield StyledLine(_align(cells, widths), styles.get(severity, ""))


def _align(cells: Mapping[str, str], widths: Mapping[str, int]) -> str:
    return "  ".join(cells[name].ljust(width) for name, width in widths.items()).rstrip()
