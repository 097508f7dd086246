"""The fleet report as a self-contained HTML page, with identical findings grouped."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from functools import partial
from typing import Final, NamedTuple

from driftwarden.core.advice import format_cli_command
from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import format_age
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.model import SeverityLevel
from driftwarden.fleet.report.document import GOOD, LEVELS, FindingRow, FleetReport, StackRow
from driftwarden.reports.sentence import find_further_reason, remove_details

MAX_ROWS: Final = 1_000
"""Groups per severity, and entries per other list. It keeps the page responsive in a browser."""
_MAX_FINDINGS: Final = 10_000
_MAX_EXAMPLES: Final = 10
"""If a page has more than `_MAX_FINDINGS`, each group lists only this many."""


class _Group(NamedTuple):
    """Findings with the same severity, sentence and live value, oldest first."""

    finding: FindingRow
    members: list[tuple[StackRow, FindingRow]]
    stacks: int
    accounts: list[str]


def render_fleet_page(report: FleetReport, get_url: Callable[[str], str]) -> bytes:
    """Render a fleet report as UTF-8 HTML.

    Args:
        report: The report. The page counts the entries that it has no room for.
        get_url: Converts a `report_key` to a link, or to "" if there is none.
    """
    # Imported lazily: only HTML output needs the template engine.
    from driftwarden.reports.html_page import render_page

    findings = report.list_findings()
    suppressed = report.list_suppressed()
    max_members = _MAX_FINDINGS
    if len(findings) + len(suppressed) > _MAX_FINDINGS:
        max_members = _MAX_EXAMPLES
    return render_page(
        "fleet.html.j2",
        report=report,
        findings=findings,
        counts=Counter(finding.severity for _, finding in findings),
        groups=_group_findings(findings),
        suppressed_count=len(suppressed),
        suppressed=_group_findings(suppressed),
        max_rows=MAX_ROWS,
        max_members=max_members,
        remove_details=remove_details,
        find_further_reason=find_further_reason,
        severities=list(SeverityLevel),
        levels=LEVELS,
        good=GOOD,
        get_url=get_url,
        compute_key=compute_finding_key,
        find_tool=find_managing_tool,
        format_age=partial(format_age, now=report.generated_at),
        format_command=format_cli_command,
        format_count=format_count,
        format_coverage=_format_coverage,
    )


def _group_findings(pairs: Sequence[tuple[StackRow, FindingRow]]) -> list[_Group]:
    """Return the groups by severity, and then the largest first."""
    identical = defaultdict(list)
    for stack, finding in pairs:
        identical[finding.severity, finding.summary, finding.variant].append((stack, finding))

    groups = []
    for members in identical.values():
        _, oldest = members[0]
        stacks = {stack.stack_id for stack, _ in members}
        accounts = sorted({stack.account for stack, _ in members})
        groups.append(_Group(finding=oldest, members=members, stacks=len(stacks), accounts=accounts))
    return sorted(groups, key=lambda group: (group.finding.severity.rank, -len(group.members)))


def _format_coverage(checked: int | None, resources: int | None) -> str:
    """Format as `48 of 50`. A rounded percentage would show 999 of 1,000 as complete."""
    if checked is None or resources is None:
        return ""
    return f"{checked:,} of {resources:,}"
