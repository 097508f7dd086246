"""Formats the events of `history`, and the problems of `status`. An id is too wide for a table.

Example:
    stack Shop  account 111122223333  region eu-west-1

    opened  high      2026-03-03 08:23 UTC
            the table was deleted
            Orders  022bb9bfc733-95bb9161abb3197d21bb9606
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from rich.cells import cell_len

from driftwarden.core.formatting.lines import Style, StyledLine
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.severity import SeverityLevel
from driftwarden.reports.text import SEVERITY_STYLES

_DEFAULT_WIDTH: Final = 80
_SEPARATOR: Final = "  "


@dataclass(frozen=True, slots=True, kw_only=True)
class ListingEntry:
    """One finding, event or stack.

    Attributes:
        label: The text in the left margin, such as `critical` or `opened`.
        severity: Selects the color of the first line.
        lines: The fields of each line. Empty fields and lines are omitted.
        scope: The fields that move to the heading if all entries have them.
    """

    label: str
    severity: str | None = None
    lines: Sequence[Sequence[str]]
    scope: Sequence[str] = ()


def describe_location(*, stack: str = "", account: str, region: str) -> list[str]:
    """Return a field such as `region eu-west-1` for each part that is known."""
    parts = {"stack": stack, "account": account, "region": region}
    return [f"{name} {value}" for name, value in parts.items() if value]


def format_entries(entries: Sequence[ListingEntry], width: int) -> Iterator[StyledLine]:
    """Yield a heading with what the entries share, then the entries, and then an empty line.

    Args:
        entries: In the order to print. Without any, nothing is yielded.
        width: Terminal width in columns, or 0 if the output is not a terminal.
    """
    if not entries:
        return
    width = width or _DEFAULT_WIDTH
    shared = _find_shared_fields(entries)
    if shared:
        for text in fill_lines(shared, width):
            yield StyledLine(text, "title")
        yield StyledLine("")
    margin = max(len(entry.label) for entry in entries) + len(_SEPARATOR)
    for entry in entries:
        yield from _format_entry(entry, shared, margin, width)
    yield StyledLine("")


def _find_shared_fields(entries: Sequence[ListingEntry]) -> list[str]:
    """An entry without a scope, such as an account that cannot be read, names its own subject."""
    scopes = [entry.scope for entry in entries if entry.scope]
    if not scopes:
        return []
    return [field for field in scopes[0] if all(field in scope for scope in scopes)]


def _format_entry(
    entry: ListingEntry, shared: Sequence[str], margin: int, width: int
) -> Iterator[StyledLine]:
    texts: list[str] = []
    for fields in entry.lines:
        own_fields = [field for field in fields if field not in shared]
        texts += fill_lines(own_fields, width - margin)
    style: Style = ""
    if entry.severity:
        style = SEVERITY_STYLES[SeverityLevel(entry.severity)]
    first, *rest = texts or [""]
    yield StyledLine(entry.label.ljust(margin) + first, style, margin)
    for text in rest:
        yield StyledLine(" " * margin + text, margin=margin)


def fill_lines(fields: Iterable[str], width: int) -> list[str]:
    """Put as many fields on each line as fit.

    A longer field stays whole. The console wraps it after redaction, which would miss a split secret.
    """
    lines: list[str] = []
    for field in dict.fromkeys(filter(None, fields)):
        text = escape_controls(field)
        if lines and cell_len(lines[-1] + _SEPARATOR + text) <= width:
            lines[-1] += _SEPARATOR + text
        else:
            lines.append(text)
    return lines
