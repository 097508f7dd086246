"""Names the author of each finding, from the writes since the last scan that did not show it.

An author has one of three certainties, from the highest to the lowest:

- `exact`: The request has the live value.
- `operation`: The request sets the property, but does not show that value.
- `resource only`: The request merely names the resource. An author also gets this if someone else may have
  made the change, or if event history is incomplete.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final, NamedTuple

from driftwarden.core.finding_status import CERTAINTIES, ChangeActor
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import SourceKind, StackState
from driftwarden.core.property_paths import get_value
from driftwarden.findings.model import TrackedFinding
from driftwarden.scan.cloudtrail.attribution.certainty import rate_write
from driftwarden.scan.cloudtrail.attribution.events import (
    WriteEvent,
    is_service_write,
    names_resource,
    parse_write_event,
)
from driftwarden.scan.cloudtrail.attribution.operations import is_invoked_by
from driftwarden.scan.cloudtrail.attribution.resource_writes import (
    get_deployment_time,
    get_search_start,
    list_resource_writes,
)
from driftwarden.scan.cloudtrail.event_history import EventHistory, EventHistoryError, Record

_MAX_OTHERS: Final = 20

log = logging.getLogger(__name__)


class AuthorLookup(NamedTuple):
    """A finding's author, if any, and the message of a failed CloudTrail request."""

    author: ChangeActor | None
    error: str = ""


@dataclass(frozen=True, kw_only=True)
class Attributor:
    """Looks up who changed the resources of a stack.

    `triggers` are the change events that started the scan, by logical id. They name a possible author while
    event history, which can be minutes behind EventBridge, does not have the write.
    """

    state: StackState
    findings: Sequence[Finding]
    events: EventHistory
    triggers: Mapping[str, Sequence[WriteEvent]] = field(default_factory=dict)

    def attribute(
        self, tracked: Sequence[TrackedFinding], redact: Callable[[str], str]
    ) -> dict[str, ChangeActor | None]:
        """Return the author of each finding by key, or None if no write matches.

        Requests are limited, so pass the most severe findings first. After a CloudTrail error, which is
        logged, only a trigger names the first author of a finding.
        """
        findings = {(f.logical_id, str(format_path(f.path))): f for f in self.findings}
        authors = {}
        errors = set()
        for item in tracked:
            if finding := findings.get((item.logical_id, item.path)):
                author, error = self.find_author(
                    finding, item.attribution.edited_after, item.timeline.since, redact, item.attribution.who
                )
                if error:
                    errors.add(error)
                is_first_author = author is not None and not item.attribution.who
                if not error or is_first_author:
                    authors[item.key] = author
        for error in errors:
            log.warning("Could not attribute the changes: %s", error)
        return authors

    def find_author(
        self,
        finding: Finding,
        since: str,
        until: str,
        redact: Callable[[str], str],
        previous: ChangeActor | None = None,
    ) -> AuthorLookup:
        """Look up one finding's author.

        Args:
            finding: An unsuppressed finding of the scan.
            since: Start of the last scan that did not show it. If empty, the last deployment is used.
            until: End of the first scan that showed it.
            redact: Removes secrets from the fields of a CloudTrail record.
            previous: The author that an earlier scan named, perhaps from a trigger.
        """
        start = get_search_start(self.state, since)
        candidates = [
            event.to_actor("resource only", redact) for event in self.triggers.get(finding.logical_id, ())
        ]
        if previous:
            candidates.append(previous)
        known = [writer for writer in candidates if max(start, self._deployed_at) <= writer.time <= until]

        # To save requests, first skip the time since the fleet's last run, and read it only if that gives no
        # exact author. A writer that we already know may be in that time, so then read everything at once.
        search = partial(self._search, finding, (since, until), known, redact)
        try:
            if not known:
                author = search(skips_latest=True)
                if author and author.certainty == "exact":
                    return AuthorLookup(author)
            return AuthorLookup(search(skips_latest=False))
        except EventHistoryError as error:
            return AuthorLookup(_select_author([], known, is_complete=False), str(error))

    def _search(
        self,
        finding: Finding,
        times: tuple[str, str],
        known: Sequence[ChangeActor],
        redact: Callable[[str], str],
        *,
        skips_latest: bool,
    ) -> ChangeActor | None:
        """Select the author among the writers in event history, and the `known` ones that it lacks."""
        since, _ = times
        resource = self.state.records[finding.logical_id]
        records, is_complete = list_resource_writes(
            self.events, self.state, finding.logical_id, times, skips_latest=skips_latest
        )
        if any(_is_omitted_write(record, resource.resource_type) for record in records):
            is_complete = False

        writers = []
        logged = set()
        for record in records:
            if names_resource(record, resource):
                writer = parse_write_event(record).to_actor(rate_write(record, finding), redact)
                logged.add((writer.url, writer.time))
                if self._may_be_author(writer, record, since):
                    writers.append(writer)
        unlogged = [writer for writer in known if (writer.url, writer.time) not in logged]
        return _select_author(writers, unlogged, is_complete=is_complete)

    def _may_be_author(self, writer: ChangeActor, record: Record, since: str) -> bool:
        """A write before `since`, or by the deploy, counts only if it has exactly the live value."""
        # cdkd deploys with ordinary API calls, so only their time sets them apart.
        is_deployer = self.state.ref.source is SourceKind.CDKD or is_invoked_by(record, "cloudformation")
        is_part_of_deploy = is_deployer and writer.time <= self._deployed_at
        return writer.certainty == "exact" or (writer.time > since and not is_part_of_deploy)

    @property
    def _deployed_at(self) -> str:
        return get_deployment_time(self.state)


def _is_omitted_write(record: Record, resource_type: str) -> bool:
    """Return whether CloudTrail omitted a large request, which may have been for any resource of a type."""
    is_omitted = get_value(record, ("requestParameters", "omitted")) is True
    return is_omitted and is_service_write(record, resource_type)


def _select_author(
    logged: Sequence[ChangeActor], unlogged: Sequence[ChangeActor], *, is_complete: bool
) -> ChangeActor | None:
    """Return the most certain and then the newest writer, with everyone else who may have made the change.

    The requests of the `unlogged` writers are unknown, so none of them is ruled out.
    """
    writers = sorted((*logged, *unlogged), key=lambda writer: writer.time, reverse=True)
    if not writers:
        return None
    best = min(writers, key=lambda writer: CERTAINTIES.index(writer.certainty))

    names = []
    for writer in writers:
        if writer in unlogged or not _rules_out(best, writer):
            names += [writer.person, *writer.others]
    others = tuple(name for name in dict.fromkeys(names) if name != best.person)[:_MAX_OTHERS]
    if others or not is_complete:
        return replace(best, others=others, certainty="resource only")
    return replace(best, others=())


def _rules_out(best: ChangeActor, other: ChangeActor) -> bool:
    """Return whether the request of `best` shows that another writer did not make the change."""
    if best.certainty == "resource only" or other.certainty != "resource only":
        return False
    # Another operation can change the property without naming it, as `UntagQueue` changes `Tags`.
    return best.certainty == "exact" or other.event == best.event
