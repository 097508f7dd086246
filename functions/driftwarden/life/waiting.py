"""Selects the findings of a stack for the next fleet digest."""

from __future__ import annotations

from driftwarden.frozen import dataclass
from driftwarden.life.findings import OVER, History, Life, State
from driftwarden.life.news import REMINDERS
from driftwarden.model import Level
from driftwarden.wording.moments import parsed_time


@dataclass(frozen=True, slots=True, kw_only=True)
class Waiting:
    """Findings to include in a digest. `known` are due for a reminder, and `over` have closed."""

    new: tuple[Life, ...] = ()
    changed: tuple[Life, ...] = ()
    known: tuple[Life, ...] = ()
    over: tuple[Life, ...] = ()

    @property
    def all(self) -> tuple[Life, ...]:
        """The findings of all groups."""
        return (*self.new, *self.changed, *self.known, *self.over)


def waiting(history: History, *, started: str, now: str) -> Waiting:
    """Select the findings that are due for a digest. During a deployment, only critical ones are due.

    Args:
        history: The stack's finding history.
        started: Start of the fleet run (ISO 8601). Findings that closed earlier are excluded.
        now: Current time (ISO 8601).
    """
    groups: dict[str, list[Life]] = {}
    for life in history.lives:
        held = history.held_since is not None and life.level is not Level.CRITICAL
        if kind := "" if held else _kind(life, started, now):
            groups.setdefault(kind, []).append(life)
    return Waiting(**{kind: tuple(lives) for kind, lives in groups.items()})


def told_together(history: History, found: Waiting, now: str) -> History:
    """Return a copy of the history with `last_alerted` set to `now` on the pending findings."""
    keys = {life.key for life in found.all}
    lives = [
        life.model_copy(update={"last_alerted": now}) if life.key in keys else life for life in history.lives
    ]
    return history.model_copy(update={"lives": lives})


def _kind(life: Life, started: str, now: str) -> str:
    told = life.last_alerted
    if life.state in OVER:
        return "over" if told and parsed_time(life.since) > max(map(parsed_time, (told, started))) else ""
    if not life.is_open or life.state is State.UNKNOWN:
        return ""
    if told is None:
        return "new"
    if parsed_time(life.since) > parsed_time(told):
        return "changed"
    return "known" if parsed_time(now) - parsed_time(told) >= REMINDERS[life.level] else ""
