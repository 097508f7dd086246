"""Lays out the two values of a finding or of a planned write. All input must be redacted."""

import sys
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from driftwarden.core.fallback import fall_back_to
from driftwarden.core.formatting.truncate import format_json
from driftwarden.core.model import ABSENT
from driftwarden.wording.description import Entry, list_changes
from driftwarden.wording.field_lines import NOT_SET, align_types, is_long
from driftwarden.wording.value_diff import format_diff, format_policy_diff

_MAX_CELL_LENGTH: Final = 60


class ValueLayout(NamedTuple):
    """The changed fields (`lines`), with two short values for a table (`cells`) or else the whole `diff`."""

    path: str
    cells: Sequence[str] = ()
    lines: Sequence[str] = ()
    diff: Sequence[str] = ()
    has_both_values: bool = False


def list_value_changes(entry: Entry) -> list[ValueLayout]:
    """Return each change from the expected to the live value. A deleted resource has none."""
    return [
        lay_out_values(item.path, list_changes(item, sys.maxsize), item.expected, item.live, item.aligned)
        for item in entry.findings
        if item.path
    ]


def _omit_diff(path: str, lines: Sequence[str], *_values: Any) -> ValueLayout:
    return ValueLayout(path, lines=[*lines, "The whole values could not be shown; see the JSON document."])


@fall_back_to(_omit_diff)
def lay_out_values(path: str, lines: Sequence[str], before: Any, after: Any, aligned: Any, /) -> ValueLayout:
    """Return a change that says at least what its `lines` do. Each value may be `ABSENT`."""
    cells = list(map(_format_cell, align_types(before, after)))
    is_short = max(map(len, cells)) <= _MAX_CELL_LENGTH
    if is_short and len(lines) == 1 and lines[0].endswith(f": {' -> '.join(cells)}"):
        return ValueLayout(path, cells=cells, lines=lines)

    diff = format_policy_diff(before, after, aligned)
    is_structured = isinstance(before, dict | list) or isinstance(after, dict | list)
    if not diff and (is_structured or is_long(before, after)):
        diff = format_diff(before, after)
    return ValueLayout(path, lines=lines, diff=diff, has_both_values=ABSENT not in (before, after))


def _format_cell(value: Any) -> str:
    if value is ABSENT:
        return NOT_SET
    return format_json(value)
