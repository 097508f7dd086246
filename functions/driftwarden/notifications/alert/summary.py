"""What an alert is about, which decides its kind, severity, subject and commands.

A finding that is open and unchanged is only counted, so that no other update pages anyone for it again.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Final, Literal, NamedTuple, TypeAlias

from driftwarden.aws.error_codes import mentions_denial
from driftwarden.core.advice import SOURCE_ADVICE, format_cli_command
from driftwarden.core.construct_paths import shorten_path
from driftwarden.core.errors import RoleNotAssumed, StateNotFound, StateUnreadable
from driftwarden.core.exit_codes import CLEAN, DRIFTED, INCOMPLETE, is_incomplete
from driftwarden.core.findings import Finding, ResourceResult
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.core.installation import get_installation
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.model import COVERAGE_GAP_ID, SUPPRESSED_STATES, FindingState, TrackedFinding
from driftwarden.notifications.alert.changes import AlertableChanges
from driftwarden.reports.display import format_levels, sort_findings
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.reports.next_steps import NextStep, StackCommands
from driftwarden.reports.sentence import remove_details, summarize_finding

AlertKind: TypeAlias = Literal[
    "drift", "incomplete", "failed", "destroyed", "accepted", "notice", "ended", "resolved"
]
_MIN_TEXT_LENGTH: Final = 16
_FAILURE_CAUSES: Final = {
    RoleNotAssumed.__name__: "a role could not be assumed",
    StateNotFound.__name__: "the stack was not found",
    StateUnreadable.__name__: "the template or state is unreadable",
    TimeoutError.__name__: "it timed out",
}


class Headline(NamedTuple):
    """The end of a subject, such as `the table was deleted (Orders), 2 more`.

    Attributes:
        detail: A resource or a cause. It follows `text` in parentheses, if there is room.
        counts: What else the alert is about. `text` is cut before it.
    """

    text: str
    detail: str = ""
    counts: str = ""

    def format(self, limit: int = 255) -> str:
        """Join the parts within `limit` characters. A text that is too long is cut after a word."""
        room = max(limit - len(self.counts), _MIN_TEXT_LENGTH)
        text = f"{self.text} ({self.detail})" if self.detail else self.text
        if len(text) > room:
            text = (
                self.text
                if len(self.text) <= room
                else f"{self.text[: room - 2].rsplit(' ', 1)[0][: room - 3]}..."
            )
        return text + self.counts


@dataclass(frozen=True)
class AlertSummary:
    """A scan's redacted report, and the changes that make its alert due."""

    document: ScanReport
    changes: AlertableChanges

    @cached_property
    def updates(self) -> dict[str, str]:
        """Why the alert lists each open finding, by key. The later of two reasons applies."""
        changes, expired = self.changes, [finding for finding in self.changes.new if finding.was_suppressed]
        names = ("new", "expired", "changed", "raised", "reminder")
        groups = (changes.new, expired, changes.changed, changes.raised, changes.reminders)
        return {finding.key: name for name, group in zip(names, groups, strict=True) for finding in group}

    @cached_property
    def drift(self) -> list[Finding]:
        """The report's findings that the alert is about, most severe first."""
        return [f for f in sort_findings(self.document.findings) if self.document.get_key(f) in self.updates]

    @cached_property
    def unverified(self) -> list[TrackedFinding]:
        """The open findings that the scan could not check, or that are due but out of its scope."""
        findings = (*self.changes.listed, *self.changes.unchanged, *self.changes.deferred)
        unchecked = (
            f
            for f in findings
            if f.state is FindingState.UNKNOWN or (f.type and not self.document.covers(f.logical_id))
        )
        return sorted(unchecked, key=lambda finding: finding.level.rank)

    @cached_property
    def uncompared(self) -> list[ResourceResult]:
        """The resources with a gap that the user can clear, if the alert is about those gaps."""
        is_due = any(finding.logical_id == COVERAGE_GAP_ID for finding in self.changes.listed)
        return list(filter(is_incomplete, self.document.uncompared)) if is_due else []

    @property
    def exit_status(self) -> int:
        """The scan's exit status, combined with that of the open findings that it did not check."""
        statuses = {DRIFTED if f.type else INCOMPLETE for f in self.changes.unscanned if f.is_open}
        statuses |= {self.document.exit_status, INCOMPLETE if self.unverified else CLEAN}
        return min(statuses - {CLEAN}, default=CLEAN)

    @property
    def kind(self) -> AlertKind:
        """The alert's `kind`. Only `resolved` says that the stack has no open finding."""
        changes = self.changes
        if self.document.error or self.document.destroyed:
            return "destroyed" if self.document.destroyed else "failed"
        if changes.listed:
            return "drift" if self.drift or any(f.type for f in changes.unnotified) else "incomplete"
        if changes.accepted or changes.notices:
            return "accepted" if changes.accepted else "notice"
        is_over = self.exit_status == CLEAN and not any(finding.remains_live for finding in changes.closed)
        return "resolved" if is_over and not changes.transient else "ended"

    @property
    def level(self) -> SeverityLevel | None:
        """The alert's `severity`. A destroyed stack's resources may still have their findings."""
        changes = self.changes
        findings = (
            *changes.listed,
            *changes.accepted,
            *changes.transient,
            *(finding for finding in changes.closed if finding.remains_live),
            *(self.unverified if self.kind == "destroyed" else ()),
        )
        levels = {*(f.level for f in findings), *(notice.severity for notice in changes.notices)}
        return next((level for level in SeverityLevel if level in levels), None)

    @cached_property
    def items(self) -> list[tuple[str, TrackedFinding | ResourceResult | Notice]]:
        """Everything that the alert is about, each with the word for it in a subject."""
        changes = self.changes
        words = {"new": "drifted", "expired": "open again", "raised": "more severe", "reminder": "still open"}
        return [
            *((words.get(self.updates[f.key], "changed again"), f) for f in changes.listed if f.type),
            *(("has ended", finding) for finding in changes.transient),
            *((finding.state.value, finding) for finding in changes.accepted),
            *(("to review", notice) for notice in changes.other_notices),
            *(("not compared", resource) for resource in self.uncompared),
            *((finding.state.value, finding) for finding in changes.ended),
        ]

    @cached_property
    def headline(self) -> Headline:
        """What the alert is about. It also counts the stack's open findings if they are more severe."""
        headline, level = self._build_headline(), self.level
        worst = min((finding.level for finding in self._also_open), key=lambda own: own.rank, default=None)
        if worst is None or (level and level.is_at_least(worst)):
            return headline
        count = sum(finding.level is worst for finding in self._also_open)
        return headline._replace(counts=f"{headline.counts}; {count:,} {worst} open")

    @cached_property
    def _also_open(self) -> list[TrackedFinding]:
        others = (*self.changes.unchanged, *self.changes.deferred, *self.changes.unscanned)
        return [finding for finding in others if finding.is_open and finding.type]

    def _build_headline(self) -> Headline:
        """The sentence of the most severe open, accepted or transient finding, or else what happened."""
        is_critical = self.level is SeverityLevel.CRITICAL
        if self.document.destroyed:
            return Headline("no longer exists", counts=", with a critical finding" if is_critical else "")
        if error := self.document.error:
            denial = "access was denied" if mentions_denial(error.message) else ""
            cause = _FAILURE_CAUSES.get(error.error_class, denial)
            return Headline("the scan failed", cause, ", with a critical finding" if is_critical else "")
        counts = Counter(word for word, _ in self.items)
        findings = ((word, item) for word, item in self.items if isinstance(item, TrackedFinding))
        live = [
            (word, item)
            for word, item in findings
            if item.is_open or item.state in SUPPRESSED_STATES or word == "has ended"
        ]
        if live:
            word, finding = min(live, key=lambda pair: (pair[1].level.rank, pair[0] == "still open"))
            others = counts - Counter([word])
            rest = "".join(f", {n:,} {'more' if other == word else other}" for other, n in others.items())
            text = ("" if word == "drifted" else f"{word}: ") + remove_details(self._describe(finding))
            return Headline(text, _format_name(finding) if finding.type else "", rest)
        word, item = self.items[0] if len(self.items) == 1 else ("", None)
        if isinstance(item, TrackedFinding) and not item.type:
            return Headline(item.end_reason)
        if item and not isinstance(item, Notice):
            return Headline(f"{_format_name(item)} {word}")
        return Headline(", ".join(f"{n:,} {word}" for word, n in counts.items()) or "not fully checked")

    def _describe(self, finding: TrackedFinding) -> str:
        """The history drops the sentence of a finding that closes, but the report has an accepted one."""
        candidates = () if finding.summary or finding in self.changes.transient else self.document.findings
        reported = next((f for f in candidates if self.document.get_key(f) == finding.key), None)
        return summarize_finding(reported) if reported else finding.description

    def list_notes(self) -> list[str]:
        """List the lines about what else the stack has, and about the conditions of the scan."""
        document, changes = self.document, self.changes
        counts = {
            "Also open": format_levels(finding.level for finding in self._also_open),
            "Suppressed": format_levels(finding.level for finding in changes.suppressed),
            "Not compared": "" if self.uncompared else f"{len(document.uncompared) or ''}",
        }
        conditions = {
            "The stack was destroyed. Retained resources may still have drift.": document.destroyed,
            "The rest of the stack was not scanned.": document.is_partial and self.kind == "resolved",
            "A deploy was running.": document.during_deployment,
            "Flapping: alerts at this severity are held until the next reminder.": changes.flapping,
        }
        # The warnings name the buckets whose rules and acceptances applied.
        warnings = document.warnings[-2:] if self.kind in ("accepted", "notice") else []
        notes = (
            " ".join(f"{label}: {text}." for label, text in counts.items() if text),
            " ".join(text for text, applies in conditions.items() if applies),
            *(f"Note: {shorten_middle(text, 200)}" for text in warnings),
        )
        return list(filter(None, notes))

    def list_steps(self) -> list[str]:
        """List the commands, each with a short label, and then the credentials that they need."""
        steps = list(self._iter_steps(StackCommands.from_scan_report(self.document)))
        document, scanner = self.document, self.document.scanner
        if scanner and scanner.account != document.account and any(step.command for step in steps):
            text = f"Run these in account {scanner.account}"
            printed = {step.command.split()[1] for step in steps if step.command}
            if names := [name for name in SOURCE_ADVICE[document.source].account_commands if name in printed]:
                text += (
                    f". For `{'`, `'.join(names)}`, add --role-arn with a role in account {document.account}"
                )
            steps.append(NextStep(text))
        return list(map(str, steps))

    def _iter_steps(self, commands: StackCommands) -> Iterable[NextStep]:
        if self.document.error:
            return self._iter_failure_steps(commands)
        if self.drift:
            first = self.drift[0]
            heading = [NextStep(f"These commands are for {first.id}")] if self.drift[1:] else []
            return (*heading, *commands.iter_alert_steps(first))
        if self.uncompared:
            return [NextStep("Details", commands.format_stack_command("explain"))]
        if self.kind == "resolved" and not self.changes.suppressed:
            return [NextStep("No action is needed")]
        status = ("status", self.document.stack, *(["--all"] if self.changes.suppressed else []))
        steps = [NextStep("Status", format_cli_command(commands.deployment, *status))]
        if finding := min(self.changes.accepted, key=lambda item: item.level.rank, default=None):
            verb = "accept" if finding.state is FindingState.ACCEPTED else "ignore"
            arguments = (verb, finding.get_id(self.document.stack_id), "--withdraw", *commands.options)
            steps.append(NextStep("Withdraw", format_cli_command(commands.deployment, *arguments)))
        return steps

    def _iter_failure_steps(self, commands: StackCommands) -> Iterator[NextStep]:
        document = self.document
        if document.is_state_missing and (advice := get_installation().advise("remove any entry for it")):
            yield NextStep(f"If the stack is gone for good, {advice}")
        if not document.destroyed:
            yield NextStep(f"The scanner's log has the details under {document.scan_id}")
            yield NextStep("Scan again", commands.format_stack_command("scan"))


def _format_name(item: TrackedFinding | ResourceResult) -> str:
    return shorten_middle(shorten_path(item.construct_path) or item.logical_id, 30)
