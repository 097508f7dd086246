"""Formats finding history for the terminal, with control characters escaped."""

from __future__ import annotations

from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.reports.history.model import TrackedFinding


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
