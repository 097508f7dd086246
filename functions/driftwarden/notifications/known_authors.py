"""Remembers the authors that a listed stack or a fleet has alerted about. No I/O.

An author is known for one scope and one severity. The scope is the finding. In a fleet, below high, it is
that property of that resource type in all stacks of one owner.
"""

from __future__ import annotations

import heapq
from collections.abc import Iterable, Iterator, Mapping
from datetime import timedelta
from typing import Final

from driftwarden.core.formatting.timestamps import shift_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.notifications.causes import Route, Update, compute_id, format_topic
from driftwarden.notifications.changes import FindingChange, FindingChanges

RETENTION: Final = timedelta(days=30)
MAX_ENTRIES: Final = 20_000
"""Limits the stored record to about 1.5 MB. The oldest authors are forgotten, so they alert again."""
_PENDING_AUTHOR: Final = "pending"
"""Stands for an author who is not named yet, so that the next edit waits for its own."""


class KnownAuthors:
    """A mutable copy of `SentRecord.known_authors`, without the entries that have expired at `now`.

    An entry's key has three words: the severity, `set` or `undone`, and a hash of the identity.
    """

    def __init__(self, stored: Mapping[str, Mapping[str, str]], now: str, *, is_fleet: bool) -> None:
        self._is_fleet = is_fleet
        oldest = shift_timestamp(now, -RETENTION)
        self._scopes: dict[str, dict[str, str]] = {}
        for scope, entries in stored.items():
            self._scopes[scope] = {key: at for key, at in entries.items() if at > oldest}

    def has_new_author(self, update: Update, change: FindingChange) -> bool:
        """Return whether any writer of a change is new. Who has only undone a value is new to setting one."""
        entries = self._scopes.get(self._get_scope(update, change.level), {})
        return any(entries.keys().isdisjoint(_list_keys(change, name)) for name in change.identities)

    def may_be_known(self, update: Update, change: FindingChange) -> bool:
        """Return whether a pending author can turn out to be known."""
        if not change.may_have_bystander:
            return not self.has_new_author(update, change)
        entries = self._scopes.get(self._get_scope(update, change.level), {})
        if change.identities:
            return any(entries.keys() & _list_keys(change, name) for name in change.identities)
        return any(key.startswith(_list_prefixes(change)) for key in entries)

    def record(self, alerted: Iterable[Update], others: Iterable[Update]) -> None:
        """Apply the changes of recorded updates, in the order in which scans saw them.

        Args:
            alerted: The updates of delivered alerts. Their authors become known.
            others: Those that had no alert now. Their authors only stay known, unless an earlier alert was
                sent without waiting for them.
        """
        steps = [(update, change, True) for update, _, change in _iter_changes(alerted)]
        for update, changes, change in _iter_changes(others):
            steps.append((update, change, change.revision in changes.last_alert.pending_revisions))
        steps.sort(key=lambda step: step[1].seen_at)

        for update, change, was_alerted in steps:
            if change.resets_authors:
                self._forget_others(update, change)
            if not change.is_hidden and change.level is not SeverityLevel.CRITICAL:
                self._remember(update, change, was_alerted=was_alerted)

    def to_dict(self) -> dict[str, dict[str, str]]:
        """Return the stored form."""
        entries = ((at, scope, key) for scope, own in self._scopes.items() for key, at in own.items())
        stored: dict[str, dict[str, str]] = {}
        for at, scope, key in heapq.nlargest(MAX_ENTRIES, entries):
            stored.setdefault(scope, {})[key] = at
        return stored

    def _remember(self, update: Update, change: FindingChange, *, was_alerted: bool) -> None:
        entries = self._scopes.setdefault(self._get_scope(update, change.level), {})
        identities = change.remembered_identities
        if change.is_pending and not identities:
            identities = (_PENDING_AUTHOR,)
        for identity in identities:
            keys = _list_keys(change, identity)
            if was_alerted:
                entries.setdefault(keys[0], change.seen_at)
            for key in entries.keys() & keys:
                entries[key] = max(entries[key], change.seen_at)

    def _forget_others(self, update: Update, change: FindingChange) -> None:
        """Forget all other authors at each severity, unless they have edited since the change."""
        own = tuple(map(compute_id, change.remembered_identities))
        for scope in {self._get_scope(update, level) for level in SeverityLevel}:
            entries = self._scopes.get(scope, {})
            self._scopes[scope] = {
                key: at for key, at in entries.items() if key.endswith(own) or at > change.seen_at
            }

    def _get_scope(self, update: Update, level: SeverityLevel) -> str:
        changes = update.changes
        if changes is None or not self._is_fleet or level.is_at_least(SeverityLevel.HIGH):
            return update.id
        # The topic of a tag has no resource type, because one job tags resources of every type.
        return compute_id(update.owner, format_topic(changes.resource_type, changes.path), changes.path)


def _iter_changes(updates: Iterable[Update]) -> Iterator[tuple[Update, FindingChanges, FindingChange]]:
    """Yield the changes for the topic. Chat repeats them, and must not make an author look known."""
    for update in updates:
        if update.changes and update.route is Route.TOPIC:
            for change in update.changes.items:
                yield update, update.changes, change


def _list_prefixes(change: FindingChange) -> tuple[str, str]:
    return f"{change.level} {change.action} ", f"{change.level} set "


def _list_keys(change: FindingChange, identity: str) -> list[str]:
    """List the keys that make a writer known for a change, starting with the one that the change adds."""
    return [prefix + compute_id(identity) for prefix in _list_prefixes(change)]
