"""Attributes the most severe findings of a scan to CloudTrail events."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import Finding
from driftwarden.core.model import StackState
from driftwarden.scan.attribution.events import Attribution, WriteEvent

_TRIGGER_WINDOW: Final = timedelta(minutes=10)
"""A write that is this much older than the event that started a scan has had a scan of its own."""

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Attributor:
    """Looks up who changed the resources of a stack, using the scan's credentials.

    `triggers` are the change events that started the scan, by logical id. They name the author if event
    history, which can be minutes behind EventBridge, does not have the write yet.
    """

    state: StackState
    findings: Sequence[Finding]
    clients: Clients
    triggers: Mapping[str, WriteEvent] = field(default_factory=dict)

    def attribute(
        self,
        logical_ids: Sequence[str],
        now: datetime,
        *,
        sleep: Callable[[float], None] = time.sleep,
    ) -> dict[str, Attribution]:
        """Search cloudtrail:LookupEvents for the writes that caused drift.

        The search starts at the state's last modification, which excludes the deployment's own calls. The
        first CloudTrail error is logged and ends the search.

        Args:
            logical_ids: Resources in priority order. The number of requests is limited.
            now: End of the search window.
            sleep: Waits the given number of seconds between requests.

        Returns:
            Attributions by logical id, for the resources with a matching event.
        """
        # Imported lazily: most scans find no drift.
        from driftwarden.scan.attribution.lookup import EventHistory

        deployed = self.state.origin.last_modified
        since = datetime.fromisoformat(deployed) if deployed else None
        history = EventHistory(self.clients, region=self.state.ref.region, since=since, now=now, sleep=sleep)
        attributions: dict[str, Attribution] = {}
        for logical_id in filter(self.state.records.__contains__, logical_ids):
            changes = [f for f in self.findings if f.logical_id == logical_id and not f.suppression]
            result = history.look_up(self.state.records[logical_id], changes)
            if result.error:
                log.warning("Could not attribute the changes: %s", result.error)
                break
            if result.attribution:
                attributions[logical_id] = result.attribution
        for logical_id in self.triggers.keys() & logical_ids:
            if _is_superseded(attributions.get(logical_id), trigger := self.triggers[logical_id]):
                attributions[logical_id] = Attribution(event=trigger, certainty="resource only")
        return attributions


def _is_superseded(found: Attribution | None, trigger: WriteEvent) -> bool:
    try:
        return not found or (
            datetime.fromisoformat(trigger.time) - datetime.fromisoformat(found.event.time) > _TRIGGER_WINDOW
        )
    except (TypeError, ValueError):
        return False
