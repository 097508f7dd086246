"""Attributes the most severe findings of a scan to CloudTrail events."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Final

from driftwarden.clients import Clients
from driftwarden.frozen import dataclass
from driftwarden.model import StackReport, StackState

if TYPE_CHECKING:
    from driftwarden.attribution.events import Suspect

MOST_RESOURCES: Final = 12
"""Limit per scan. At CloudTrail's quota of two requests per second, this takes at most 30 seconds."""
_PAUSE: Final = 0.5

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Inquiry:
    """Looks up who changed the resources of a stack, using the scan's credentials.

    `scan_resources` returns a report that covers the given logical ids.
    """

    state: StackState
    look: Callable[[Sequence[str]], StackReport]
    clients: Clients

    def ask(
        self,
        logical_ids: Sequence[str],
        now: datetime,
        *,
        pause: Callable[[float], None] = time.sleep,
    ) -> dict[str, Suspect]:
        """Search cloudtrail:LookupEvents for the writes that caused drift.

        The search starts at the state's last modification, which excludes the deployment's own calls. The
        first CloudTrail error is logged and ends the search.

        Args:
            logical_ids: Resources in priority order. At most `MAX_RESOURCES` are looked up.
            now: End of the search window.
            sleep: Waits the given number of seconds between requests.

        Returns:
            Attributions by logical id, for the resources with a matching event.
        """
        # Imported lazily: most scans find no drift.
        from driftwarden.attribution.lookup import look_up

        since = self.state.origin.last_modified
        found: dict[str, Suspect] = {}
        asked = [logical_id for logical_id in logical_ids if logical_id in self.state.records]
        asked = asked[:MOST_RESOURCES]
        findings = {f.logical_id: f for f in self.look(asked).findings} if asked else {}
        asked = [logical_id for logical_id in asked if logical_id in findings]
        for number, logical_id in enumerate(asked):
            if number:
                pause(_PAUSE)
            finding = findings[logical_id]
            answer = look_up(
                self.state.records[logical_id],
                finding.changes + finding.appeared,
                self.clients,
                region=self.state.ref.region,
                since=datetime.fromisoformat(since) if since else None,
                now=now,
                pause=pause,
            )
            if answer.problem:
                log.warning("Could not attribute the changes: %s", answer.problem)
                break
            if answer.suspect:
                found[logical_id] = answer.suspect
        return found
