"""Converts the status to table rows: dictionaries by column name."""

from collections.abc import Iterator
from typing import Final

from driftwarden.core.formatting.timestamps import format_age
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.status.document import FindingRow, FleetReport, StackRow, UnwatchedItem
from driftwarden.wording.description import PARTLY_UNDONE

CSV_COLUMNS: Final = (
    "severity",
    "id",
    "age",
    "status",
    "account",
    "region",
    "stack",
    "finding",
    "author",
    "detail",
    "source",
    "owner",
    "logicalId",
    "type",
    "rule",
    "firstSeen",
    "scannedAt",
    "summary",
    "reason",
    "expected",
    "live",
    "physicalId",
)


def iter_rows(report: FleetReport, *, suppressed: bool, verbose: bool) -> Iterator[dict[str, str]]:
    """Yield a table row per finding, then one for each stack, source or value whose drift is unknown."""
    findings = list(report.list_findings())
    if suppressed:
        findings += report.list_suppressed()
    for stack, finding in findings:
        yield _build_finding_row(stack, finding, report.generated_at)
    for stack in report.stacks:
        yield from _iter_problem_rows(stack)
    yield from iter_unknown_rows(report, verbose=verbose)


def iter_unknown_rows(report: FleetReport, *, verbose: bool) -> Iterator[dict[str, str]]:
    """Yield the rows that are about neither a finding nor a problem. The CSV and the text both use them."""
    if verbose:
        for stack in report.stacks:
            yield from _iter_coverage_rows(stack)
        for stack in report.destroyed:
            yield _build_stack_cells(stack) | {"status": "destroyed", "detail": stack.destroyed_at}
    for unreadable in report.unreadable:
        yield {"status": "not readable", "detail": f"{unreadable.location}: {unreadable.reason}"}
    if verbose:
        for item in report.unwatched:
            yield _build_unwatched_row(item)


def _build_finding_row(stack: StackRow, finding: FindingRow, now: str) -> dict[str, str]:
    return _build_stack_cells(stack) | {
        "severity": finding.severity,
        "id": finding.id,
        "age": format_age(finding.first_seen, now),
        "status": finding.status,
        "finding": finding.location,
        "summary": finding.summary,
        "reason": finding.reason,
        **finding.excerpts,
        "author": finding.author,
        "detail": _get_detail(stack, finding),
        "logicalId": finding.logical_id,
        "physicalId": finding.physical_id,
        "type": finding.type,
        "rule": finding.rule,
        "firstSeen": finding.first_seen,
    }


def _get_detail(stack: StackRow, finding: FindingRow) -> str:
    """Return the most important note about a finding, if there is one."""
    if stack.is_excluded:
        return f"excluded, not checked since {stack.updated_at}"
    if finding.request:
        return finding.request
    if finding.suppression:
        return finding.suppression
    if finding.is_partly_undone:
        return f"{PARTLY_UNDONE} by whoever made the edit"
    if tool := find_managing_tool(stack.stack_id.ref):
        return f"managed by {tool.name}"
    return ""


def _iter_problem_rows(stack: StackRow) -> Iterator[dict[str, str]]:
    """The rows have a severity, so that a spreadsheet's filter does not make the stack look clean."""
    cells = _build_stack_cells(stack) | {"severity": "high"}
    if stack.problem:
        yield cells | {"status": "not scanned", "reason": stack.fault, "detail": stack.problem}
    for cause in stack.incomplete:
        yield cells | {"status": "not fully compared", "reason": cause.fault, "detail": cause.example}


def _iter_coverage_rows(stack: StackRow) -> Iterator[dict[str, str]]:
    cells = _build_stack_cells(stack)
    for gap in stack.list_gaps():
        yield cells | {"status": "not compared", "detail": gap}
    for text in stack.passed_over:
        yield cells | {"status": "not compared", "detail": f"{text} (normal operation)"}
    if not (stack.level or stack.suppressed or stack.gaps):
        yield cells | {"status": "clean"}


def _build_unwatched_row(item: UnwatchedItem) -> dict[str, str]:
    cells = {"status": "not watched", "account": item.account, "region": item.region}
    if item.source:
        return cells | {"stack": item.name, "source": item.source}
    return cells | {"detail": f"{item.kind} {item.name}"}


def _build_stack_cells(row: StackRow) -> dict[str, str]:
    location = {"account": row.account, "region": row.region, "stack": row.stack, "source": row.source}
    return location | {"owner": row.owner, "scannedAt": row.scanned_at}
