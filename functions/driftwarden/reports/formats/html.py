"""A self-contained, keyboard-accessible HTML report that works offline and without JavaScript."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from driftwarden.aws.console import is_console_url
from driftwarden.core.exit_codes import is_checked
from driftwarden.core.fallback import fall_back_to
from driftwarden.core.finding_status import FindingStatus
from driftwarden.core.findings import Finding, GapCause, Kind, ResourceResult, Source
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, Outcome, SeverityLevel
from driftwarden.reports.display import (
    describe_missing_values,
    format_actor,
    format_difference,
    format_location,
    format_resource,
    format_rule_ids,
    format_suppressed,
    list_warnings,
    sort_findings,
    sort_gaps,
    sort_suppressed,
    summarize_children,
)
from driftwarden.reports.document import ScanReport
from driftwarden.reports.formats.value_diff import DiffLine, format_diff_side
from driftwarden.reports.sentence import find_further_reason, remove_details, summarize_finding
from driftwarden.reports.stack_commands import StackCommands

_EXPECTED_LABELS: Final = {
    Source.TEMPLATE: "Template",
    Source.SNAPSHOT: "Snapshot",
}


class _Group(NamedTuple):
    """A list that the reader can fold, and whether it is open at first."""

    title: str
    entries: list[str]
    open: bool = False


class FindingUpdates(NamedTuple):
    """What a stack's history adds to its report.

    Attributes:
        others: The open and suppressed findings whose values the report lacks, each with its sentence.
        ended: A line for each of the scan's findings that has ended since.
    """

    others: Sequence[tuple[Finding, str]] = ()
    ended: Sequence[str] = ()


_NO_UPDATES: Final = FindingUpdates()


def render(
    scans: Sequence[ScanReport], *, index_url: str = "", updates: FindingUpdates = _NO_UPDATES
) -> bytes:
    """Render all stacks as one HTML page.

    Args:
        scans: The redacted results.
        index_url: Target of the link back to the index page, if there is one.
        updates: For a page of one stack, what has changed since its scan.
    """
    from driftwarden.reports.html_page import render_page

    findings = [finding for scan in scans for finding in sort_findings(scan.findings)]
    others = sort_findings(finding for finding, _ in updates.others)
    counts = Counter(finding.severity.level for finding in (*findings, *others))
    account = ""
    finished = ""
    if scans:
        account = scans[0].account
        finished = scans[0].finished_at
    return render_page(
        "report.html.j2",
        index_url=index_url,
        names=_format_title(scans),
        account=account,
        finished=finished,
        counts=[(level.value, counts[level]) for level in SeverityLevel],
        uncompared=sum(len(scan.uncompared) for scan in scans),
        total=len(findings),
        types=sorted({finding.resource_type for finding in findings}),
        stacks=[_build_stack_context(scan, updates) for scan in scans],
    )


def _format_title(scans: Sequence[ScanReport]) -> str:
    if len(scans) == 1:
        return f"{scans[0].stack} ({scans[0].region})"
    return f"{len(scans)} stacks"


def _build_stack_context(scan: ScanReport, updates: FindingUpdates) -> dict[str, Any]:
    shown, summaries = summarize_children(sort_findings(scan.findings))
    findings = [*scan.findings, *(finding for finding, _ in updates.others)]
    differing = {finding.logical_id for finding in findings}
    in_sync = [item for item in scan.resources if is_checked(item) and item.logical_id not in differing]
    summary, css_class = _summarize(scan, findings, len(in_sync))
    return {
        "scan": scan,
        "summary": summary,
        "css_class": css_class,
        "rows": [_build_row_context(scan, finding) for finding in shown],
        "others": [
            (finding, format_location(finding), text)
            for finding, text in updates.others
            if not finding.suppression
        ],
        "groups": _build_groups(scan, summaries, updates, in_sync),
    }


def _summarize(scan: ScanReport, findings: Sequence[Finding], checked: int) -> tuple[str, str]:
    """Return the summary and its CSS class, which is `good` only for a complete, clean scan."""
    suppressed = sum(bool(finding.suppression) for finding in findings)
    if findings:
        text = f"Findings: {len(findings) - suppressed:,}."
        if suppressed:
            text += f" Hidden: {suppressed:,}."
        return f"{text} Resources in sync: {checked:,}.", ""
    if scan.summary.checked + scan.summary.skipped < scan.summary.resources:
        return f"No drift was found, but not everything was compared ({checked:,} were).", "medium"
    if not checked:
        return "Nothing was compared.", "medium"
    return f"All {checked:,} resources are in sync.", "good"


def _build_row_context(scan: ScanReport, finding: Finding) -> dict[str, Any]:
    identifiers = defaultdict(str, scan.get_identifiers(finding))
    steps = list(StackCommands.from_scan_report(scan).iter_remediation_steps([finding]))
    shown = 0
    for step in steps:  # The page folds the steps after the first command.
        shown += 1
        if step.command:
            break

    console_url = identifiers["consoleUrl"]
    if not is_console_url(console_url):
        console_url = ""
    sentence = remove_details(summarize_finding(finding))
    return {
        "finding": finding,
        "summary": sentence,
        "reason": find_further_reason(sentence, finding.severity.rule, finding.severity.reason),
        "key": scan.get_key(finding),
        "age": _format_age(finding.status),
        "actor": format_actor(finding),
        "physical_id": identifiers["physicalId"],
        "construct_path": identifiers["constructPath"],
        "console_url": console_url,
        "next_steps": steps[:shown],
        "other_steps": steps[shown:],
        "path": format_path(finding.path),
        "rule_ids": format_rule_ids(finding),
        "sides": _build_diff(finding),
    }


def _build_missing_diff(finding: Finding) -> list[dict[str, Any]]:
    lines = [DiffLine(describe_missing_values(finding))]
    return [{"name": "Values", "marker": "", "css_class": "", "lines": lines}]


@fall_back_to(_build_missing_diff)
def _build_diff(finding: Finding) -> list[dict[str, Any]]:
    """Return the expected side, except for an addition, and the live side. A deletion has neither."""
    if finding.kind is Kind.DELETED:
        return []
    sides = []
    if finding.expected is not ABSENT:
        label = _EXPECTED_LABELS.get(finding.source, "Expected")
        lines = format_diff_side(finding.expected, finding.live)
        sides.append({"name": label, "marker": "-", "css_class": "expected", "lines": lines})
    lines = format_diff_side(finding.live, finding.expected)
    sides.append({"name": "Live", "marker": "+", "css_class": "live", "lines": lines})
    return sides


def _format_age(status: FindingStatus | None) -> str:
    if status is None:
        return ""
    if status.state == "new":
        return status.state
    text = f"first seen {status.first_seen}"
    if status.since != status.first_seen or status.state != "persisting":
        text = f"{status.state} since {status.since}, {text}"
    if status.count > 1:
        text += f", seen {status.count:,} times"
    return text


def _build_groups(
    scan: ScanReport, summaries: list[str], updates: FindingUpdates, in_sync: Sequence[ResourceResult]
) -> list[_Group]:
    def list_resources(outcome: Outcome) -> list[str]:
        return [format_resource(resource) for resource in scan.resources if resource.outcome is outcome]

    def list_gaps(cause: GapCause) -> list[str]:
        return [
            f"{format_resource(resource)} {format_path(gap.path)}: {gap.reason}".removesuffix(": ")
            for resource, gap in sort_gaps(scan.resources, lambda item: item.list_gaps(cause))
        ]

    uncompared = []
    for resource in scan.uncompared:
        text = f"{format_resource(resource)}: {resource.cause}"
        if resource.potential_severity:
            text += f"; potential severity: {resource.potential_severity}"
        uncompared.append(text)

    suppressed = [(finding, format_difference(finding)) for finding in sort_suppressed(scan.findings)]
    suppressed += [(finding, text) for finding, text in updates.others if finding.suppression]
    is_severe = any(finding.severity.level.is_at_least(SeverityLevel.HIGH) for finding, _ in suppressed)
    suppressed_lines = [f"{format_suppressed(finding)} {text}" for finding, text in suppressed]
    groups = [
        _Group("Ended after this scan", list(updates.ended), open=True),
        _Group("Listed only in the JSON report", summaries, open=True),
        _Group("Not fully compared", uncompared, open=True),
        _Group("Declared values that were not compared", list_gaps(GapCause.UNRETURNED)),
        _Group("Warnings", list_warnings(scan.warnings, scan.resources), open=True),
        _Group("Hidden findings", suppressed_lines, open=is_severe),
        _Group("NoEcho values, which cannot be compared", list_gaps(GapCause.MASKED)),
        _Group("Drift unknown: unsupported resource type", list_resources(Outcome.NOT_SUPPORTED)),
        _Group("Skipped: custom resources and nested stacks", list_resources(Outcome.SKIPPED)),
        _Group("In sync", list(map(format_resource, in_sync))),
    ]
    return [group for group in groups if group.entries]
