"""Decides whether the unsent edits of a finding are news, or only the routine of a tool. No I/O.

A finding gets a numbered revision for each new value and each end. An edit is a revision in which someone set
a value or undid it. Other ends, such as a deploy or a revert, have no `Edit`.

Each edit alerts, with three exceptions:

- An ignore rule names the IAM role that made it (`Edit.trusted_roles`).
- A known tool made it. For example, a nightly job changes a table's capacity. Its first edit alerts. Its
  second edit alerts too, and stores its role as `SentAlert.tool_role`. The weekly reminder counts the others.
- The finding keeps switching between values that were already announced (see `switching.py`).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from enum import IntEnum, auto
from functools import cached_property
from itertools import takewhile

from driftwarden.core.model import SeverityLevel
from driftwarden.findings.authors import MAX_EDITS
from driftwarden.findings.edits import Edit
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import TrackedFinding
from driftwarden.findings.sent import SentAlert
from driftwarden.findings.switching import SWITCHING_NOTE, is_known_switch, is_switching, list_announced
from driftwarden.findings.unsent_edits import UnsentEdits


class Verdict(IntEnum):
    """What an edit means for alerts. For several edits, the highest verdict applies."""

    IGNORED = auto()
    """An ignore rule names its confirmed author."""
    ROUTINE = auto()
    """Subscribers know that its confirmed author is a tool, so the weekly reminder is enough."""
    SWITCH = auto()
    """It has no author, and restores a value that was announced."""
    AWAITS_AUTHOR = auto()
    """Event history may still show that it needs no alert."""
    NEWS = auto()


class EditReview:
    """Compares the edits of a finding with its last alert.

    Args:
        finding: An open or closed finding.
        sent: Its last alert on the owner's topic, if any.
        now: Current time (ISO 8601). If empty, no wait has expired.
    """

    def __init__(self, finding: TrackedFinding, sent: SentAlert | None, now: str) -> None:
        self._finding = finding
        self._revisions = finding.revisions
        self._last_alert = sent or SentAlert(revision=0, at=finding.timeline.first_seen)
        self._unsent = UnsentEdits(finding.revisions, self._last_alert, now)

    @cached_property
    def verdict(self) -> Verdict:
        """The highest verdict of the unsent edits, unless the revisions as a whole need more."""
        if not self._unsent.edits or self._has_value_without_edit():
            return Verdict.NEWS
        verdicts = [self._judge(edit) for edit in self._unsent.edits]
        highest = max(verdicts)

        if self._has_noteworthy_end(verdicts):
            return Verdict.NEWS

        # An ignored value is still open if its author was confirmed after the rules were applied.
        # The next scan hides it, so the alert waits for that scan.
        if self._finding.is_open and verdicts[-1] is Verdict.IGNORED:
            if self._unsent.is_overdue(self._unsent.edits[-1]) or highest is Verdict.NEWS:
                return Verdict.NEWS
            return Verdict.AWAITS_AUTHOR
        return highest

    @property
    def has_value_of_known_tool(self) -> bool:
        """Whether the last recorded value is that of an announced tool, so that it is reminded of weekly."""
        edit = self._revisions.find_edit(self._last_alert.revision)
        if edit is None or self._finding.level is SeverityLevel.CRITICAL:
            return False
        return bool(self._last_alert.tool_role) and edit.confirmed_role == self._last_alert.tool_role

    def complete_alert_record(self, record: SentAlert) -> SentAlert:
        """Return the record that replaces the last alert, with its next `tool_role` and `announced`.

        If the edits need no message, it keeps the time of the last alert, from which reminders count.
        """
        sent = self._last_alert
        record = replace(record, tool_role=self._find_new_tool() or sent.tool_role)
        if self.verdict in (Verdict.IGNORED, Verdict.ROUTINE):
            return replace(record, at=sent.at)
        if self.is_back_at_last_alert:
            return replace(sent, revision=record.revision)
        return replace(record, announced=list_announced(self._unsent))

    @property
    def is_back_at_last_alert(self) -> bool:
        """Whether the finding has only switched, and now has the value of its last alert again."""
        if self.verdict is not Verdict.SWITCH:
            return False
        last = self._unsent.edits[-1]
        return last.digest == self._last_alert.digest and not last.can_wait

    def list_settled(self) -> list[tuple[SentAlert, Verdict]]:
        """Return a record for each older edit that needs no alert, while a later one awaits its author.

        A tool that writes before every scan always has such a later edit, and only `MAX_EDITS` are stored.
        The last settled value is left out, so that the update about the later edits still covers a value.
        """
        settled = list(takewhile(lambda edit: self._judge(edit) <= Verdict.ROUTINE, self._unsent.edits))
        last_value = max((edit.revision for edit in settled if not edit.is_undo), default=0)
        return [
            (replace(self._last_alert, revision=edit.revision), self._judge(edit))
            for edit in settled
            if edit.revision < last_value
        ]

    def iter_notes(self) -> Iterator[str]:
        """Yield what an alert about the unsent edits says besides the finding's value."""
        for edit in self._unsent.edits:
            if edit.author and self._is_unexpected(edit):
                yield f"The author of {self._describe(edit)} is {edit.author.description}."
        if role := self._find_new_tool():
            yield (
                f"This looks like automation: role {role} has changed it again. Its further changes go into "
                "the weekly reminder. Anyone else's change still alerts."
            )
        if self._finding.is_open and is_switching(list_announced(self._unsent)):
            yield SWITCHING_NOTE

    def _judge(self, edit: Edit) -> Verdict:
        """Return the verdict about one edit. The first test that applies decides."""
        previous = self._unsent.find_previous(edit)
        if edit.level is SeverityLevel.CRITICAL:
            return Verdict.NEWS
        if edit.confirmed_role in edit.trusted_roles:
            return Verdict.IGNORED
        if edit.is_undo and previous and previous in self._unsent.edits and previous.trusted_roles:
            return self._judge(previous)  # Nobody is told when a hidden value ends.
        if edit.confirmed_role == self._last_alert.tool_role and self._unsent.is_repeat(
            edit, edit.confirmed_role
        ):
            return Verdict.ROUTINE
        if self._unsent.awaits_author(edit):
            return Verdict.AWAITS_AUTHOR
        if is_known_switch(edit, self._unsent):
            return Verdict.SWITCH
        return Verdict.NEWS

    def _has_noteworthy_end(self, verdicts: Sequence[Verdict]) -> bool:
        """Return whether subscribers must learn that a value is gone, although no edit may be news."""
        was_open = self._last_alert.is_open
        unsent_revisions = self._revisions.number - self._last_alert.revision
        has_end_without_edit = len(self._unsent.edits) < unsent_revisions
        if has_end_without_edit and (was_open or Verdict.ROUTINE in verdicts):
            return True
        has_only_ignored_edits = max(verdicts) is Verdict.IGNORED
        return was_open and has_only_ignored_edits

    def _has_value_without_edit(self) -> bool:
        """Return whether an unsent value may have no edit, for example because there were too many."""
        edits = self._revisions.edits
        if len(edits) >= MAX_EDITS and edits[0].revision > self._last_alert.revision + 1:
            return True
        unsent = {
            value.revision for value in self._revisions.values if value.revision > self._last_alert.revision
        }
        return not unsent.issubset(edit.revision for edit in edits)

    def _find_new_tool(self) -> str:
        """Return the role that an alert about the open finding calls automation, or ""."""
        edit = self._unsent.find_latest()
        if edit is None or edit.is_undo or edit.level is SeverityLevel.CRITICAL:
            return ""
        role = edit.confirmed_role
        if role in (self._last_alert.tool_role, *edit.trusted_roles) or not self._unsent.is_repeat(
            edit, role
        ):
            return ""
        return role

    def _is_unexpected(self, edit: Edit) -> bool:
        """Return whether a tool was expected to make an edit, but is not its confirmed author."""
        roles = self._unsent.list_expected_roles(edit)
        return bool(roles) and edit.confirmed_role not in roles

    def _describe(self, edit: Edit) -> str:
        if edit.is_undo:
            return f"the undo found at {edit.seen_at}"
        if edit is self._unsent.edits[-1]:
            return "this value"
        return f"an earlier value, found at {edit.seen_at},"


def awaits_author(history: FindingHistory, finding: TrackedFinding) -> bool:
    """Return whether another scan is needed, because an alert or a rule waits for a finding's author."""
    edits = finding.revisions.edits
    if not any(edit.can_wait or edit.trusted_roles for edit in edits):
        return False
    if finding.is_open and edits[-1].trusted_roles and edits[-1].can_wait:
        return True
    review = EditReview(finding, history.sent.alerts.get(finding.revisions.id), history.updated_at)
    return review.verdict is Verdict.AWAITS_AUTHOR
