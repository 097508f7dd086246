"""Reads the writes to a finding's resource from CloudTrail, and passes them to `decide_author`.

CloudTrail delivers records late. An author therefore keeps its `query` for as long as later scans must repeat
the lookup, which can confirm a PENDING author or withdraw a CONFIRMED one.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import cached_property
from typing import Any

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.timestamps import format_timestamp, has_elapsed
from driftwarden.core.model import Path, StackRef, StackState
from driftwarden.core.roles import shorten_role
from driftwarden.findings.digests import identify_value
from driftwarden.findings.edits import Author, AuthorQuery, AuthorState
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import EVENT_HISTORY_LAG, TrackedFinding
from driftwarden.scan.cloudtrail.attribution.confirmation import PropertyWrite, Writer, decide_author
from driftwarden.scan.cloudtrail.attribution.effects import Effect, find_effect
from driftwarden.scan.cloudtrail.attribution.events import WriteEvent, parse_write_event
from driftwarden.scan.cloudtrail.attribution.operations import is_invoked_by
from driftwarden.scan.cloudtrail.attribution.queries import build_query
from driftwarden.scan.cloudtrail.attribution.resource_writes import get_deployment_time, list_resource_writes
from driftwarden.scan.cloudtrail.event_history import EVENT_RETENTION, EventHistory, EventHistoryError


@dataclass(frozen=True, kw_only=True)
class AuthorFinder:
    """Looks up the authors of one scan's findings. Not thread-safe.

    Attributes:
        history: The finding history before the scan, with the authors that earlier scans found.
        redact: Removes secrets from the fields of a CloudTrail record.
        now: A time after all reads of the scan (ISO 8601).
        triggers: The change events that started the scan, by logical id. They never confirm an author.
    """

    state: StackState
    events: EventHistory
    history: FindingHistory
    redact: Callable[[str], str]
    now: str = field(default_factory=lambda: format_timestamp(datetime.now(UTC)))
    triggers: Mapping[str, Sequence[WriteEvent]] = field(default_factory=dict)

    def find(self, finding: Finding) -> Author:
        """Return the author of a finding's live value. A failed request gives a pending one."""
        tracked = self._tracked.get((finding.logical_id, format_path(finding.path)))
        if tracked is None or not _has_same_value(tracked, finding):
            return self.find_new(finding.logical_id, finding.path, finding.live)
        if tracked.attribution.author:
            return self.refresh(finding.logical_id, finding.path, tracked.attribution.author, self.now)
        seen_at = tracked.timeline.since
        if tracked.suppression:
            seen_at = tracked.timeline.last_seen  # Its `since` stays when the hidden value changes.
        query = build_query(finding.live, tracked.attribution.edited_after, seen_at)
        return self._look_up(finding.logical_id, finding.path, query, seen_at)

    def find_new(self, logical_id: str, path: Path, value: Any) -> Author:
        """Return the author of a redacted value that the last scan of its resource did not show."""
        query = build_query(value, self.history.get_read_time(logical_id), self.now)
        author = self._look_up(logical_id, path, query, self.now)
        # While event history shows no writer, the only caller in the change events is the likely one.
        callers = {self._identify(event) for event in self.triggers.get(logical_id, ())}
        if author.state is AuthorState.PENDING and not author.writers and len(callers) == 1:
            (caller,) = callers
            return replace(author, role=caller.role, writers=(caller.name,))
        return author

    def refresh(self, logical_id: str, path: Path, author: Author, last_seen: str) -> Author:
        """Repeat the lookup of an earlier scan, unless its result is final.

        Args:
            logical_id: The finding's resource.
            path: The finding's path.
            author: The earlier result.
            last_seen: When a scan last showed the value. Anyone who wrote before that may be its author.
        """
        query = author.query
        if query is None:
            return author
        if author.state is AuthorState.CONFIRMED:
            return self._check_late_records(logical_id, path, author, query)
        found = self._look_up(logical_id, path, query, last_seen)
        if found.state is AuthorState.PENDING and not found.writers:
            return replace(found, role=author.role, writers=author.writers)
        return found

    def _check_late_records(self, logical_id: str, path: Path, author: Author, query: AuthorQuery) -> Author:
        """Keep a confirmed author, unless a record of another writer has arrived since."""
        found = self._look_up(logical_id, path, query, query.seen_at)
        if set(found.writers) - set(author.writers):
            return found
        return replace(author, query=found.query)

    def _look_up(self, logical_id: str, path: Path, query: AuthorQuery, until: str) -> Author:
        if logical_id not in self.state.records:
            return Author(state=AuthorState.UNCONFIRMED, doubt="the resource has left the stack")
        try:
            # To save requests, first skip the time since the fleet's last run, which may have seen the write.
            if not has_elapsed(query.seen_at, self.now, EVENT_HISTORY_LAG):
                author = self._read_author(logical_id, path, query, until, skips_latest=True)
                if author.writers:
                    return author
            return self._read_author(logical_id, path, query, until, skips_latest=False)
        except EventHistoryError as error:
            return Author(state=AuthorState.PENDING, doubt=f"the {error}", query=query)

    def _read_author(
        self, logical_id: str, path: Path, query: AuthorQuery, until: str, *, skips_latest: bool
    ) -> Author:
        records, is_complete = list_resource_writes(
            self.events, self.state, logical_id, (query.after, until), skips_latest=skips_latest
        )
        deployed_at = get_deployment_time(self.state)
        writes = []
        for record in records:
            effect = find_effect(record, self.state.records[logical_id], path, query)
            if effect is Effect.UNRELATED:
                continue
            event = parse_write_event(record)
            # The stack's own deploy is no competing writer, unless it wrote exactly this value.
            is_deployment = is_invoked_by(record, "cloudformation") and event.time <= deployed_at
            if effect is Effect.SAME_VALUE or not is_deployment:
                # A malformed record has no time, so it may be the last one.
                writes.append(PropertyWrite(event.time or until, self._identify(event), effect))
        return decide_author(writes, query, self.now, is_complete=is_complete, is_new=self._is_new(query))

    def _is_new(self, query: AuthorQuery) -> bool:
        """Return whether the search reaches a time without the value. An update of a stack can keep drift."""
        start = query.after
        if not start and self.state.origin.is_first_deployment:
            start = get_deployment_time(self.state)
        return bool(start) and not has_elapsed(start, self.now, EVENT_RETENTION)

    def _identify(self, event: WriteEvent) -> Writer:
        role = shorten_role(event.tool_role, self.events.clients.account_id)
        # A mask could stand for several roles.
        if role and self.redact(role) == role:
            return Writer(f"role {role}", role)
        return Writer(self.redact(event.person), "")

    @cached_property
    def _tracked(self) -> dict[tuple[str, str], TrackedFinding]:
        findings = (*self.history.suppressed, *self.history.open_findings)
        return {(finding.logical_id, finding.path): finding for finding in findings}


def _has_same_value(tracked: TrackedFinding, finding: Finding) -> bool:
    if finding.evidence and finding.evidence.has_new_hash:
        return False
    if finding.evidence and finding.evidence.previous_key == tracked.key and finding.evidence.is_unchanged:
        return True
    return tracked.digest == identify_value(finding)


class AuthorCache:
    """Provides `ScanSettings.find_author`, with one `AuthorFinder` for each scanned state. Thread-safe.

    Args:
        create_finder: Called when a rule first needs an author, which is after the stack was read.
    """

    def __init__(self, create_finder: Callable[[StackState], AuthorFinder]) -> None:
        self._create_finder = create_finder
        self._finders: dict[StackRef, AuthorFinder] = {}
        self._lock = threading.Lock()

    def find(self, state: StackState, finding: Finding) -> Author:
        """See `AuthorFinder.find`."""
        with self._lock:
            finder = self._finders.get(state.ref)
            if finder is None or finder.state is not state:
                finder = self._create_finder(state)
                self._finders[state.ref] = finder
            return finder.find(finding)
