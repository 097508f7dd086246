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
    header = {name: name.upper() for name in columns if any(row.get(name) for row in rows)}
    cells = [header, *({name: escape_controls(row.get(name) or "-") for name in header} for row in rows)]
    widths = {name: max(len(row[name]) for row in cells if len(row[name]) <= _MAX_WIDTH) for name in header}
    styles = {level.value: style for level, style in SEVERITY_STYLES.items()}
    for row in cells if rows else ():
        text = "  ".join(row[name].ljust(width) for name, width in widths.items()).rstrip()
        yield StyledLine(text, "title" if row is header else styles.get(row.get("severity", ""), ""))
