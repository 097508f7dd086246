"""Formats a stack's results as styled terminal lines, with control characters escaped."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from driftwarden.core.formatting.lines import Style, StyledLine, format_change_lines
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import (
    Change,
    Finding,
    NotComparedCause,
    Outcome,
    Severity,
    SeverityLevel,
    StackReport,
)

SEVERITY_STYLES: Final[Mapping[SeverityLevel, Style]] = {
    SeverityLevel.CRITICAL: "critical",
    SeverityLevel.HIGH: "bad",
    SeverityLevel.MEDIUM: "warn",
    SeverityLevel.LOW: "dim",
}


def format_report(report: StackReport, width: int = 0) -> Iterator[StyledLine]:
    """Yield the findings by severity, then the coverage gaps, then a summary line.

    A stack with nothing to report produces only the summary line.

    Args:
        report: The redacted results.
        width: Terminal width in characters; 0 disables wrapping.
    """
    lines = [
        *_format_sections(report, width),
        *(StyledLine(f"  ! {_escape(warning)}", "warn") for warning in report.warnings),
    ]
    if lines:
        yield StyledLine(_format_stack(report), "title")
        yield from lines
    yield _format_summary(report)


def _format_sections(report: StackReport, width: int) -> Iterator[StyledLine]:
    yield from _format_drift(report, width)
    yield from format_mismatches(report, width)
    yield from _format_ignored(report)
    yield from format_masked(report)
    yield from _format_unreturned(report)
    yield from _format_incomplete(report)
    yield from _format_unsupported(report)


def _filter_by_outcome(report: StackReport, outcome: Outcome) -> list[Finding]:
    return [f for f in report.findings if f.outcome is outcome]


def _format_resource(finding: Finding) -> str:
    kind = f" ({_escape(finding.resource_type)})" if finding.resource_type else ""
    return _escape(finding.logical_id) + kind


def _format_drift(report: StackReport, width: int) -> Iterator[StyledLine]:
    findings = [f for f in report.findings if f.changes or f.appeared or f.outcome is Outcome.DELETED]
    level = None
    for finding in sorted(findings, key=lambda f: f.level.rank if f.level else len(SeverityLevel)):
        if finding.level is not None and finding.level is not level:
            level = finding.level
            yield StyledLine(f"  {level.value.upper()}", SEVERITY_STYLES[level])
        yield from _format_finding(finding, width)


def _format_finding(finding: Finding, width: int) -> Iterator[StyledLine]:
    if finding.outcome is Outcome.DELETED:
        yield StyledLine(f"  - {_format_resource(finding)}: deleted in AWS, still recorded in state", "bad")
        yield from _format_severity(finding.deletion)
    elif finding.changes:
        yield StyledLine(f"  ~ {_format_resource(finding)}", "bad")
    else:
        yield StyledLine(f"  + {_format_resource(finding)}: values that the template never declared", "warn")
    if finding.physical_id:
        yield StyledLine(f"      physical id: {_escape(finding.physical_id)}", "dim")
    undeclared = set(map(id, finding.appeared)) if finding.changes else set()
    snapshot_times = {
        snapshot_change.path: snapshot_change.since for snapshot_change in finding.snapshot_changes
    }
    for change in sorted((*finding.changes, *finding.appeared), key=_get_rank):
        yield from format_change_lines(format_path(change.path), change.state, change.aws, width)
        note = "not declared by the template" if id(change) in undeclared else ""
        if since := snapshot_times.get(change.path):
            note = f"changed since the snapshot of {since}"
        yield from _format_severity(change.severity, note)


def format_mismatches(report: StackReport, width: int = 0) -> Iterator[StyledLine]:
    """List the template mismatches that do not count as drift.

    Args:
        report: The redacted results.
        width: Terminal width in characters; 0 disables wrapping.
    """
    findings = [f for f in report.findings if f.mismatches]
    if findings:
        yield StyledLine("  Template mismatches (use --strict to fail on them or revert them):", "warn")
    for finding in findings:
        yield StyledLine(f"  ~ {_format_resource(finding)}", "warn")
        for change in sorted(finding.mismatches, key=_get_rank):
            yield from format_change_lines(format_path(change.path), change.state, change.aws, width)
            yield from _format_severity(change.severity)


def _format_severity(severity: Severity | None, note: str = "") -> Iterator[StyledLine]:
    if severity is not None:
        rule_ids = ", ".join((severity.rule, *severity.controls))
        note = f"; {note}" if note else ""
        text = f"        {severity.level.value}: {_escape(severity.reason)}{note} [{rule_ids}]"
        yield StyledLine(text, SEVERITY_STYLES[severity.level])
    elif note:
        yield StyledLine(f"        {note}", "warn")


def _get_rank(change: Change) -> int:
    return change.severity.level.rank if change.severity else len(SeverityLevel)


def _format_ignored(report: StackReport) -> Iterator[StyledLine]:
    for finding in report.findings:
        for ignored in finding.ignored:
            path = _escape(format_path(ignored.change.path))
            yield StyledLine(
                f"  . {_format_resource(finding)} {path}: ignored ({_escape(ignored.reason)})", "dim"
            )


def format_masked(report: StackReport) -> Iterator[StyledLine]:
    """List the paths that NoEcho parameters fill."""
    findings = [f for f in report.findings if f.masked]
    if findings:
        yield StyledLine(
            f"  {_format_count(findings, 'resource')} with NoEcho values, which cannot be compared:", "dim"
        )
    for finding in findings:
        paths = ", ".join(_escape(format_path(p)) for p in finding.masked)
        yield StyledLine(f"    {_format_resource(finding)}: {paths}", "dim")


def _format_unreturned(report: StackReport) -> Iterator[StyledLine]:
    findings = [f for f in report.findings if f.unreturned]
    if findings:
        heading = f"  {_format_count(findings, 'resource')} with values that cannot be compared:"
        yield StyledLine(heading, "warn")
    for finding in findings:
        for unreturned in finding.unreturned:
            yield StyledLine(
                f"    ! {_format_resource(finding)} {_escape(format_path(unreturned.path))}: "
                f"{_escape(unreturned.reason)}",
                "warn",
            )


def _format_incomplete(report: StackReport) -> Iterator[StyledLine]:
    findings = [f for f in report.findings if f.cause is not None]
    if not findings:
        return
    failed = [f for f in findings if _is_uncompared(f)]
    if failed:
        heading = (
            f"  {_format_count(findings, 'resource')} NOT fully compared — {len(failed)} not compared AT ALL "
            "(the read or comparison failed, or there was nothing to compare with):"
        )
    else:
        heading = f"  {_format_count(findings, 'resource')} only PARTIALLY compared:"
    yield StyledLine(heading, "warn")
    for finding in findings:
        cause = finding.cause.value if finding.cause else ""
        reason = f": {_escape(finding.reason)}" if finding.reason else ""
        yield StyledLine(f"    ! {_format_resource(finding)} [{cause}]{reason}", "warn")
        if finding.potential_severity is not None:
            yield StyledLine(
                f"        potential severity of undetected drift: {finding.potential_severity.value}", "dim"
            )


def _format_unsupported(report: StackReport) -> Iterator[StyledLine]:
    findings = _filter_by_outcome(report, Outcome.NOT_SUPPORTED)
    if findings:
        yield StyledLine(
            f"  {_format_count(findings, 'resource')} with drift unknown (unsupported resource type):", "dim"
        )
    for finding in findings:
        yield StyledLine(f"    ? {_format_resource(finding)}", "dim")


def _is_uncompared(finding: Finding) -> bool:
    return finding.cause not in {None, NotComparedCause.REFUSED, NotComparedCause.UNRESOLVED_TOKEN}


def _is_partly_compared(finding: Finding) -> bool:
    return bool(finding.unreturned or finding.masked or (finding.cause and not _is_uncompared(finding)))


def _format_summary(report: StackReport) -> StyledLine:
    """Format the summary line, with a check mark only for a complete, clean scan."""
    drifted, deleted = (
        _filter_by_outcome(report, Outcome.DRIFTED),
        _filter_by_outcome(report, Outcome.DELETED),
    )
    coverage = _format_coverage(report)
    if drifted or deleted:
        parts = [_format_count(drifted, "resource") + " drifted"] if drifted else []
        parts += [f"{len(deleted)} deleted"] if deleted else []
        return StyledLine(f"✗ {_format_stack(report)}: {', '.join(parts)} — {coverage}", "bad")
    if differing := [f for f in report.findings if f.differences]:
        count = _format_count(differing, "resource")
        return StyledLine(
            f"⚠ {_format_stack(report)}: {count} with findings that --strict counts as drift — {coverage}",
            "warn",
        )
    ignored = [item for finding in report.findings for item in finding.ignored]
    verdict = (
        f"no drift apart from {_format_count(ignored, 'ignored change')}" if ignored else "no drift detected"
    )
    if any(f.outcome is Outcome.CLEAN or _is_partly_compared(f) for f in report.findings):
        complete = not any(
            _is_partly_compared(f) or f.cause or f.outcome is Outcome.NOT_SUPPORTED for f in report.findings
        )
        glyph, style = ("✓", "good") if complete else ("⚠", "warn")
        return StyledLine(f"{glyph} {_format_stack(report)}: {verdict} — {coverage}", style)  # type: ignore[arg-type]
    return StyledLine(
        f"⚠ {_format_stack(report)}: no drift detected, but NOTHING was compared — {coverage}", "warn"
    )


def _format_stack(report: StackReport) -> str:
    region = _escape(report.ref.region) or "region unknown"
    return f"{_escape(report.ref.name)} ({region}{f', account {report.account}' if report.account else ''})"


def _format_coverage(report: StackReport) -> str:
    """Format `5 resources checked` or `1 of 3 resources fully checked (2 only partially compared)`."""
    partly = [f for f in report.findings if f.cause is not None or _is_partly_compared(f)]
    unsupported, skipped = (
        _filter_by_outcome(report, Outcome.NOT_SUPPORTED),
        _filter_by_outcome(report, Outcome.SKIPPED),
    )
    attempted = len(report.findings) - len(unsupported) - len(skipped)
    fully_checked = attempted - len(partly)
    if partly:
        failed = sum(map(_is_uncompared, partly))
        kinds = [f"{len(partly) - failed} only partially compared"] if len(partly) > failed else []
        kinds += [f"{failed} not compared at all"] if failed else []
        text = (
            f"{fully_checked} of {attempted} resource{_get_plural_suffix(attempted)} fully checked "
            f"({', '.join(kinds)})"
        )
    elif attempted:
        text = f"{attempted} resource{_get_plural_suffix(attempted)} checked"
    else:
        total = len(report.findings)
        text = f"0 of {total} resource{_get_plural_suffix(total)} checked"
    extra = [f"{len(unsupported)} unsupported"] if unsupported else []
    extra += [f"{len(skipped)} skipped"] if skipped else []
    if attempted or not extra:
        return ", ".join([text, *extra])
    return f"{text} ({', '.join(extra)})"


def _escape(text: str) -> str:
    return escape_controls(text)


def _format_count(items: Iterable[object], noun: str) -> str:
    number = len(list(items))
    return f"{number} {noun}{_get_plural_suffix(number)}"


def _get_plural_suffix(number: int) -> str:
    return "" if number == 1 else "s"
