"""Decides whether the unsent edits of a finding are news, or only the routine of a tool. No I/O.

A finding gets a numbered revision for each new value and each end. An edit is a revision in which someone set
a value or undid it. Other ends, such as a deploy or a revert, have no `Edit`.

Each edit alerts, unless an ignore rule names its author or the finding is in one of two quiet states. The
last alert (`SentAlert`) stores the state, and `complete_alert_record` advances it:

- Known tool (`tool_role`). A nightly job changes a table's capacity. Its first edit alerts. Its second edit
  alerts too, and calls the job's role a tool. Only the weekly reminder counts that role's later edits.
- Switching (`announced`). A value without a known author was announced three times. Switches between
  announced values then pause, until a value lasts for `SWITCH_WINDOW` or has a writer.

CloudTrail event history lags, so an alert can wait for an edit's author. `Edit.can_wait` means that the
author is still pending, and that the next scan is soon enough to wait for.

The IAM role that did make an edit ("" if there is none):
    Confirmed role: Event history shows that it wrote the value, and that nobody else can have.
    Possible role: The confirmed role, or the only one that can still be confirmed.

The roles whose edit would be no surprise:
    Trusted role: An ignore rule hides the values that it writes.
    Tool role: An alert about this finding has called it automation.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import timedelta
from enum import IntEnum, auto
from functools import cached_property
from itertools import takewhile
from typing import Final

from driftwarden.core.formatting.timestamps import shift_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.authors import MAX_EDITS
from driftwarden.findings.edits import Edit
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import TrackedFinding
from driftwarden.findings.revisions import MAX_DEFERRAL
from driftwarden.findings.sent import SentAlert

SWITCH_WINDOW: Final = timedelta(days=3)
"""A value that lasts this long no longer switches. It is longer than the weekend of a nightly job."""
_ALERTS_BEFORE_SWITCHING: Final = 3
_MAX_ANNOUNCED: Final = 6
_SWITCHING_NOTE: Final = (
    "It keeps switching between announced values, and has no known author. "
    f"Another such switch is sent only if it lasts {SWITCH_WINDOW.days} days."
)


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
        self._sent = sent or SentAlert(revision=0, at=finding.timeline.first_seen)
        self._now = now
        self._unsent = [edit for edit in self._revisions.edits if edit.revision > self._sent.revision]

    @cached_property
    def verdict(self) -> Verdict:
        """The highest verdict of the unsent edits, unless the revisions as a whole need more."""
        if not self._unsent or self._has_value_without_edit():
            return Verdict.NEWS
        verdicts = [self._judge(edit) for edit in self._unsent]
        highest = max(verdicts)

        # A deploy or a revert is news if it ended a value that subscribers know, or that a tool wrote.
        unsent_revisions = self._revisions.number - self._sent.revision
        has_end_without_edit = len(self._unsent) < unsent_revisions
        if has_end_without_edit and (self._sent.is_open or Verdict.ROUTINE in verdicts):
            return Verdict.NEWS
        if self._sent.is_open and highest is Verdict.IGNORED:
            return Verdict.NEWS  # Subscribers must learn that the value that they know is gone.

        # An ignored value is still open if its author was confirmed after the rules were applied.
        # The next scan hides it, so the alert waits for that scan.
        if self._finding.is_open and verdicts[-1] is Verdict.IGNORED:
            if self._is_overdue(self._unsent[-1]) or highest is Verdict.NEWS:
                return Verdict.NEWS
            return Verdict.AWAITS_AUTHOR
        return highest

    @property
    def has_value_of_known_tool(self) -> bool:
        """Whether the last recorded value is that of an announced tool, so that it is reminded of weekly."""
        edit = self._revisions.find_edit(self._sent.revision)
        if edit is None or self._finding.level is SeverityLevel.CRITICAL:
            return False
        return bool(self._sent.tool_role) and edit.confirmed_role == self._sent.tool_role

    def complete_alert_record(self, status: SentAlert) -> SentAlert:
        """Return the record that replaces the last alert, with its next `tool_role` and `announced`.

        If the edits need no message, it keeps the time of the last alert, from which reminders count.
        """
        sent = self._sent
        status = replace(status, tool_role=self._find_new_tool() or sent.tool_role)
        if self.verdict in (Verdict.IGNORED, Verdict.ROUTINE):
            return replace(status, at=sent.at)
        if self.is_back_at_last_alert:
            return replace(sent, revision=status.revision)
        return replace(status, announced=self._list_announced())

    @property
    def is_back_at_last_alert(self) -> bool:
        """Whether the finding has only switched, and now has the value of its last alert again."""
        if self.verdict is not Verdict.SWITCH:
            return False
        last = self._unsent[-1]
        return last.digest == self._sent.digest and not last.can_wait

    def list_settled(self) -> list[tuple[SentAlert, Verdict]]:
        """Return a status for each older edit that needs no alert, while a later one awaits its author.

        A tool that writes before every scan always has such a later edit, and only `MAX_EDITS` are stored.
        The last settled value is left out, so that the update about the later edits still covers a value.
        """
        settled = list(takewhile(lambda edit: self._judge(edit) <= Verdict.ROUTINE, self._unsent))
        last_value = max((edit.revision for edit in settled if not edit.is_undo), default=0)
        return [
            (replace(self._sent, revision=edit.revision), self._judge(edit))
            for edit in settled
            if edit.revision < last_value
        ]

    def iter_notes(self) -> Iterator[str]:
        """Yield what an alert about the unsent edits says besides the finding's value."""
        for edit in self._unsent:
            if edit.author and self._is_unexpected(edit):
                yield f"The author of {self._describe(edit)} is {edit.author.description}."
        if role := self._find_new_tool():
            yield (
                f"This looks like automation: role {role} has changed it again. Its further changes go into "
                "the weekly reminder. Anyone else's change still alerts."
            )
        if self._finding.is_open and is_switching(self._list_announced()):
            yield _SWITCHING_NOTE

    def _judge(self, edit: Edit) -> Verdict:
        """Return the verdict about one edit. The first test that applies decides."""
        previous = self._revisions.find_edit(edit.revision - 1)
        if edit.level is SeverityLevel.CRITICAL:
            return Verdict.NEWS
        if edit.confirmed_role in edit.trusted_roles:
            return Verdict.IGNORED
        if edit.is_undo and previous and previous in self._unsent and previous.trusted_roles:
            return self._judge(previous)  # Nobody is told when a hidden value ends.
        if edit.confirmed_role == self._sent.tool_role and self._is_repeat(edit, edit.confirmed_role):
            return Verdict.ROUTINE
        if self._awaits_author(edit, previous):
            return Verdict.AWAITS_AUTHOR
        return self._judge_switch(edit)

    def _is_repeat(self, edit: Edit, role: str) -> bool:
        """Return whether `role` made the edits directly before this one, and one was at least as severe."""
        previous = self._revisions.find_edit(edit.revision - 1)
        while role and previous and previous.confirmed_role == role:
            if previous.level.is_at_least(edit.level):
                return True
            previous = self._revisions.find_edit(previous.revision - 1)
        return False

    def _awaits_author(self, edit: Edit, previous: Edit | None) -> bool:
        """Return whether a pending author can still make an edit ignored, or a tool's repeat."""
        if not self._has_role_to_wait_for(edit) or self._is_overdue(edit):
            return False
        if edit.confirmed_role and previous:
            # This author is known. Whether the edit is a repeat now depends on the previous author.
            return previous.can_wait
        return edit.can_wait

    def _has_role_to_wait_for(self, edit: Edit) -> bool:
        """Return whether an expected role can be the author. Anyone else's edit alerts at once."""
        roles = self._list_expected_roles(edit)
        if edit.is_undo:
            # Rules hide only values, so an undo is quiet only if the known tool made it.
            roles &= {self._sent.tool_role}
        if edit.author and edit.author.writers:
            # Event history already shows a write, so no other role can be confirmed later.
            return edit.possible_role in roles
        return bool(roles)

    def _is_overdue(self, edit: Edit) -> bool:
        return self._now >= shift_timestamp(edit.seen_at, MAX_DEFERRAL)

    def _list_expected_roles(self, edit: Edit) -> set[str]:
        """Return the likely authors of an edit: its trusted roles, and the author of the previous edit.

        That author counts only if it has just made an edit that was as severe. If it is still unknown, the
        roles that were expected for the previous edit stand in for it.
        """
        roles = set(edit.trusted_roles)
        previous = self._revisions.find_edit(edit.revision - 1)
        if previous and previous.possible_role:
            if previous.level.is_at_least(edit.level) or self._is_repeat(edit, previous.confirmed_role):
                roles.add(previous.possible_role)
        elif previous and previous.can_wait and previous in self._unsent:
            roles |= self._list_expected_roles(previous)
        return roles

    def _judge_switch(self, edit: Edit) -> Verdict:
        """Return SWITCH if a switching finding goes on as announced, and NEWS otherwise."""
        sent = self._sent
        if not is_switching(sent.announced) or not self._is_anonymous(edit):
            return Verdict.NEWS
        is_announced = edit.is_undo or edit.digest in sent.announced
        if not is_announced or not sent.is_open_at_least(edit.level):
            return Verdict.NEWS
        # The switching has stopped if the latest value, or the one before this edit, lasted a whole window.
        if self._now >= shift_timestamp(self._unsent[-1].seen_at, SWITCH_WINDOW):
            return Verdict.NEWS
        previous = self._revisions.find_edit(edit.revision - 1)
        if previous is None or edit.seen_at >= shift_timestamp(previous.seen_at, SWITCH_WINDOW):
            return Verdict.NEWS
        return Verdict.SWITCH

    def _is_anonymous(self, edit: Edit) -> bool:
        """Return whether an edit is below critical, and no writer of it is known or expected."""
        has_writer = edit.author is not None and bool(edit.author.writers)
        return not (has_writer or self._list_expected_roles(edit) or edit.level is SeverityLevel.CRITICAL)

    def _list_announced(self) -> tuple[str, ...]:
        """Return the digests of the values in recent alerts, including an alert about the last edit.

        The list starts again if that edit is not anonymous, or after `SWITCH_WINDOW` without an alert.
        """
        edit = self._revisions.find_edit(self._revisions.number)
        if edit is None or not self._is_anonymous(edit):
            return ()
        announced = self._sent.announced
        if self._now >= shift_timestamp(self._sent.at, SWITCH_WINDOW):
            announced = ()
        if edit.is_undo:
            return announced
        return (*announced, edit.digest)[-_MAX_ANNOUNCED:]

    def _has_value_without_edit(self) -> bool:
        """Return whether an unsent value may have no edit, for example because there were too many."""
        edits = self._revisions.edits
        if len(edits) >= MAX_EDITS and edits[0].revision > self._sent.revision + 1:
            return True
        unsent = {value.revision for value in self._revisions.values if value.revision > self._sent.revision}
        return not unsent.issubset(edit.revision for edit in edits)

    def _find_new_tool(self) -> str:
        """Return the role that an alert about the open finding calls automation, or ""."""
        edit = self._revisions.find_edit(self._revisions.number)
        if edit is None or edit.is_undo or edit.level is SeverityLevel.CRITICAL:
            return ""
        role = edit.confirmed_role
        if role in (self._sent.tool_role, *edit.trusted_roles) or not self._is_repeat(edit, role):
            return ""
        return role

    def _is_unexpected(self, edit: Edit) -> bool:
        """Return whether a tool was expected to make an edit, but is not its confirmed author."""
        roles = self._list_expected_roles(edit)
        return bool(roles) and edit.confirmed_role not in roles

    def _describe(self, edit: Edit) -> str:
        if edit.is_undo:
            return f"the undo found at {edit.seen_at}"
        if edit is self._unsent[-1]:
            return "this value"
        return f"an earlier value, found at {edit.seen_at},"


def is_switching(announced: Sequence[str]) -> bool:
    """Return whether the last value of `SentAlert.announced` keeps returning."""
    return bool(announced) and announced.count(announced[-1]) >= _ALERTS_BEFORE_SWITCHING


def awaits_author(history: FindingHistory, finding: TrackedFinding) -> bool:
    """Return whether another scan is needed, because an alert or a rule waits for a finding's author."""
    edits = finding.revisions.edits
    if not any(edit.can_wait or edit.trusted_roles for edit in edits):
        return False
    if finding.is_open and edits[-1].trusted_roles and edits[-1].can_wait:
        return True
    review = EditReview(finding, history.sent.alerts.get(finding.revisions.id), history.updated_at)
    return review.verdict is Verdict.AWAITS_AUTHOR
