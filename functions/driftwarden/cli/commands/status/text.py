"""Formats the edits of `status` for the terminal, by stack.

Example:
    stack Shop  account 111122223333  region eu-west-1
      HIGH      Orders: the table was deleted
        022bb9bfc733-95bb9161abb3197d21bb9606  by ann (role Admin)  found 3h ago
"""

import sys
from collections.abc import Iterator, Sequence
from typing import Final

from driftwarden.cli.output.listing import describe_location, fill_lines
from driftwarden.core.finding_status import format_earlier_writers
from driftwarden.core.formatting.lines import Style, StyledLine
from driftwarden.core.formatting.names import format_account
from driftwarden.core.formatting.timestamps import format_age
from driftwarden.core.grouping import group_by
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.unmanaged import UNMANAGED_PATH
from driftwarden.reports.text import SEVERITY_STYLES
from driftwarden.status.document import StackRow
from driftwarden.status.edits import StackEdit, sort_edits
from driftwarden.wording.description import PARTLY_UNDONE, Entry, describe_author, explain_once, list_changes

_MAX_IDS: Final = 4
_INDENT: Final = "    "
"""Leaves room for two ids in 80 columns."""


def format_edits(edits: Sequence[StackEdit], now: str, width: int, *, verbose: bool) -> Iterator[StyledLine]:
    """Yield each stack's heading, its edits and an empty line, the most severe and then the newest first.

    Args:
        edits: In any order. Suppressed ones are printed after the open ones of their stack.
        now: The time of the report, in ISO 8601.
        width: Terminal width in columns, or 0 if the output is not a terminal. Then no line is broken.
        verbose: Whether to add the values, and all else that is known about an edit.
    """
    width = width or sys.maxsize
    ordered = sorted(sort_edits(edits), key=lambda edit: bool(edit.findings[0].suppression))
    for own in group_by(ordered, lambda edit: edit.stack.stack_id).values():
        yield from _format_heading(own[0].stack, width)
        for edit, entry in zip(own, explain_once(edit.describe() for edit in own), strict=True):
            yield from _format_title(edit, entry, width, verbose=verbose)
            if verbose:
                yield from _format_details(entry, width)
            else:
                yield from _format_brief(entry, format_age(edit.found_at, now), width)
        yield StyledLine("")


def _format_heading(stack: StackRow, width: int) -> Iterator[StyledLine]:
    account = format_account(stack.account, stack.account_name)
    fields = describe_location(stack=stack.stack, account=account, region=stack.region)
    if stack.has_scan_problem:
        fields.append("(not fully scanned)")
    return _format_fields("", fields, width, style="title")


def _format_title(edit: StackEdit, entry: Entry, width: int, *, verbose: bool) -> Iterator[StyledLine]:
    first = edit.findings[0]
    fields = [f"{entry.resource.name}: {entry.title}"]
    if first.suppression:
        fields.append(f"({first.status})")
    path = ""
    if not (verbose or first.path == UNMANAGED_PATH or first.path in entry.title):
        path = f"[{first.path}]"
    label = f"  {entry.level.upper().ljust(len(SeverityLevel.CRITICAL))}  "
    return _format_fields(label, fields, width, optional=path, style=SEVERITY_STYLES[entry.level])


def _format_brief(entry: Entry, age: str, width: int) -> Iterator[StyledLine]:
    fields = [finding.id for finding in entry.findings[:_MAX_IDS]]
    if rest := entry.findings[_MAX_IDS:]:
        fields.append(f"and {len(rest):,} more (--verbose)")
    fields.append(_describe_author(entry))
    if earlier := dict.fromkeys(name for finding in entry.findings for name in finding.earlier_writers):
        fields.append(f"({format_earlier_writers(list(earlier))})")
    yield from _format_fields(_INDENT, fields, width, optional=f"found {age} ago")
    yield from _format_fields(_INDENT, [entry.outcome, entry.notes], width)


def _describe_author(entry: Entry) -> str:
    if who := entry.who:
        author = describe_author([who.name, *who.others], who.certainty)
        if entry.findings[0].is_partly_undone:
            return f"{PARTLY_UNDONE} {author}"
        return author
    if entry.missing_author and entry.missing_author.is_late:
        return "author not known yet"
    return "author unknown"


def _format_details(entry: Entry, width: int) -> Iterator[StyledLine]:
    texts = [str(entry.resource)]
    for finding in entry.findings:
        texts += [f"  {text}" for text in (*list_changes(finding), finding.id) if text]
    for text in (*texts, *entry.sentences):
        yield from _format_fields(_INDENT, [text], width)


def _format_fields(
    label: str, fields: Sequence[str], width: int, *, optional: str = "", style: Style = ""
) -> Iterator[StyledLine]:
    """Yield the fields to the right of `label`. `optional` follows them if it needs no further line."""
    margin = len(label)
    line_count = len(fill_lines(fields, width - margin))
    for text in fill_lines([*fields, optional], width - margin)[:line_count]:
        yield StyledLine(label + text, style, margin)
        label = " " * margin
