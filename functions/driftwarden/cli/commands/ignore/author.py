"""Finds the paths that a role is changing, for `ignore --by`.

The role need not be confirmed as the author yet. A finding's `tool_role` is the confirmed or only possible
author of its current value, unless that is critical. `possible_role` is the author of one recent edit.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from driftwarden.cli.lookup.findings import StoredFinding
from driftwarden.core.roles import shorten_role
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import TrackedFinding


class ChangedPath(NamedTuple):
    """A finding that a role has caused, and the role's name as it is written for that stack."""

    history: FindingHistory
    finding: TrackedFinding
    role: str


def iter_changed_paths(histories: Iterable[FindingHistory], role: str, account: str) -> Iterator[ChangedPath]:
    """Yield the open, hidden and ended findings that a role has recently changed.

    Args:
        histories: The histories to search.
        role: A result of `parse_role`.
        account: The role's account, unless `role` has one. A namesake in another account is another role.
    """
    if "/" not in role:
        role = f"{account}/{role}"
    for history in histories:
        if history.destroyed_at:
            continue
        name = shorten_role(role, history.account)
        for finding in (*history.findings, *history.suppressed):
            if name in _list_recent_roles(finding):
                yield ChangedPath(history, finding, name)


def _list_recent_roles(finding: TrackedFinding) -> set[str]:
    """Return the roles that wrote the finding's recent values, including those that await confirmation."""
    edits = (edit for edit in finding.revisions.edits if not edit.is_undo)
    return {finding.tool_role, *(edit.confirmed_role for edit in edits)} - {""}


def is_written_by(stored: StoredFinding, role: str) -> bool:
    """Return whether a rule with `by = role` hides the finding's value, once its author is confirmed."""
    tracked = stored.tracked
    if tracked is None:
        return False
    return tracked.tool_role == shorten_role(role, stored.stack.account)
