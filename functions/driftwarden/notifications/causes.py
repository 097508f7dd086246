"""The updates that a fleet alerts, and the cause that those of several stacks can share."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.alert_policy import AlertableChanges
from driftwarden.findings.model import (
    SCAN_FAILURE_ID,
    SUPPRESSED_STATES,
    FindingHistory,
    TrackedFinding,
)
from driftwarden.reports.document import Notice


class Cause(NamedTuple):
    """What updates must share to be one fact. Their values may differ (see `TrackedFinding.variant`).

    Attributes:
        kind: The `kind` attribute of an alert about it.
        topic: The resource type and top-level property, a tag's key, or the kind of a notice.
        rule: The severity rule of an open finding, or the state of a closed one.
        is_over: The findings ended, and their values are no longer live or no longer drift.
    """

    level: SeverityLevel
    kind: str
    topic: str
    rule: str = ""
    is_over: bool = False

    @property
    def rank(self) -> tuple[bool, int]:
        """Sorts the most severe cause first, and those that are over last."""
        return self.is_over, self.level.rank


@dataclass(frozen=True, eq=False)
class Update:
    """A finding or notice of one stack that is due for an alert. `finding` describes it, if there is one."""

    history: FindingHistory
    item: TrackedFinding | Notice
    finding: TrackedFinding | None = None

    @cached_property
    def cause(self) -> Cause:
        finding = self.finding
        if finding is None:
            assert isinstance(self.item, Notice)  # noqa: S101 - narrows the type
            kind = "undelivered" if self.item.kind == "undelivered" else "notice"
            return Cause(self.item.severity, kind, self.item.kind)
        topic = _format_topic(finding)
        if finding.state in SUPPRESSED_STATES:
            return Cause(finding.level, "accepted", topic, finding.state.value)
        if not finding.is_open:
            # The heading of a cause has the reason of its first finding.
            reason = finding.state.value + ("" if finding.remains_live else finding.end_note)
            return Cause(finding.level, "ended", topic, reason, is_over=not finding.remains_live)
        kind = "drift" if finding.type else "failed" if topic == SCAN_FAILURE_ID else "incomplete"
        return Cause(finding.level, kind, topic, finding.rule)

    @property
    def variant(self) -> str:
        """Equal for two updates of one cause if they have the same value, apart from their own names."""
        return (self.finding.variant or self.finding.digest) if self.finding else ""

    @property
    def other_accounts(self) -> tuple[str, ...]:
        """The other AWS accounts that its value names, while that is live."""
        return self.finding.other_accounts if self.finding and not self.cause.is_over else ()

    @property
    def is_critical(self) -> bool:
        """Whether it is critical and its value is still live."""
        return self.cause.level is SeverityLevel.CRITICAL and not self.cause.is_over

    @property
    def is_initial(self) -> bool:
        """Whether it is a finding that the stack's first scan found, and that has not been alerted."""
        item = self.item
        return isinstance(item, TrackedFinding) and item.is_initial and item.is_open and not item.alerted


def list_updates(history: FindingHistory, changes: AlertableChanges) -> list[Update]:
    """List what an alert with these changes is about."""
    suppressed = {finding.fingerprint: finding for finding in changes.suppressed}
    return [
        *(Update(history, finding, finding) for finding in (*changes.listed, *changes.closed)),
        *(Update(history, notice, suppressed.get(notice.fingerprint)) for notice in changes.notices),
    ]


def select_changes(changes: AlertableChanges, updates: Collection[Update]) -> AlertableChanges:
    """Restrict a stack's changes to some of its updates. The other open findings count as unchanged."""
    selected = {id(update.item) for update in updates}
    names = ("new", "changed", "raised", "reminders", "closed", "notices")
    others = (finding for finding in changes.listed if id(finding) not in selected)
    return replace(
        changes,
        unchanged=(*changes.unchanged, *others),
        **{name: tuple(item for item in getattr(changes, name) if id(item) in selected) for name in names},
    )


def _format_topic(finding: TrackedFinding) -> str:
    path = parse_path(finding.path)
    if path[1:] and str(path[0]).endswith("Tags"):
        # One tagging job changes resources of every type.
        return format_path(("Tags", path[1]))
    return f"{finding.type} {format_path(path[:1]) or 'deleted'}" if finding.type else finding.logical_id
