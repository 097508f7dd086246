"""Names the author of each finding, from the writes since the last scan that did not show it."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import cached_property
from typing import TYPE_CHECKING, Final

from driftwarden.aws.clients import Clients
from driftwarden.core.finding_status import CERTAINTIES, ChangeActor
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.core.model import SourceKind, StackState
from driftwarden.core.property_paths import get_value
from driftwarden.findings.model import TrackedFinding
from driftwarden.scan.attribution.events import (
    WriteEvent,
    is_by_cloudformation,
    is_service_write,
    names_resource,
    parse_write_event,
    rate_write,
)
from driftwarden.scan.event_history import EventHistoryError, EventPager

if TYPE_CHECKING:
    from driftwarden.scan.attribution.lookup import EventHistory

_READ_LAG: Final = timedelta(minutes=2)
"""A scan can miss a write that is this recent. SQS documents up to 60 seconds (SetQueueAttributes)."""
_MAX_OTHERS: Final = 20

log = logging.getLogger(__name__)


@dataclass(frozen=True, kw_only=True)
class Attributor:
    """Looks up who changed the resources of a stack, using the scan's credentials.

    `triggers` are the change events that started the scan, by logical id. They name a possible author while
    event history, which can be minutes behind EventBridge, does not have the write.
    """

    state: StackState
    findings: Sequence[Finding]
    clients: Clients
    triggers: Mapping[str, Sequence[WriteEvent]] = field(default_factory=dict)

    def attribute(
        self, tracked: Sequence[TrackedFinding], redact: Callable[[str], str]
    ) -> dict[str, ChangeActor | None]:
        """Return the author of each finding by key, or None if no write matches.

        Requests are limited, so pass the most severe findings first. After a CloudTrail error, which is
        logged, only a trigger names the first author of a finding.
        """
        findings = {(f.logical_id, str(format_path(f.path))): f for f in self.findings}
        authors, errors = {}, set()
        for item in tracked:
            if finding := findings.get((item.logical_id, item.path)):
                author, error = self.find_author(finding, item.edited_after, item.since, redact, item.who)
                errors.add(error)
                if not error or (author and not item.who):
                    authors[item.key] = author
        for error in filter(None, errors):
            log.warning("Could not attribute the changes: %s", error)
        return authors

    def find_author(
        self,
        finding: Finding,
        since: str,
        until: str,
        redact: Callable[[str], str],
        previous: ChangeActor | None = None,
    ) -> tuple[ChangeActor | None, str]:
        """Return a finding's author, if any, and the message of a failed lookup.

        Args:
            finding: An unsuppressed finding of the scan.
            since: Start of the last scan that did not show it. If empty, the last deployment is used.
            until: End of the first scan that showed it.
            redact: Removes secrets from the fields of a CloudTrail record.
            previous: The author that an earlier scan named, perhaps from a trigger.
        """
        resource, modified = self.state.records[finding.logical_id], self.state.origin.last_modified
        deployed = format_timestamp(parse_timestamp(modified)) if modified else ""
        start = format_timestamp(parse_timestamp(since) - _READ_LAG) if since else deployed
        try:
            (records, is_complete), error = self._history.list_writes(resource, start, until), ""
        except EventHistoryError as failure:
            records, is_complete, error = [], False, str(failure)
        is_cdkd = self.state.ref.source is SourceKind.CDKD
        writers, logged = [], set()
        for record in (record for record in records if names_resource(record, resource)):
            writer = parse_write_event(record).to_actor(rate_write(record, finding), redact)
            logged.add((writer.url, writer.time))
            # cdkd deploys with ordinary API calls, so only their time sets them apart.
            is_deployment = writer.time <= deployed and (is_cdkd or is_by_cloudformation(record))
            if writer.certainty == "exact" or not (is_deployment or writer.time <= since):
                writers.append(writer)
        triggers = self.triggers.get(finding.logical_id, ())
        unlogged = [
            writer
            for writer in (*(event.to_actor("resource only", redact) for event in triggers), previous)
            if writer and (writer.url, writer.time) not in logged
            if max(start, deployed) <= writer.time <= until
        ]
        # CloudTrail omits a large request, which may have been for this resource.
        omitted = (item for item in records if get_value(item, ("requestParameters", "omitted")) is True)
        is_complete &= not any(is_service_write(record, resource.resource_type) for record in omitted)
        return _select_author(writers, unlogged, is_complete=is_complete), error

    @cached_property
    def _history(self) -> EventHistory:
        # Imported lazily: most scans find no drift.
        from driftwarden.scan.attribution.lookup import EventHistory

        return EventHistory(EventPager(self.clients), self.state.ref.region)


def _select_author(
    logged: Sequence[ChangeActor], unlogged: Sequence[ChangeActor], *, is_complete: bool
) -> ChangeActor | None:
    """Return the most certain and then the newest writer, with everyone else who may have made the change.

    The requests of the `unlogged` writers are unknown, so none of them is ruled out.
    """
    writers = sorted((*logged, *unlogged), key=lambda writer: writer.time, reverse=True)
    if not (best := min(writers, key=lambda writer: CERTAINTIES.index(writer.certainty), default=None)):
        return None
    if best.certainty != "resource only":
        # Another operation can change the property without naming it, as `UntagQueue` changes `Tags`.
        writers = [
            writer
            for writer in writers
            if writer.certainty != "resource only"
            or writer in unlogged
            or (best.certainty != "exact" and writer.event != best.event)
        ]
    names = (name for writer in writers for name in (writer.person, *writer.others))
    others = tuple(name for name in dict.fromkeys(names) if name != best.person)[:_MAX_OTHERS]
    is_doubtful = others or not is_complete
    return replace(best, others=others, certainty="resource only" if is_doubtful else best.certainty)
