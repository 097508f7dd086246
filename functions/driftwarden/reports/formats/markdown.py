"""Markdown output for pull request comments."""

import re
from collections.abc import Iterator, Sequence
from itertools import accumulate
from typing import Final

from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import Outcome
from driftwarden.reports.document import ScanReport
from driftwarden.reports.summary_line import is_anything_compared
from driftwarden.wording.description import Entry, FindingView, describe_edits, list_changes
from driftwarden.wording.display import (
    format_suppressed,
    list_unsupported,
    list_warnings,
    sort_findings,
    sort_suppressed,
    summarize_gaps,
)

_MAX_TABLE_LENGTH: Final = 50_000
_MAX_NOTES_LENGTH: Final = 10_000
"""Limits in characters. GitHub allows 65,536 per comment."""

_MAX_TEXT_LENGTH: Final = 300
_COLUMNS: Final = ("level", "stack", "resource", "edit", "value", "id")
_SAFE_TEXT: Final = re.compile(r"(?:[\w ,;:'()%-]|\.(?= |$))*", re.ASCII)
_BACKTICKS: Final = re.compile("`+")


def render(scans: Sequence[ScanReport]) -> bytes:
    """Render a table of findings, most severe first, followed by suppressed ones, gaps and warnings."""
    pairs = [(scan, entry) for scan in scans for entry in _list_entries(scan)]
    pairs.sort(key=lambda pair: pair[1].level.rank)
    rows = [row for pair in pairs for row in _build_rows(*pair)]
    notes = [note for scan in scans for note in _format_notes(scan)]
    suppressed = [
        f"- {_format_stack(scan)}: {format_code_span(shorten(text, 2 * _MAX_TEXT_LENGTH))}"
        for scan in scans
        for text in map(format_suppressed, sort_suppressed(scan.findings))
    ]
    summary = _format_summary(scans, len(rows))
    if suppressed:
        summary += f", {len(suppressed):,} suppressed"
    lines = [
        f"### Driftwarden: {summary}",
        *format_table(_COLUMNS, rows),
        *format_list("Suppressed findings:", suppressed),
        *format_list("Warnings and resources that were not fully compared:", notes, _MAX_NOTES_LENGTH),
    ]
    return "\n".join((*lines, "")).encode()


def _format_summary(scans: Sequence[ScanReport], finding_count: int) -> str:
    if finding_count:
        return f"{format_count(finding_count, 'finding')} in {format_count(len(scans), 'stack')}"
    compared = [scan for scan in scans if scan.findings or is_anything_compared(scan.resources)]
    if not compared:
        return f"nothing was compared in {format_count(len(scans), 'stack')}"
    summary = _describe_no_drift(compared)
    if others := len(scans) - len(compared):
        summary += f", but nothing was compared in {format_count(others, 'other stack')}"
    return summary


def _describe_no_drift(scans: Sequence[ScanReport]) -> str:
    stacks = format_count(len(scans), "stack")
    resources = (resource for scan in scans for resource in scan.resources)
    if any(item.cause or item.gaps or item.outcome is Outcome.NOT_SUPPORTED for item in resources):
        return f"no drift in the compared resources of {stacks}"
    return f"no drift in {stacks}"


def _list_entries(scan: ScanReport) -> list[Entry]:
    resources = {resource.logical_id: resource for resource in scan.resources}
    findings = sort_findings(scan.findings)
    return describe_edits(FindingView.from_finding(item, resources.get(item.logical_id)) for item in findings)


def _build_rows(scan: ScanReport, entry: Entry) -> Iterator[Sequence[str]]:
    """Yield a row for each finding. Only the first has what the findings share."""
    edit = " ".join(map(escape_markup, (f"{entry.title}.", *entry.sentences)))
    resource = format_code_span(str(entry.resource))
    if path := entry.resource.construct_path:  # The reviewer of a pull request looks for it in the app.
        resource += f" {format_code_span(shorten(path, _MAX_TEXT_LENGTH))}"
    shared = [entry.level.value, _format_stack(scan), resource, edit]
    for finding in entry.findings:
        yield [*shared, ", ".join(map(format_code_span, list_changes(finding))), finding.id]
        shared = [""] * len(shared)


def format_table(columns: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """Return a blank line and a table with the first rows that fit, or nothing without rows."""
    header = map(_format_table_row, (columns, ["---"] * len(columns)))
    body = _truncate_lines(list(map(_format_table_row, rows)), _MAX_TABLE_LENGTH)
    if not rows:
        return []
    return ["", *header, *body]


def format_list(heading: str, items: Sequence[str], max_length: int = _MAX_NOTES_LENGTH // 2) -> list[str]:
    """Return a blank line, a heading and the first items that fit, or nothing without items."""
    if not items:
        return []
    return ["", heading, "", *_truncate_lines(items, max_length)]


def _format_table_row(cells: Sequence[str]) -> str:
    """Join cells that are already escaped. Even in a code span, a bare pipe would end the cell."""
    inside = " | ".join(cell.replace("|", r"\|") for cell in cells)
    return f"| {inside} |"


def _format_notes(scan: ScanReport) -> Iterator[str]:
    stack = _format_stack(scan)
    if summary := summarize_gaps(scan.resources):
        yield f"- {stack}: {format_code_span(shorten(summary, _MAX_TEXT_LENGTH))}"
    for entry in scan.uncompared:
        yield (
            f"- {stack}: {format_code_span(entry.logical_id)} "
            f"({format_code_span(entry.resource_type)}), {entry.cause}"
        )
    yield from (
        f"- {stack}: {escape_markup(shorten(text, _MAX_TEXT_LENGTH))}"
        for text in list_warnings(scan.warnings, scan.resources) + list_unsupported(scan.resources)
    )


def _format_stack(scan: ScanReport) -> str:
    return f"{format_code_span(scan.stack)} ({escape_markup(scan.region)}, {scan.source})"


def _truncate_lines(lines: Sequence[str], max_length: int) -> list[str]:
    """Return the first lines that fit in `max_length` characters, and a note that counts the rest."""
    fit = sum(size <= max_length for size in accumulate(len(line) + 1 for line in lines))
    kept = list(lines[:fit])
    if fit < len(lines):
        kept.append(f"\n{len(lines) - fit:,} more are omitted.")
    return kept


def escape_markup(text: str) -> str:
    """Wrap text in a code span if it could be interpreted as markup, a link or a mention."""
    if _SAFE_TEXT.fullmatch(text):
        return text
    return format_code_span(text)


def format_code_span(text: str) -> str:
    """Return untrusted text as inline code that it cannot break out of."""
    if not text:
        return ""
    escaped = escape_controls(text)
    fence = "`" * (1 + max(map(len, _BACKTICKS.findall(escaped)), default=0))
    if escaped.startswith("`") or escaped.endswith("`"):
        escaped = f" {escaped} "
    return f"{fence}{escaped}{fence}"
