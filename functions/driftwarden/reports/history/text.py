"""Formats finding history for the terminal, with control characters escaped."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.reports.history.model import FindingHistory, TrackedFinding
from driftwarden.reports.text import SEVERITY_STYLES


def format_history(history: FindingHistory) -> Iterator[StyledLine]:
    """Yield lines for the open findings (most severe first), then the closed ones (newest first)."""
    stack_label = f"{escape_controls(history.stack)} ({escape_controls(history.region)}, {history.source})"
    if not history.updated_at:
        yield StyledLine(f"{stack_label}: finding history is missing or unreadable", "warn")
        return
    yield StyledLine(
        f"{stack_label}, last scanned {escape_controls(history.scanned_at or history.updated_at)}", "title"
    )
    closed = [finding for finding in history.findings if not finding.is_open]
    for heading, findings in (("OPEN", history.open_findings), ("CLOSED", closed)):
        if findings:
            yield StyledLine(f"  {heading}")
            yield from _format_findings(history, findings)
    if not history.open_findings:
        yield StyledLine("  no open findings", "good")


def format_finding_status(finding: TrackedFinding) -> str:
    """Format a status such as `persisting since ..., first seen ..., seen 6 times, last alerted ...`."""
    alerted = f"last alerted {finding.last_alerted}" if finding.last_alerted else "not alerted yet"
    flapping = ", flapping" if finding.is_flapping else ""
    times = f"seen {finding.count:,} time{'' if finding.count == 1 else 's'}"
    text = (
        f"{finding.state.value} since {finding.since}, first seen {finding.first_seen}, "
        f"{times}, {alerted}{flapping}"
    )
    return escape_controls(f"{text}; {finding.end_reason}" if finding.end_reason else text)


def _format_findings(history: FindingHistory, findings: Iterable[TrackedFinding]) -> Iterator[StyledLine]:
    for finding in findings:
        kind = f" ({finding.type})" if finding.type else ""
        path = f" {finding.path}" if finding.path else ""
        rule = f" [{finding.rule}]" if finding.rule else ""
        style = SEVERITY_STYLES[finding.level] if finding.is_open else "dim"
        yield StyledLine(
            escape_controls(f"    {finding.level.value}: {finding.logical_id}{kind}{path}{rule}"), style
        )
        yield StyledLine(f"        {format_finding_status(finding)}, id {history.get_id(finding)}", "dim")
