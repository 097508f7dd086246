"""Alert policy: an alert is due while a finding differs from its last alerted state.

The policy looks at states, not at transitions, so an alert that is deferred or fails simply stays due. A
sender saves `mark_sending` before it publishes and `mark_sent` afterwards. If it stops in between, the next
sender repeats the current state.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import cached_property
from typing import Final, Literal, TypeAlias

from driftwarden.core.errors import RoleNotAssumed
from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.model import (
    SCAN_FAILURE_ID,
    SUPPRESSED_STATES,
    AlertedStatus,
    FindingHistory,
    FindingState,
    TrackedFinding,
)
from driftwarden.reports.document import Notice

AlertTrigger: TypeAlias = Literal["new", "changed", "accepted", "resolved", "persisting"]
ReminderIntervals: TypeAlias = Mapping[SeverityLevel, timedelta]
"""Time between reminders for an unchanged finding. Zero alerts on every scan, also during a deployment."""

REMINDER_INTERVALS: Final[ReminderIntervals] = {
    SeverityLevel.CRITICAL: timedelta(hours=4),
    SeverityLevel.HIGH: timedelta(hours=24),
    SeverityLevel.MEDIUM: timedelta(days=7),
    SeverityLevel.LOW: timedelta(days=7),
}
NO_REMINDERS: Final[ReminderIntervals] = dict.fromkeys(SeverityLevel, timedelta.max)
"""For the stacks of a fleet, which sends one reminder per owner instead (see `iter_reminders`)."""
ReminderPeriod: TypeAlias = Literal["daily", "weekly"]
FLEET_INTERVALS: Final[Mapping[ReminderPeriod, timedelta]] = {
    "daily": timedelta(days=1),
    "weekly": timedelta(days=7),
}
MAX_DEFERRAL: Final = timedelta(hours=1)
"""Limits how long a deployment of this or another stack, or a stale lock, can delay an alert."""


@dataclass(frozen=True, kw_only=True)
class AlertableChanges:
    """Findings grouped by the reason to alert on them, most severe first.

    Attributes:
        raised: Findings whose severity increased.
        closed: Closed findings that subscribers may believe to be open.
        reminders: Open findings with a reminder due, and those of at most that severity, which share it.
        unchanged: The other open findings. An alert only counts them, so their reminders stay on time.
        deferred: Findings deferred until a deployment of this or another stack ends.
        unscanned: Findings outside the scan's scope that are open, or whose end was not alerted yet.
        suppressed: All findings that are accepted or ignored now.
    """

    new: tuple[TrackedFinding, ...] = ()
    changed: tuple[TrackedFinding, ...] = ()
    raised: tuple[TrackedFinding, ...] = ()
    closed: tuple[TrackedFinding, ...] = ()
    reminders: tuple[TrackedFinding, ...] = ()
    unchanged: tuple[TrackedFinding, ...] = ()
    deferred: tuple[TrackedFinding, ...] = ()
    unscanned: tuple[TrackedFinding, ...] = ()
    notices: tuple[Notice, ...] = ()
    suppressed: tuple[TrackedFinding, ...] = ()

    @property
    def is_alert_due(self) -> bool:
        """Whether an alert should be published."""
        return bool(self.unnotified or self.closed or self.reminders or self.notices)

    @property
    def unnotified(self) -> tuple[TrackedFinding, ...]:
        """The new, changed and escalated findings."""
        return (*self.new, *self.changed, *self.raised)

    @property
    def listed(self) -> tuple[TrackedFinding, ...]:
        """The open findings that count as alerted once the alert is published."""
        return (*self.unnotified, *self.reminders)

    @cached_property
    def accepted(self) -> tuple[TrackedFinding, ...]:
        """The findings to announce as accepted or ignored, whether or not they were alerted as open."""
        noticed = {notice.fingerprint for notice in self.notices}
        findings = {f.key: f for f in self.closed if f.state in SUPPRESSED_STATES}
        findings |= {f.key: f for f in self.suppressed if f.fingerprint in noticed}
        return tuple(sorted(findings.values(), key=lambda finding: finding.level.rank))

    @property
    def ended(self) -> tuple[TrackedFinding, ...]:
        """The closed findings that are not in `accepted`."""
        return tuple(finding for finding in self.closed if finding.state not in SUPPRESSED_STATES)

    @property
    def other_notices(self) -> tuple[Notice, ...]:
        """The notices that are not about a finding in `accepted`."""
        fingerprints = {finding.fingerprint for finding in self.accepted}
        return tuple(notice for notice in self.notices if notice.fingerprint not in fingerprints)

    @property
    def flapping(self) -> tuple[TrackedFinding, ...]:
        """The findings for which the alert announces suppression."""
        return tuple(finding for finding in self.listed if finding.is_flapping)

    @property
    def change(self) -> AlertTrigger:
        """The value of the `change` message attribute, for SNS filter policies."""
        if self.new or (self.notices and not self.accepted):
            return "new"
        if self.changed or self.raised:
            return "changed"
        if self.accepted:
            return "accepted"
        return "resolved" if self.closed else "persisting"


def find_alertable_changes(
    history: FindingHistory,
    now: str,
    *,
    reminders: ReminderIntervals = REMINDER_INTERVALS,
    deploying: bool = False,
    is_in_scope: Callable[[TrackedFinding], bool] = lambda _: True,
) -> AlertableChanges:
    """Group the findings of a history by why they need an alert.

    Args:
        history: The history after the latest scan.
        now: Current time (ISO 8601).
        reminders: Intervals that override the defaults.
        deploying: Defer all but critical findings, for at most `MAX_DEFERRAL`.
        is_in_scope: Selects the findings that the scan checked.
    """
    defer = deploying and not has_elapsed(history.deferred_since or now, now, MAX_DEFERRAL)
    groups: dict[str, list[TrackedFinding]] = defaultdict(list)
    for finding in sorted(filter(_is_alertable, history.findings), key=lambda finding: finding.level.rank):
        interval = reminders.get(finding.level, REMINDER_INTERVALS[finding.level])
        is_reminder_due = not finding.last_alerted or has_elapsed(finding.last_alerted, now, interval)
        group = _find_difference(finding) or ("reminders" if is_reminder_due else "unchanged")
        if not is_in_scope(finding):
            group = "unscanned"
        elif history.destroyed_at and finding.is_open:
            group = "unchanged"
        elif _is_suppressed(finding) and not is_reminder_due:
            group = "unchanged" if finding.is_open else "flapped"
        elif interval and (
            _is_held(finding, now)
            or (defer and group != "unchanged" and finding.level is not SeverityLevel.CRITICAL)
        ):
            group = "deferred"
        groups[group].append(finding)
    flapped = groups.pop("flapped", [])
    has_drift = any(f.is_drift and f.type and is_in_scope(f) for f in history.open_findings)
    if not has_drift and (history.pending_notices or groups.keys() - {"unchanged", "deferred", "unscanned"}):
        # Subscribers take an alert without drift to mean that every finding is closed.
        groups["closed"] += flapped
    if due := groups.get("reminders"):
        unchanged = groups.pop("unchanged", [])
        for finding in unchanged:
            groups["reminders" if due[0].level.is_at_least(finding.level) else "unchanged"].append(finding)
        due.sort(key=lambda finding: finding.level.rank)
    return AlertableChanges(
        **{name: tuple(findings) for name, findings in groups.items()},
        notices=tuple(history.pending_notices),
        suppressed=tuple(history.suppressed),
    )


def find_unsent_changes(history: FindingHistory) -> AlertableChanges:
    """Return what a fleet still has to alert, as of the stack's last scan."""
    problem = history.last_scan.problem if history.last_scan else ""

    def is_in_scope(finding: TrackedFinding) -> bool:
        # An inaccessible account has one alert for all of its stacks.
        is_denied = finding.logical_id == SCAN_FAILURE_ID and problem.startswith(RoleNotAssumed.__name__)
        return not is_denied and (finding.is_open or not problem)

    return find_alertable_changes(
        history,
        history.updated_at,
        reminders=NO_REMINDERS,
        deploying=history.deferred_since is not None,
        is_in_scope=is_in_scope,
    )


