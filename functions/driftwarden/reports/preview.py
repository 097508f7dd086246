"""Formats what can be shown of a stack while other stacks are still being read.

A tag in the first stack can hold a password that only the last stack identifies as a secret. A preview
therefore has no string value, map key, physical id or error message. It shows counts, logical ids,
top-level property names, booleans, and numbers that are too short to be masked.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from driftwarden.core.exit_codes import is_incomplete
from driftwarden.core.findings import Finding, StackReport
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.formatting.names import format_count, join_names
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import Outcome, PropertyPath
from driftwarden.reports.summary_line import format_coverage, format_stack, format_summary
from driftwarden.reports.text import SEVERITY_STYLES
from driftwarden.secrets.text.entropy import MIN_SECRET_LENGTH
from driftwarden.wording.display import format_difference, sort_findings, sort_gaps

_MAX_FINDINGS: Final = 5
_MAX_GAPS: Final = 3


def has_details(report: StackReport, *, verbose: bool) -> bool:
    """Return whether a stack needs a full report after its preview. `verbose` adds the reasons of gaps."""
    if report.findings or report.warnings:
        return True
    if verbose and sort_gaps(report.resources):
        return True
    return any(is_incomplete(item) or item.outcome is Outcome.NOT_SUPPORTED for item in report.resources)


def format_preview(report: StackReport, *, verbose: bool) -> Iterator[StyledLine]:
    """Yield one line for a clean stack. For any other, yield a heading and its most severe findings."""
    if not has_details(report, verbose=verbose):
        yield _format_clean_stack(report)
        return
    findings = sort_findings(report.findings)
    # This is no verdict yet: a deploy during the scan can still explain the differences.
    result = format_coverage(report)
    if findings:
        result = format_count(len(findings), "difference")
    yield StyledLine(f"… {format_stack(report)}: {result}; report follows", "warn")
    for finding in findings[:_MAX_FINDINGS]:
        level = finding.severity.level
        yield StyledLine(f"    {level:<8}  {_describe_finding(finding)}", SEVERITY_STYLES[level])
    if len(findings) > _MAX_FINDINGS:
        yield StyledLine(f"    and {len(findings) - _MAX_FINDINGS:,} more", "dim")


def _format_clean_stack(report: StackReport) -> StyledLine:
    summary = format_summary(report)
    gaps = [_format_property(resource.logical_id, gap.path) for resource, gap in sort_gaps(report.resources)]
    if not gaps:
        return summary
    names = join_names(list(dict.fromkeys(gaps)), _MAX_GAPS)
    return replace(summary, text=f"{summary.text}; not compared: {names}")


def _describe_finding(finding: Finding) -> str:
    name = _format_property(finding.logical_id, finding.path)
    if _is_plain_value(finding.expected) and _is_plain_value(finding.live):
        return f"{name} {format_difference(finding)}"
    return f"{name} ({finding.kind})"


def _is_plain_value(value: object) -> bool:
    return isinstance(value, bool | int | float) and len(str(value)) < MIN_SECRET_LENGTH


def _format_property(logical_id: str, path: PropertyPath) -> str:
    """Format `Orders:DelaySeconds`, or `Orders:Tags.…` for a path below a property."""
    text = logical_id
    if path:
        text += f":{path[0]}"
    if len(path) > 1:
        text += ".…"
    return escape_controls(text)
