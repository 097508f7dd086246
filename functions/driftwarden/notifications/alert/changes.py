"""Finds the findings that the updates of a message are about."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Literal, TypeAlias

from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import SUPPRESSED_STATES, ConfirmedValue, TrackedFinding
from driftwarden.notifications.causes import Update
from driftwarden.notifications.updates import describe_transient
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.reports.storage.keys import build_report_key

AlertTrigger: TypeAlias = Literal["new", "changed", "accepted", "resolved", "persisting"]


@dataclass(frozen=True, kw_only=True)
class AlertableChanges:
    """A stack's findings, grouped by the reason why one alert has them, most severe first.

    Attributes:
        raised: Findings whose severity increased.
        closed: Findings whose end the alert announces.
        transient: Findings with the rating of a value that was gone before it was sent.
        reminders: Open findings with a reminder due.
        unchanged: The other open findings. An alert only counts them, so their reminders stay on time.
        deferred: Open findings that a deployment of this or another stack may explain.
        unscanned: Open findings outside the scope of the alert's report.
        suppressed: All findings that are accepted or ignored now.
    """

    new: tuple[TrackedFinding, ...] = ()
    changed: tuple[TrackedFinding, ...] = ()
    raised: tuple[TrackedFinding, ...] = ()
    closed: tuple[TrackedFinding, ...] = ()
    transient: tuple[TrackedFinding, ...] = ()
    reminders: tuple[TrackedFinding, ...] = ()
    unchanged: tuple[TrackedFinding, ...] = ()
    deferred: tuple[TrackedFinding, ...] = ()
    unscanned: tuple[TrackedFinding, ...] = ()
    notices: tuple[Notice, ...] = ()
    suppressed: tuple[TrackedFinding, ...] = ()

    @property
    def unnotified(self) -> tuple[TrackedFinding, ...]:
        """The new, changed and escalated findings."""
        return (*self.new, *self.changed, *self.raised)

    @property
    def listed(self) -> tuple[TrackedFinding, ...]:
        """The open findings that the alert is about."""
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
        """The closed findings that are neither in `accepted` nor only in `transient`."""
        keys = {finding.key for finding in self.transient}
        closed = (finding for finding in self.closed if finding.state not in SUPPRESSED_STATES)
        return tuple(finding for finding in closed if finding.remains_live or finding.key not in keys)

    @property
    def other_notices(self) -> tuple[Notice, ...]:
        """The notices that are not about a finding in `accepted`."""
        fingerprints = {finding.fingerprint for finding in self.accepted}
        return tuple(notice for notice in self.notices if notice.fingerprint not in fingerprints)

    @property
    def flapping(self) -> tuple[TrackedFinding, ...]:
        """The findings for which the alert announces suppression."""
        return tuple(finding for finding in self.listed if finding.flapping_since)

    @property
    def change(self) -> AlertTrigger:
        """The alert's `change`."""
        if self.new or self.transient or (self.notices and not self.accepted):
            return "new"
        if self.changed or self.raised:
            return "changed"
        if self.accepted:
            return "accepted"
        return "resolved" if self.closed else "persisting"


def find_findings(history: FindingHistory, updates: Iterable[Update]) -> Iterator[TrackedFinding | None]:
    """Yield the finding that each update describes, or None if there is none."""
    by_id = {finding.revisions.id: finding for finding in history.findings}
    for update in updates:
        finding = (
            history.find_suppressed(update.item) if isinstance(update.item, Notice) else by_id.get(update.id)
        )
        yield (
            describe_transient(finding, update.item)
            if finding and isinstance(update.item, ConfirmedValue)
            else finding
        )


def get_report_key(history: FindingHistory, finding: TrackedFinding | None) -> str:
    """Return the key of the last report that has an open finding, or else that of the stack's last scan."""
    if finding and finding.is_open and not history.destroyed_at:
        return build_report_key(history.stack_id, finding.last_seen, finding.scan_id or history.scan_id)
    return build_report_key(history.stack_id, history.updated_at, history.scan_id)


def collect_changes(
    history: FindingHistory, updates: Sequence[Update], report: ScanReport
) -> AlertableChanges:
    """Return what an alert with these updates of one stack says, if it is rendered from this report."""
    groups: dict[str, list[TrackedFinding]] = defaultdict(list)
    names = {"ended": "closed", "open": "reminders"}
    ranked = sorted(updates, key=lambda update: update.cause.level.rank)
    for update, finding in zip(ranked, find_findings(history, ranked), strict=True):
        if finding and update.change not in ("notice", "destroyed"):
            groups[names.get(update.change, update.change)].append(finding)
            is_end = update.change == "transient" and update.status.level is None
            groups["closed"] += [finding] if is_end and not finding.revisions.is_end_unchecked else []
    listed = {finding.key for name in ("new", "changed", "raised", "reminders") for finding in groups[name]}
    for finding in history.open_findings:
        if finding.is_drift and finding.key not in listed:
            name = "deferred" if finding.revisions.pending_since else "unchanged"
            groups[name if report.covers(finding.logical_id) else "unscanned"].append(finding)
    return AlertableChanges(
        **{name: tuple(findings) for name, findings in groups.items()},
        notices=tuple(update.item for update in updates if isinstance(update.item, Notice)),
        suppressed=tuple(history.suppressed),
    )
