"""Describes a digest as an `AlertDocument`, and as the stored text that has all its lines."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from io import BytesIO
from typing import Final

from driftwarden.core.advice import format_cli_command
from driftwarden.core.exit_codes import CLEAN, DRIFTED, INCOMPLETE
from driftwarden.core.formatting.names import format_count, truncate_list
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.core.unmanaged import UNMANAGED_PATH
from driftwarden.notifications.alert.build import list_stack_groups
from driftwarden.notifications.alert.entries import EntryLists
from driftwarden.notifications.alert.message import MAX_BYTES, Headline, format_subject
from driftwarden.notifications.alert.model import AlertChange, AlertDigestLine, AlertDocument
from driftwarden.notifications.alert.render import render_alert
from driftwarden.notifications.alert.text_digest import (
    format_digest_line,
    format_property,
    summarize_unmanaged,
)
from driftwarden.notifications.digest.lines import UNKNOWN_AUTHOR, Line
from driftwarden.reports.storage.location import ReportLocation

_LINE_LIMITS: Final = (60, 30, 10, 3, 1)
"""The numbers of lines of changes, and of open findings, to try until the message fits."""
_MAX_NAMES: Final = 5
_MAX_UNREADABLE: Final = 3


@dataclass(frozen=True, kw_only=True)
class DigestMessage:
    """One day's digest for one recipient.

    Attributes:
        lines: Most severe first.
        labels: How the lines name each stack (see `label_stacks`).
        unreadable: A sentence about each object that could not be read.
        has_drift: Whether any of the recipient's findings is open, even if no line has it.
        page: Where the result of `render_page` is stored.
    """

    deployment: str
    owner: str
    lines: Sequence[Line]
    labels: Mapping[StackId, str]
    unreadable: Sequence[str]
    has_drift: bool
    page: ReportLocation

    def build_document(self) -> AlertDocument:
        """Describe the digest with as many lines as fit in an SNS message."""
        for limit in _LINE_LIMITS:
            document = self._build_document(limit)
            if render_alert(document).size <= MAX_BYTES:
                break
        return document

    def render_page(self) -> bytes:
        """Return every line as UTF-8 text, each followed by its changes or findings."""
        page = BytesIO()
        page.write(f"Digest of {self.deployment}. Times are in UTC, and say when a scan saw it.\n".encode())
        for sentence in self.unreadable:
            page.write(f"{sentence}\n".encode())
        for line in self.lines:
            page.write(f"\n{format_digest_line(_describe_line(line, self.labels))}\n".encode())
            for entry in sorted(line.entries, key=lambda entry: entry.at):
                page.write(f"  {entry.format()}\n".encode())
        return page.getvalue()

    def _build_document(self, limit: int) -> AlertDocument:
        changes = [line for line in self.lines if not line.is_open]
        still_open = [line for line in self.lines if line.is_open]
        shown = [*changes[:limit], *still_open[:limit]]
        lists = EntryLists()
        if len(shown) < len(self.lines):
            lists.omitted["digest"] = len(self.lines) - len(shown)

        entries = [entry for line in self.lines for entry in line.entries]
        stacks = list(dict.fromkeys(entry.stack for entry in entries))
        levels = {entry.severity for entry in entries if entry.action in ("set", "open")}
        severity = min(levels, key=lambda level: level.rank, default=None)
        headline = self._build_headline(changes, still_open)
        has_news = bool(changes or self.unreadable)
        change: AlertChange = "changed" if has_news else "persisting"
        return AlertDocument(
            schema_version=5,
            kind="digest",
            severity=severity,
            change=change,
            repeat=not has_news,
            exit_status=self._get_exit_status(),
            subject=format_subject(severity or "info", "digest", self.owner or self.deployment, headline),
            headline=headline.format(),
            owner=self.owner,
            sender=self.deployment,
            stack_count=len(stacks),
            stacks=list_stack_groups(stacks[:limit]),
            update_count=len(entries),
            updates=Counter(entry.action for entry in entries if entry.action != "open"),
            severities=Counter(entry.severity for entry in entries),
            causes=[],
            digest=[_describe_line(line, self.labels) for line in shown],
            notes=truncate_list(self.unreadable, _MAX_UNREADABLE),
            next_steps=[f"Open findings: {format_cli_command(self.deployment, 'status')}"],
            page=self.page.uri,
            link=self.page.console_url,
            **vars(lists),
        )

    def _get_exit_status(self) -> int:
        if self.has_drift:
            return DRIFTED
        if self.unreadable:
            return INCOMPLETE
        return CLEAN

    def _build_headline(self, changes: Sequence[Line], still_open: Sequence[Line]) -> Headline:
        """Name the most severe change. Without one, name the most severe open finding."""
        if changes:
            counts = _format_more(len(changes) - 1)
            critical = [line for line in still_open if line.key.level is SeverityLevel.CRITICAL]
            if critical:
                counts += f", {_count_entries(critical):,} critical open"
            return _summarize_change(_describe_line(changes[0], self.labels))._replace(counts=counts)
        if still_open:
            entry = still_open[0].leading_entry
            counts = _format_more(_count_entries(still_open) - 1)
            return Headline(f"still open: {entry.summary}", self.labels[entry.stack], counts)
        return Headline(f"{format_count(len(self.unreadable), 'object')} could not be read")


def _describe_line(line: Line, labels: Mapping[StackId, str]) -> AlertDigestLine:
    leading = line.leading_entry
    entries = [leading, *line.entries]
    stacks = list(dict.fromkeys(entry.stack for entry in entries))
    finding_ids = list(dict.fromkeys(entry.finding_id for entry in entries if entry.finding_id))
    return AlertDigestLine(
        severity=leading.severity,
        author=line.key.author,
        type=line.key.resource_type,
        path=line.key.path,
        logical_id=leading.logical_id,
        summary=leading.summary,
        counts=line.count_actions(),
        first_at=min(entry.at for entry in entries),
        last_at=max(entry.at for entry in entries),
        stacks=[labels[stack] for stack in stacks[:_MAX_NAMES]],
        stack_count=len(stacks),
        finding_ids=finding_ids[:_MAX_NAMES],
        finding_count=len(finding_ids),
    )


def _summarize_change(line: AlertDigestLine) -> Headline:
    if "stackDeleted" in line.counts:
        return Headline(f"{format_count(line.stack_count, 'short-lived stack')} deleted")
    if line.path == UNMANAGED_PATH and "set" in line.counts:
        return Headline(summarize_unmanaged(line))
    place = line.stacks[0]
    if line.stack_count > 1:
        place = format_count(line.stack_count, "stack")
    name = line.path or format_property(line)
    if "attributed" in line.counts:
        return Headline(f"earlier alert on {name}: the author is {line.author}", place)
    verb = "restored"
    if "set" in line.counts:
        verb = "changed"
    if line.author == UNKNOWN_AUTHOR:
        return Headline(f"{name} {verb}", place)
    if line.author:
        return Headline(f"{name} {verb} by {line.author}", place)
    (action,) = line.counts
    return Headline(f"drift of {name} {action}", place)


def _count_entries(lines: Sequence[Line]) -> int:
    return sum(len(line.entries) for line in lines)


def _format_more(count: int) -> str:
    if not count:
        return ""
    return f", {count:,} more"