def get_fleet_interval(
    level: SeverityLevel, period: ReminderPeriod, reminders: ReminderIntervals
) -> timedelta:
    """Return the time between a fleet's reminders of a finding. `reminders` are those of the rule file."""
    interval = reminders.get(level, FLEET_INTERVALS[period])
    # Only the findings of a fleet's first inventory are severe and weekly. They stay at most that frequent.
    is_in_inventory = period == "weekly" and level.is_at_least(SeverityLevel.HIGH)
    return max(interval, FLEET_INTERVALS[period]) if is_in_inventory else interval


def iter_reminders(history: FindingHistory) -> Iterator[tuple[TrackedFinding, ReminderPeriod, str]]:
    """Yield each alerted open finding, how often a fleet reminds of it, and the time of its last alert."""
    for finding in () if history.destroyed_at else history.open_findings:
        if finding.is_drift and finding.alerted and finding.last_alerted:
            is_urgent = finding.level.is_at_least(SeverityLevel.HIGH) and not finding.is_in_inventory
            yield finding, "daily" if is_urgent else "weekly", finding.last_alerted


def track_deferral(history: FindingHistory, changes: AlertableChanges, *, is_partial: bool) -> FindingHistory:
    """Return the history with the time at which the current deferral started.

    Args:
        history: The stack's finding history after the scan.
        changes: Includes the findings whose alerts wait for a deployment to end.
        is_partial: Whether only some resources were scanned. Such a scan never ends a deferral.
    """
    since = history.deferred_since
    if not all(_is_held(finding, history.updated_at) for finding in changes.deferred):
        since = since or history.updated_at
    elif not is_partial:
        since = None
    return history.model_copy(update={"deferred_since": since})


