"""Markdown output for pull request comments."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import accumulate
from typing import Final

from driftwarden.regex import regex
from driftwarden.report.formats.rows import Row, Scan
from driftwarden.wording.excerpt import shorten
from driftwarden.wording.plain_text import escape_controls

MOST_OF_TABLE: Final = 50_000
MOST_OF_NOTES: Final = 10_000
"""Limits in characters. GitHub allows 65,536 per comment."""

_LONGEST: Final = 300
_HEAD: Final = ("| level | stack | resource | what | why |", "| --- | --- | --- | --- | --- |")
_PROSE: Final = regex(r"(?:[\w ,;:'()%-]|\.(?= |$))*", re.ASCII)
_TICKS: Final = regex("`+")


def written(scans: Sequence[Scan]) -> bytes:
    """Render a table of findings, most severe first, followed by uncompared resources and warnings."""
    found = sorted((row for scan in scans for row in scan.rows), key=lambda row: row.severity.rank)
    notes = [note for scan in scans for note in _notes(scan)]
    lines = [f"### Driftwarden: {_sum(scans, len(found))}"]
    if found:
        lines += ["", *_HEAD, *_fitting([_line(row) for row in found], MOST_OF_TABLE)]
    if notes:
        lines += [
            "",
            "Warnings and resources that were not fully compared:",
            "",
            *_fitting(notes, MOST_OF_NOTES),
        ]
    return "\n".join((*lines, "")).encode()


def _sum(scans: Sequence[Scan], found: int) -> str:
    stacks = f"{len(scans):,} stack{'' if len(scans) == 1 else 's'}"
    if found:
        return f"{found:,} finding{'' if found == 1 else 's'} in {stacks}"
    partly = any(scan.stack["notCompared"] for scan in scans)
    return f"no drift in {'the compared resources of ' if partly else ''}{stacks}"


def _line(row: Row) -> str:
    difference = f": {_code(shorten(row.difference, _LONGEST))}" if row.difference else ""
    what = f"{_code(row.path)} {row.verdict}{difference}".strip()
    resource, why = _code(row.logical_id), _text(row.reason)
    cells = (row.severity.value, _stack(row.stack, row.region), resource, what, why)
    # Even in a code span a bare pipe ends the cell.
    inside = " | ".join(cell.replace("|", r"\|") for cell in cells)
    return f"| {inside} |"


def _notes(scan: Scan) -> Iterator[str]:
    stack = _stack(scan.name, scan.region)
    for entry in scan.stack["notCompared"]:
        yield f"- {stack}: {_code(entry['logicalId'])} ({_code(entry['type'])}), {_text(entry['cause'])}"
    yield from (f"- {stack}: {_text(shorten(text, _LONGEST))}" for text in scan.reasons)


def _stack(name: str, region: str) -> str:
    return f"{_code(name)} ({_text(region)})"


def _fitting(lines: Sequence[str], room: int) -> list[str]:
    fit = sum(size <= room for size in accumulate(len(line) + 1 for line in lines))
    left = [f"\n{len(lines) - fit:,} more are omitted."] if fit < len(lines) else []
    return [*lines[:fit], *left]


def _text(text: str) -> str:
    """Wrap text in a code span if it could be interpreted as markup, a link or a mention."""
    return text if _PROSE.fullmatch(text) else _code(text)


def _code(text: str) -> str:
    if not text:
        return ""
    shown = escape_controls(text)
    fence = "`" * (1 + max(map(len, _TICKS.findall(shown)), default=0))
    space = " " if "`" in (shown[0], shown[-1]) else ""
    return f"{fence}{space}{shown}{space}{fence}"
