"""Scope and timing of partial scans, which CloudTrail write events trigger."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.choice import Choice
from driftwarden.frozen import dataclass
from driftwarden.life.news import LONGEST_HOLD
from driftwarden.model import StackState
from driftwarden.watching.queue import PAUSE
from scan_stack.event import ScanEvent

MOST_PAUSES: Final = LONGEST_HOLD // PAUSE
"""After this many postponements, the scan runs even during a deployment."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Left:
    """A decision not to scan now. With `retry_later`, the request is queued again."""

    why: str
    later: bool = False


def waits(event: ScanEvent, deploying: str) -> Left | None:
    """Return a `SkippedScan` if a partial scan should wait for a deployment to update the state."""
    if event.touched and deploying and event.postponed < MOST_PAUSES:
        return Left(why=deploying, later=True)
    return None


def chosen(event: ScanEvent, state: StackState) -> Choice | Left:
    """Select the resources to scan, ignoring writes that belong to the last deployment.

    Returns:
        The selector (empty for a full scan), or a `SkippedScan` if no relevant write remains.
    """
    if not event.touched:
        return Choice()
    recorded = state.origin.last_modified
    deployed = datetime.fromisoformat(recorded) if recorded else None
    paths: dict[str, tuple[()]] = {
        touch.logical_id: ()
        for touch in event.touched
        if touch.logical_id in state.records and not (touch.deployer and _before(touch.at, deployed))
    }
    return Choice(paths=paths) if paths else Left(why="these changes were made by the last deployment")


def _before(at: datetime, deployed: datetime | None) -> bool:
    return deployed is not None and at.astimezone(UTC) <= deployed.astimezone(UTC) + timedelta(seconds=1)