def mark_sending(history: FindingHistory, changes: AlertableChanges, sender: str) -> FindingHistory:
    """Mark findings as about to be alerted, so that the alert is repeated if the sender crashes.

    Args:
        history: The current finding history.
        changes: The findings in the alert.
        sender: Id of the scan or fleet run. Pass it to `mark_sent` too.

    Returns:
        An updated copy, which the caller must save before it publishes.
    """
    affected = (*changes.listed, *changes.closed, *changes.deferred, *changes.unscanned)
    keys = {finding.key for finding in affected if _find_difference(finding)}
    findings = [
        replace(finding, unconfirmed_by=sender) if finding.key in keys else finding
        for finding in history.findings
    ]
    return history.model_copy(update={"findings": findings})


def mark_sent(
    history: FindingHistory, changes: AlertableChanges, sender: str, now: str, grouping: str = ""
) -> FindingHistory:
    """Record an alert as published. `history` may have been updated since `changes` was computed.

    Args:
        history: The current finding history.
        changes: The findings and notices in the alert.
        sender: The id that was passed to `mark_sending`.
        now: UTC timestamp of the alert.
        grouping: See `AlertedStatus`.

    Returns:
        An updated copy, which the caller must save.
    """
    sent = {finding.key: finding for finding in (*changes.listed, *changes.closed)}
    return history.model_copy(
        update={
            "findings": [
                _confirm(f, sent[f.key], sender, now, grouping) if f.key in sent else f
                for f in history.findings
            ],
            "pending_notices": [
                notice for notice in history.pending_notices if notice not in changes.notices
            ],
        }
    )


def _confirm(
    finding: TrackedFinding, sent: TrackedFinding, sender: str, now: str, grouping: str
) -> TrackedFinding:
    status = AlertedStatus(level=sent.level, digest=sent.digest, flapping=sent.is_flapping, grouping=grouping)
    # With two concurrent senders, it is unknown whose alert arrived last.
    is_only_sender = finding.unconfirmed_by in ("", sender) and finding.alerted == sent.alerted
    return replace(
        finding,
        alerted=status if sent.is_open else None,
        last_alerted=now,
        unconfirmed_by="" if is_only_sender else sender,
    )


def _is_alertable(finding: TrackedFinding) -> bool:
    if finding.is_open:
        return finding.is_drift
    return bool(finding.end_reason and (finding.alerted or finding.unconfirmed_by))


def _find_difference(finding: TrackedFinding) -> str:
    """Return the `AlertableChanges` field for how a finding differs from its last alert, or ""."""
    alerted = finding.alerted
    if not finding.is_open:
        return "closed"
    if alerted is None or (finding.unconfirmed_by and finding.state is FindingState.NEW):
        return "new"
    if finding.level.rank < alerted.level.rank:
        return "raised"
    return "" if finding.digest == alerted.digest and not finding.unconfirmed_by else "changed"


def _is_held(finding: TrackedFinding, now: str) -> bool:
    """Return whether a finding's first alert waits for another stack's deployment."""
    is_new = finding.is_open and finding.alerted is None
    return is_new and finding.awaits_deployment and not has_elapsed(finding.first_seen, now, MAX_DEFERRAL)


def _is_suppressed(finding: TrackedFinding) -> bool:
    """Return whether the finding was alerted as open and flapping at this severity."""
    alerted = finding.alerted
    return (
        alerted is not None
        and alerted.flapping
        and alerted.level is finding.level
        and finding.is_flapping
        and not finding.unconfirmed_by
        and (finding.is_open or finding.state is FindingState.RESOLVED)
    )
