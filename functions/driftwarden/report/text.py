"""Formats a stack's results as styled terminal lines, with control characters escaped."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from driftwarden.model import Cause, Change, Finding, Level, Outcome, Severity, StackReport
from driftwarden.wording.lines import Line, Style, change_lines
from driftwarden.wording.paths import dotted
from driftwarden.wording.plain_text import escape_controls

SIGNS: Final[Mapping[Level, Style]] = {
    Level.CRITICAL: "critical",
    Level.HIGH: "bad",
    Level.MEDIUM: "warn",
    Level.LOW: "dim",
}


def report_lines(report: StackReport, width: int = 0) -> Iterator[Line]:
    """Yield the findings by severity, then the coverage gaps, then a summary line.

    A stack with nothing to report produces only the summary line.

    Args:
        report: The redacted results.
        width: Terminal width in characters; 0 disables wrapping.
    """
    told = [
        *_findings(report, width),
        *(Line(f"  ! {_safe(warning)}", "warn") for warning in report.warnings),
    ]
    if told:
        yield Line(_stack(report), "title")
        yield from told
    yield _summary(report)


def _findings(report: StackReport, width: int) -> Iterator[Line]:
    yield from _found(report, width)
    yield from _ignored(report)
    yield from _masked(report)
    yield from _unanswered(report)
    yield from _incomplete(report)
    yield from _unsupported(report)


def _of(report: StackReport, outcome: Outcome) -> list[Finding]:
    return [f for f in report.findings if f.outcome is outcome]


def _name(finding: Finding) -> str:
    kind = f" ({_safe(finding.resource_type)})" if finding.resource_type else ""
    return _safe(finding.logical_id) + kind


def _found(report: StackReport, width: int) -> Iterator[Line]:
    told = [f for f in report.findings if f.changes or f.appeared or f.outcome is Outcome.DELETED]
    level = None
    for finding in sorted(told, key=lambda f: f.level.rank if f.level else len(Level)):
        if finding.level is not None and finding.level is not level:
            level = finding.level
            yield Line(f"  {level.value.upper()}", SIGNS[level])
        yield from _finding(finding, width)


def _finding(finding: Finding, width: int) -> Iterator[Line]:
    if finding.outcome is Outcome.DELETED:
        yield Line(f"  - {_name(finding)}: deleted in AWS, still recorded in state", "bad")
        yield from _why(finding.deletion)
    elif finding.changes:
        yield Line(f"  ~ {_name(finding)}", "bad")
    else:
        yield Line(f"  + {_name(finding)}: values that the template never declared", "warn")
    undeclared = set(map(id, finding.appeared)) if finding.changes else set()
    remembered = {one.path: one.since for one in finding.recalled}
    for change in sorted((*finding.changes, *finding.appeared), key=_rank):
        yield from change_lines(dotted(change.path), change.state, change.aws, width)
        note = "not declared by the template" if id(change) in undeclared else ""
        if since := remembered.get(change.path):
            note = f"changed since the snapshot of {since}"
        yield from _why(change.severity, note)


def _why(severity: Severity | None, note: str = "") -> Iterator[Line]:
    if severity is not None:
        by = ", ".join((severity.rule, *severity.controls))
        note = f"; {note}" if note else ""
        text = f"        {severity.level.value}: {_safe(severity.reason)}{note} [{by}]"
        yield Line(text, SIGNS[severity.level])
    elif note:
        yield Line(f"        {note}", "warn")


def _rank(change: Change) -> int:
    return change.severity.level.rank if change.severity else len(Level)


def _ignored(report: StackReport) -> Iterator[Line]:
    for finding in report.findings:
        for ignored in finding.ignored:
            path = _safe(dotted(ignored.change.path))
            yield Line(f"  . {_name(finding)} {path}: ignored ({_safe(ignored.reason)})", "dim")


def _masked(report: StackReport) -> Iterator[Line]:
    found = [f for f in report.findings if f.masked]
    if found:
        yield Line(f"  {_count(found, 'resource')} with NoEcho values, which cannot be compared:", "dim")
    for finding in found:
        paths = ", ".join(_safe(dotted(p)) for p in finding.masked)
        yield Line(f"    {_name(finding)}: {paths}", "dim")


def _unanswered(report: StackReport) -> Iterator[Line]:
    found = [f for f in report.findings if f.unanswered]
    if found:
        heading = f"  {_count(found, 'resource')} with declared values that AWS does not return:"
        yield Line(heading, "warn")
    for finding in found:
        for each in finding.unanswered:
            yield Line(f"    ! {_name(finding)} {_safe(dotted(each.path))}: {_safe(each.reason)}", "warn")


def _incomplete(report: StackReport) -> Iterator[Line]:
    found = [f for f in report.findings if f.cause is not None]
    if not found:
        return
    failed = [f for f in found if _not_at_all(f)]
    if failed:
        heading = (
            f"  {_count(found, 'resource')} NOT fully compared — {len(failed)} not compared AT ALL "
            "(the read or comparison failed, or there was nothing to compare with):"
        )
    else:
        heading = f"  {_count(found, 'resource')} only PARTIALLY compared:"
    yield Line(heading, "warn")
    for finding in found:
        cause = finding.cause.value if finding.cause else ""
        reason = f": {_safe(finding.reason)}" if finding.reason else ""
        yield Line(f"    ! {_name(finding)} [{cause}]{reason}", "warn")
        if finding.may_hide is not None:
            yield Line(f"        potential severity of undetected drift: {finding.may_hide.value}", "dim")


def _unsupported(report: StackReport) -> Iterator[Line]:
    found = _of(report, Outcome.NOT_SUPPORTED)
    if found:
        yield Line(f"  {_count(found, 'resource')} with drift unknown (unsupported resource type):", "dim")
    for finding in found:
        yield Line(f"    ? {_name(finding)}", "dim")


def _not_at_all(finding: Finding) -> bool:
    return finding.cause not in {None, Cause.REFUSED, Cause.UNRESOLVED_TOKEN}


def _partly(finding: Finding) -> bool:
    return bool(finding.unanswered) or (finding.cause is not None and not _not_at_all(finding))


def _summary(report: StackReport) -> Line:
    """Format the summary line, with a check mark only for a complete, clean scan."""
    drifted, deleted = _of(report, Outcome.DRIFTED), _of(report, Outcome.DELETED)
    coverage = _coverage(report)
    if drifted or deleted:
        parts = [_count(drifted, "resource") + " drifted"] if drifted else []
        parts += [f"{len(deleted)} deleted"] if deleted else []
        return Line(f"✗ {_stack(report)}: {', '.join(parts)} — {coverage}", "bad")
    if any(f.outcome is Outcome.CLEAN or _partly(f) for f in report.findings):
        complete = not any(
            _partly(f) or f.cause or f.outcome is Outcome.NOT_SUPPORTED for f in report.findings
        )
        glyph, style = ("✓", "good") if complete else ("⚠", "warn")
        return Line(f"{glyph} {_stack(report)}: no drift detected — {coverage}", style)  # type: ignore[arg-type]
    return Line(f"⚠ {_stack(report)}: no drift detected, but NOTHING was compared — {coverage}", "warn")


def _stack(report: StackReport) -> str:
    region = _safe(report.ref.region) or "region unknown"
    return f"{_safe(report.ref.name)} ({region}{f', account {report.account}' if report.account else ''})"


def _coverage(report: StackReport) -> str:
    """Format `5 resources checked` or `1 of 3 resources fully checked (2 only partially compared)`."""
    partly = [f for f in report.findings if f.cause is not None or f.unanswered]
    unsupported, skipped = _of(report, Outcome.NOT_SUPPORTED), _of(report, Outcome.SKIPPED)
    attempted = len(report.findings) - len(unsupported) - len(skipped)
    whole = attempted - len(partly)
    if partly:
        failed = sum(map(_not_at_all, partly))
        kinds = [f"{len(partly) - failed} only partially compared"] if len(partly) > failed else []
        kinds += [f"{failed} not compared at all"] if failed else []
        text = f"{whole} of {attempted} resource{_s(attempted)} fully checked ({', '.join(kinds)})"
    elif attempted:
        text = f"{attempted} resource{_s(attempted)} checked"
    else:
        total = len(report.findings)
        text = f"0 of {total} resource{_s(total)} checked"
    extra = [f"{len(unsupported)} unsupported"] if unsupported else []
    extra += [f"{len(skipped)} skipped"] if skipped else []
    if attempted or not extra:
        return ", ".join([text, *extra])
    return f"{text} ({', '.join(extra)})"


def _safe(text: str) -> str:
    return escape_controls(text)


def _count(things: Iterable[object], noun: str) -> str:
    number = len(list(things))
    return f"{number} {noun}{_s(number)}"


def _s(number: int) -> str:
    return "" if number == 1 else "s"
