"""Selects the findings of a stack for the next fleet digest."""

from __future__ import annotations

from dataclasses import dataclass

from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.reports.history.alert_policy import REMINDER_INTERVALS
from driftwarden.reports.history.model import CLOSED_STATES, FindingHistory, FindingState, TrackedFinding


@dataclass(frozen=True, slots=True, kw_only=True)
class PendingFindings:
    """Findings to include in a digest. `known` are due for a reminder, and `over` have closed."""

    new: tuple[TrackedFinding, ...] = ()
    changed: tuple[TrackedFinding, ...] = ()
    known: tuple[TrackedFinding, ...] = ()
    over: tuple[TrackedFinding, ...] = ()

    @property
    def all(self) -> tuple[TrackedFinding, ...]:
        """The findings of all groups."""
        return (*self.new, *self.changed, *self.known, *self.over)


def find_pending_findings(history: FindingHistory, *, started: str, now: str) -> PendingFindings:
    """Select the findings that are due for a digest. During a deployment, only critical ones are due.

    Args:
        history: The stack's finding history.
        started: Start of the fleet run (ISO 8601). Findings that closed earlier are excluded.
        now: Current time (ISO 8601).
    """
    groups: dict[str, list[TrackedFinding]] = {}
    for finding in history.findings:
        is_deferred = history.deferred_since is not None and finding.level is not SeverityLevel.CRITICAL
        if kind := "" if is_deferred else _classify(finding, started, now):
            groups.setdefault(kind, []).append(finding)
    return PendingFindings(**{kind: tuple(findings) for kind, findings in groups.items()})


def mark_digest_sent(history: FindingHistory, pending: PendingFindings, now: str) -> FindingHistory:
    """Return a copy of the history with `last_alerted` set to `now` on the pending findings."""
    keys = {finding.key for finding in pending.all}
    findings = [
        finding.model_copy(update={"last_alerted": now}) if finding.key in keys else finding
        for finding in history.findings
    ]
    return history.model_copy(update={"findings": findings})


def _classify(finding: TrackedFinding, started: str, now: str) -> str:
    last_alerted = finding.last_alerted
    if finding.state in CLOSED_STATES:
        return (
            "over"
            if last_alerted
            and parse_timestamp(finding.since) > max(map(parse_timestamp, (last_alerted, started)))
            else ""
        )
    if not finding.is_open or finding.state is FindingState.UNKNOWN:
        return ""
    if last_alerted is None:
        return "new"
    if parse_timestamp(finding.since) > parse_timestamp(last_alerted):
        return "changed"
    return (
        "known"
        if parse_timestamp(now) - parse_timestamp(last_alerted) >= REMINDER_INTERVALS[finding.level]
        else ""
    )
