"""Alert policy: alert when a finding opens, changes or closes, and send reminders in between."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import timedelta
from typing import Final, Literal, TypeAlias

from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.reports.history.model import CLOSED_STATES, FindingHistory, FindingState, TrackedFinding

AlertTrigger: TypeAlias = Literal["new", "changed", "resolved", "persisting"]

REMINDER_INTERVALS: Final[Mapping[SeverityLevel, timedelta]] = {
    SeverityLevel.CRITICAL: timedelta(hours=4),
    SeverityLevel.HIGH: timedelta(hours=24),
    SeverityLevel.MEDIUM: timedelta(days=7),
    SeverityLevel.LOW: timedelta(days=7),
}
"""Time between reminders for an unchanged finding."""
MAX_DEFERRAL: Final = timedelta(hours=2)
"""Limits how long a stale deployment lock can suppress alerts."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertableChanges:
    """Findings grouped by the reason to alert on them.

    Attributes:
        raised: Findings whose severity increased.
        over: Previously alerted findings that closed.
        deferred: Findings deferred until the running deployment ends.
        unscanned_keys: Keys of the findings that a partial scan left unchanged; None after a full scan.
    """

    new: tuple[TrackedFinding, ...] = ()
    changed: tuple[TrackedFinding, ...] = ()
    raised: tuple[TrackedFinding, ...] = ()
    over: tuple[TrackedFinding, ...] = ()
    flapping: tuple[TrackedFinding, ...] = ()
    reminders: tuple[TrackedFinding, ...] = ()
    deferred: tuple[TrackedFinding, ...] = ()
    unscanned_keys: frozenset[str] | None = None

    @property
    def is_alert_due(self) -> bool:
        """Whether an alert should be published."""
        return bool(self.unnotified or self.over or self.reminders)

    @property
    def unnotified(self) -> tuple[TrackedFinding, ...]:
        """The new, changed, escalated and flapping findings."""
        return (*self.new, *self.changed, *self.raised, *self.flapping)

    @property
    def change(self) -> AlertTrigger:
        """The value of the `change` message attribute, for SNS filter policies."""
        if self.new:
            return "new"
        if self.changed or self.raised or self.flapping:
            return "changed"
        return "resolved" if self.over else "persisting"


def find_alertable_changes(
    before: FindingHistory, after: FindingHistory, *, deploying: bool = False, is_partial: bool = False
) -> AlertableChanges:
    """Compare two versions of a history and group the findings that need an alert.

    Args:
        before: History before the scan.
        after: History after the scan.
        deploying: Defer all but critical findings, for at most `MAX_DEFERRAL`.
        is_partial: Ignore the findings that the scan left unchanged.
    """
    previous = {finding.key: finding for finding in before.findings}
    unscanned_keys = frozenset(
        finding.key for finding in after.findings if is_partial and previous.get(finding.key) == finding
    )
    groups: dict[str, list[TrackedFinding]] = {}
    defer = deploying and not _is_deferral_expired(after)
    for finding in after.findings:
        if finding.key in unscanned_keys:
            continue
        kind = _classify(previous.get(finding.key), finding, after.updated_at)
        if kind and defer and finding.level is not SeverityLevel.CRITICAL:
            kind = "deferred"
        if kind:
            groups.setdefault(kind, []).append(finding)
    by_kind = {name: _sort_by_severity(findings) for name, findings in groups.items()}
    return AlertableChanges(**by_kind, unscanned_keys=unscanned_keys if is_partial else None)


def mark_notified(after: FindingHistory, changes: AlertableChanges) -> FindingHistory:
    """Return the history with `last_alerted` set on open findings, except deferred and unscanned ones."""
    excluded_keys = {finding.key for finding in changes.deferred} | (changes.unscanned_keys or set())
    findings = [
        finding.model_copy(update={"last_alerted": after.updated_at})
        if finding.is_open and finding.key not in excluded_keys
        else finding
        for finding in after.findings
    ]
    return after.model_copy(
        update={"findings": findings, "deferred_since": _get_deferral_start(after, changes)}
    )


def mark_awaiting_digest(after: FindingHistory, changes: AlertableChanges) -> FindingHistory:
    """Return the history with only the deferral time updated, leaving alerts to the fleet digest."""
    return after.model_copy(update={"deferred_since": _get_deferral_start(after, changes)})


def mark_not_notified(after: FindingHistory, changes: AlertableChanges) -> FindingHistory:
    """Return the history to store when no alert was sent, so that the next scan retries a due alert."""
    if not changes.is_alert_due:
        return mark_awaiting_digest(after, changes)
    # Reopen closed findings so that they close again, and treat the others as never alerted.
    rollbacks: dict[str, dict[str, object]] = {
        **{finding.key: {"state": FindingState.UNKNOWN} for finding in changes.over},
        **{finding.key: {"last_alerted": None} for finding in changes.unnotified},
    }
    findings = [finding.model_copy(update=rollbacks.get(finding.key, {})) for finding in after.findings]
    return after.model_copy(update={"findings": findings})


def _classify(previous: TrackedFinding | None, finding: TrackedFinding, now: str) -> str:
    """Return the `AlertableChanges` field that a finding belongs in, or an empty string."""
    if finding.is_flapping:
        return "" if previous is not None and previous.is_flapping else "flapping"
    if not finding.is_open:
        ended = previous is not None and previous.is_open and finding.state in CLOSED_STATES
        return "over" if ended and finding.last_alerted else ""
    if finding.state is FindingState.UNKNOWN:
        return ""
    return _classify_open(previous, finding, now)


def _classify_open(previous: TrackedFinding | None, finding: TrackedFinding, now: str) -> str:
    if finding.state is FindingState.NEW or finding.last_alerted is None:
        return "new"
    if finding.state is FindingState.CHANGED:
        return "changed"
    if previous is not None and finding.level.rank < previous.level.rank:
        return "raised"
    waited = parse_timestamp(now) - parse_timestamp(finding.last_alerted)
    return "reminders" if waited >= REMINDER_INTERVALS[finding.level] else ""


def _get_deferral_start(after: FindingHistory, changes: AlertableChanges) -> str | None:
    if changes.deferred:
        return after.deferred_since or after.updated_at
    return None if changes.unscanned_keys is None else after.deferred_since


def _is_deferral_expired(after: FindingHistory) -> bool:
    if after.deferred_since is None:
        return False
    return parse_timestamp(after.updated_at) - parse_timestamp(after.deferred_since) > MAX_DEFERRAL


def _sort_by_severity(findings: Iterable[TrackedFinding]) -> tuple[TrackedFinding, ...]:
    return tuple(sorted(findings, key=lambda finding: finding.level.rank))
