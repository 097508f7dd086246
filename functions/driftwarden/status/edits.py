"""Prepares a fleet report for people. The status page and the `status` command lay out the results."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import format_time
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.core.summary import Summary
from driftwarden.status.document import FindingRow, FleetReport, StackRow
from driftwarden.wording.description import Entry, FindingView, ResourceName, describe_edits, to_sentence


class StackEdit(NamedTuple):
    """The findings of one entry. A large fleet has no memory for all entries, so each is built on demand."""

    stack: StackRow
    findings: Sequence[FindingRow]

    @property
    def id(self) -> str:
        """The id of its worst finding."""
        return self.findings[0].id

    @property
    def level(self) -> SeverityLevel:
        return self.findings[0].severity

    @property
    def found_at(self) -> str:
        """When a scan found its newest value."""
        return max(row.changed_at or row.first_seen for row in self.findings)

    def describe(self) -> Entry:
        """Return the entry, with the notes about its stack and its revert requests."""
        return Entry([replace(convert_row(row), notes=list(self._iter_notes(row))) for row in self.findings])

    def _iter_notes(self, finding: FindingRow) -> Iterator[str]:
        if self.stack.is_excluded:
            yield f"Its stack is excluded, and was last scanned {format_time(self.stack.updated_at)}."
        if finding.request and all(other.request == finding.request for other in self.findings):
            yield to_sentence(finding.request)
        elif finding.request:
            yield to_sentence(f"for {finding.path}: {finding.request}")
        if tool := find_managing_tool(self.stack.ref):
            yield to_sentence(tool.note)


def sort_edits(edits: Iterable[StackEdit]) -> list[StackEdit]:
    """Sort by severity and then newest first, so that the edit which has just alerted is not folded away."""
    newest = sorted(edits, key=lambda edit: edit.found_at, reverse=True)
    return sorted(newest, key=lambda edit: edit.level.rank)


def list_stack_edits(stack: StackRow, *, suppressed: bool = False) -> list[StackEdit]:
    """Return the open edits of one stack, or else the suppressed ones."""
    rows = stack.suppressed if suppressed else stack.findings
    by_id = {row.id: row for row in rows}
    entries = describe_edits(map(convert_row, rows))
    return [StackEdit(stack, [by_id[finding.id] for finding in entry.findings]) for entry in entries]


def convert_row(row: FindingRow) -> FindingView:
    """Return what a row knows about its finding."""
    return FindingView(
        id=row.id,
        resource=ResourceName(row.logical_id, row.type, row.physical_id, row.construct_path),
        path=row.path,
        severity=Severity(level=row.severity, reason=row.reason, rule=row.rule, wording=row.wording),
        summary=Summary(row.summary, row.summary_lead),
        fields=row.fields,
        more_fields=row.more_fields,
        policy_diff=row.policy_diff,
        other_accounts=row.other_accounts,
        who=row.who,
        earlier_writers=row.earlier_writers,
        seen_at=row.changed_at or row.first_seen,
        missing_author=row.missing_author,
        is_partly_undone=row.is_partly_undone,
        is_unchecked=row.status == "unchecked",
        suppression=row.suppressed_by,
    )


def describe_total(report: FleetReport) -> str:
    """Return a sentence such as `4 open findings in 3 of 5 stacks (including 1 nested stack).`."""
    counts = [len(row.severities) for row in report.stacks if row.severities and not row.ref.is_placeholder]
    unmanaged = sum(len(row.severities) for row in report.stacks if row.ref.is_placeholder)
    stacks = format_count(report.totals.stacks, "stack")
    if nested := sum(row.ref != row.ref.root for row in report.stacks):
        stacks += f" (including {format_count(nested, 'nested stack')})"

    total = format_count(sum(counts) + unmanaged, "open finding")
    if counts and len(counts) < report.totals.stacks:
        stacks = f"{len(counts):,} of {stacks}"
    if counts and unmanaged:
        return f"{total}: {sum(counts):,} in {stacks}, and {unmanaged:,} in unmanaged resources."
    if counts:
        return f"{total} in {stacks}."
    if unmanaged:
        return f"{total} in unmanaged resources, which no stack declares."
    if any(row.filtered_count for row in report.stacks):
        return "No finding matches the filters."
    if report.unreadable or any(row.has_scan_problem for row in report.stacks):
        return "No open findings, but not everything could be checked."
    return f"No open findings in {stacks}."
