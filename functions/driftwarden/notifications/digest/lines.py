"""Groups changes and open findings into the lines of a digest, without I/O."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.grouping import group_by
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.core.severity import FOREIGN_ACCOUNT_RULE
from driftwarden.core.unmanaged import UNMANAGED_PATH
from driftwarden.findings.model.finding import FindingState, TrackedFinding
from driftwarden.notifications.alert.model import DigestAction
from driftwarden.notifications.digest.queue import QueuedChange
from driftwarden.notifications.digest.state import BatchPart
from driftwarden.reports.sentence import remove_details

UNKNOWN_AUTHOR: Final = "an unknown author"


class LineKey(NamedTuple):
    """What the entries of one line share.

    Attributes:
        action: `set` also stands for `undone`, so that an author's edits of a property share a line.
        level: Only for open findings, because a daily digest has just the critical ones.
    """

    action: DigestAction
    author: str
    resource_type: str
    path: str
    level: SeverityLevel | None = None


class DigestEntry(NamedTuple):
    """A change or an open finding. `at` is when a scan first saw it."""

    at: str
    action: DigestAction
    severity: SeverityLevel
    stack: StackId
    logical_id: str
    finding_id: str
    summary: str

    def format(self) -> str:
        """Return the entry's line in the stored digest."""
        names = (self.stack.description, self.logical_id, self.finding_id)
        place = ", ".join(filter(None, names))
        return escape_controls(f"{self.at} {self.severity} {self.action}: {place}: {self.summary}")


@dataclass(slots=True)
class Line:
    """The entries of one author and property."""

    key: LineKey
    entries: list[DigestEntry] = field(default_factory=list)

    @property
    def is_open(self) -> bool:
        """Whether it has open findings instead of changes."""
        return self.key.action == "open"

    @property
    def leading_entry(self) -> DigestEntry:
        """The last of the most severe values, even if it is gone."""
        return max(self.entries, key=lambda entry: (-entry.severity.rank, entry.action == "set", entry.at))

    def count_actions(self) -> Counter[DigestAction]:
        """Count the entries of each action."""
        return Counter(entry.action for entry in self.entries)


@dataclass(slots=True)
class Digest:
    """What one topic, or chat, has yet to receive.

    Attributes:
        unreadable: A sentence about each object that could not be read.
        parts: The parts of the queue that concern it, including those that it has received.
    """

    lines: dict[LineKey, Line] = field(default_factory=dict)
    unreadable: list[str] = field(default_factory=list)
    parts: set[BatchPart] = field(default_factory=set)

    @property
    def has_open_findings(self) -> bool:
        return any(line.is_open for line in self.lines.values())

    def add(self, key: LineKey, entry: DigestEntry) -> None:
        """Add an entry to its line."""
        if key not in self.lines:
            self.lines[key] = Line(key)
        self.lines[key].entries.append(entry)

    def select_lines(self, *, is_weekly: bool) -> list[Line]:
        """List the changes and the open findings that are due, most severe first."""
        due = [
            line
            for line in self.lines.values()
            if is_weekly or not line.is_open or line.key.level is SeverityLevel.CRITICAL
        ]
        return sorted(due, key=_rank_line)


def describe_change(change: QueuedChange) -> tuple[LineKey, DigestEntry]:
    """Return a queued change as an entry, with the key of its line."""
    key = LineKey(change.action, "", _get_line_type(change.resource_type, change.path), change.path)
    author = " or ".join(sorted(change.authors)) or UNKNOWN_AUTHOR
    if change.action == "stackDeleted":
        key = LineKey(change.action, "", "", "")  # The ends of the stacks' findings share this line.
    elif change.action in ("set", "undone"):
        key = key._replace(action="set", author=author)
    elif change.action == "attributed":
        key = key._replace(author=author)
    entry = DigestEntry(
        at=change.seen_at,
        action=change.action,
        severity=change.severity,
        stack=change.stack_id,
        logical_id=change.logical_id,
        finding_id=change.finding_id,
        summary=change.summary,
    )
    return key, entry


def describe_open_finding(stack: StackId, finding: TrackedFinding) -> tuple[LineKey, DigestEntry]:
    """Return an open finding as an entry, with the key of its line."""
    author = ""
    if finding.attribution.author:
        author = " or ".join(sorted(writer.name for writer in finding.attribution.author.writers))
    summary = finding.description
    if finding.assessment.rule == FOREIGN_ACCOUNT_RULE and finding.value.other_accounts:
        summary = f"{remove_details(summary)}: {', '.join(finding.value.other_accounts)}"
    if finding.state is FindingState.UNKNOWN:
        summary += ", which the last scan could not check"
    entry = DigestEntry(
        at=finding.timeline.first_seen,
        action="open",
        severity=finding.level,
        stack=stack,
        logical_id=finding.logical_id,
        finding_id=finding.get_id(stack),
        summary=summary,
    )
    return LineKey(
        "open", author, _get_line_type(finding.type, finding.path), finding.path, finding.level
    ), entry


def label_stacks(stacks: Iterable[StackId]) -> dict[StackId, str]:
    """Return each stack's name, with the account or region in which others of that name differ.

    For example, `Shop 111122223333` if another account has a Shop in the same region.
    """
    labels = {}
    for name, namesakes in group_by(stacks, lambda stack: stack.name).items():
        has_several_accounts = len({stack.account for stack in namesakes}) > 1
        has_several_regions = len({stack.region for stack in namesakes}) > 1
        for stack in namesakes:
            words = [name]
            if has_several_accounts:
                words.append(stack.account)
            if has_several_regions:
                words.append(stack.region)
            labels[stack] = " ".join(words)
    return labels


def _get_line_type(resource_type: str, path: str) -> str:
    """An author's unmanaged resources share one line, whatever their types."""
    if path == UNMANAGED_PATH:
        return ""
    return resource_type


def _rank_line(line: Line) -> tuple[int, bool, int, str]:
    """Within a severity, edits come first. A rare one comes before a routine one, which may then be cut."""
    leading = line.leading_entry
    return leading.severity.rank, line.key.action != "set", len(line.entries), leading.at
