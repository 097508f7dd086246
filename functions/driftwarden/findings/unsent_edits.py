"""The edits of a finding since its last alert, and the IAM roles that are expected to have made them.

An edit sets a value or undoes it. A role is expected if an ignore rule names it (`Edit.trusted_roles`), or if
it made the edit before. CloudTrail event history lags, so an alert can wait while such a role may still be
confirmed. For example, a nightly job changed a table's capacity yesterday, and the capacity changes again.
"""

from __future__ import annotations

from driftwarden.core.formatting.timestamps import shift_timestamp
from driftwarden.findings.edits import Edit
from driftwarden.findings.model import Revisions
from driftwarden.findings.revisions import MAX_DEFERRAL
from driftwarden.findings.sent import SentAlert


class UnsentEdits:
    """The edits after `last_alert`, oldest first, at the time `now` (ISO 8601)."""

    def __init__(self, revisions: Revisions, last_alert: SentAlert, now: str) -> None:
        self._revisions = revisions
        self.last_alert = last_alert
        self.now = now
        self.edits = [edit for edit in revisions.edits if edit.revision > last_alert.revision]

    def find_latest(self) -> Edit | None:
        """Return the edit that gave the finding its present state, even if it was sent."""
        return self._revisions.find_edit(self._revisions.number)

    def find_previous(self, edit: Edit) -> Edit | None:
        """Return the edit directly before another. There is none after a deploy or a revert."""
        return self._revisions.find_edit(edit.revision - 1)

    def is_repeat(self, edit: Edit, role: str) -> bool:
        """Return whether `role` made the edits directly before this one, and one was at least as severe.

        A critical edit has no `possible_role`, so it never makes its author a known tool.
        """
        previous = self.find_previous(edit)
        while role and previous and previous.confirmed_role == previous.possible_role == role:
            if previous.level.is_at_least(edit.level):
                return True
            previous = self.find_previous(previous)
        return False

    def awaits_author(self, edit: Edit) -> bool:
        """Return whether a pending author can still make an edit ignored, or a tool's repeat."""
        if not self._has_role_to_wait_for(edit) or self.is_overdue(edit):
            return False
        previous = self.find_previous(edit)
        if edit.confirmed_role and previous:
            # This author is known. Whether the edit is a repeat now depends on the previous author.
            return previous.can_wait
        return edit.can_wait

    def _has_role_to_wait_for(self, edit: Edit) -> bool:
        """Return whether an expected role can be the author. Anyone else's edit alerts at once."""
        roles = self.list_expected_roles(edit)
        if edit.is_undo:
            # Rules hide only values, so an undo is quiet only if the known tool made it.
            roles &= {self.last_alert.tool_role}
        if edit.author and edit.author.writers:
            # Event history already shows a write, so no other role can be confirmed later.
            return edit.possible_role in roles
        return bool(roles)

    def is_overdue(self, edit: Edit) -> bool:
        """Return whether the alert about an edit has waited for as long as it may."""
        return self.now >= shift_timestamp(edit.seen_at, MAX_DEFERRAL)

    def list_expected_roles(self, edit: Edit) -> set[str]:
        """Return the likely authors of an edit: its trusted roles, and the author of the previous edit.

        That author counts only if it has just made an edit that was as severe. If it is still unknown, the
        roles that were expected for the previous edit stand in for it.
        """
        roles = set(edit.trusted_roles)
        previous = self.find_previous(edit)
        if previous and previous.possible_role:
            if previous.level.is_at_least(edit.level) or self.is_repeat(edit, previous.confirmed_role):
                roles.add(previous.possible_role)
        elif previous and previous.can_wait and previous in self.edits:
            roles |= self.list_expected_roles(previous)
        return roles
