"""Alert policy: alert when a finding opens, changes or closes, and send reminders in between."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import Final, Literal, TypeAlias

from driftwarden.frozen import dataclass
from driftwarden.life.findings import OVER, History, Life, State
from driftwarden.model import Level
from driftwarden.wording.moments import parsed_time

Changed: TypeAlias = Literal["new", "changed", "resolved", "persisting"]

REMINDERS: Final[Mapping[Level, timedelta]] = {
    Level.CRITICAL: timedelta(hours=4),
    Level.HIGH: timedelta(hours=24),
    Level.MEDIUM: timedelta(days=7),
    Level.LOW: timedelta(days=7),
}
"""Time between reminders for an unchanged finding."""
LONGEST_HOLD: Final = timedelta(hours=2)
"""Limits how long a stale deployment lock can suppress alerts."""


@dataclass(frozen=True, slots=True, kw_only=True)
class News:
    """Findings grouped by the reason to alert on them.

    Attributes:
        raised: Findings whose severity increased.
        over: Previously alerted findings that closed.
        held: Findings deferred until the running deployment ends.
        unscanned_keys: Keys of the findings that a partial scan left unchanged; None after a full scan.
    """

    new: tuple[Life, ...] = ()
    changed: tuple[Life, ...] = ()
    raised: tuple[Life, ...] = ()
    over: tuple[Life, ...] = ()
    flapping: tuple[Life, ...] = ()
    reminders: tuple[Life, ...] = ()
    held: tuple[Life, ...] = ()
    beside: frozenset[str] | None = None

    @property
    def due(self) -> bool:
        """Whether an alert should be published."""
        return bool(self.fresh or self.over or self.reminders)

    @property
    def fresh(self) -> tuple[Life, ...]:
        """The new, changed, escalated and flapping findings."""
        return (*self.new, *self.changed, *self.raised, *self.flapping)

    @property
    def change(self) -> Changed:
        """The value of the `change` message attribute, for SNS filter policies."""
        if self.new:
            return "new"
        if self.changed or self.raised or self.flapping:
            return "changed"
        return "resolved" if self.over else "persisting"


def news(before: History, after: History, *, deploying: bool = False, part: bool = False) -> News:
    """Compare two versions of a history and group the findings that need an alert.

    Args:
        before: History before the scan.
        after: History after the scan.
        deploying: Defer all but critical findings, for at most `MAX_DEFERRAL`.
        is_partial: Ignore the findings that the scan left unchanged.
    """
    known = {life.key: life for life in before.lives}
    beside = frozenset(life.key for life in after.lives if part and known.get(life.key) == life)
    groups: dict[str, list[Life]] = {}
    hold = deploying and not _held_too_long(after)
    for life in after.lives:
        if life.key in beside:
            continue
        kind = _kind(known.get(life.key), life, after.updated_at)
        if kind and hold and life.level is not Level.CRITICAL:
            kind = "held"
        if kind:
            groups.setdefault(kind, []).append(life)
    by_kind = {name: _worst_first(lives) for name, lives in groups.items()}
    return News(**by_kind, beside=beside if part else None)


def told(after: History, found: News) -> History:
    """Return the history with `last_alerted` set on open findings, except deferred and unscanned ones."""
    waiting = {life.key for life in found.held} | (found.beside or set())
    lives = [
        life.model_copy(update={"last_alerted": after.updated_at})
        if life.is_open and life.key not in waiting
        else life
        for life in after.lives
    ]
    return after.model_copy(update={"lives": lives, "held_since": _held_since(after, found)})


def left(after: History, found: News) -> History:
    """Return the history with only the deferral time updated, leaving alerts to the fleet digest."""
    return after.model_copy(update={"held_since": _held_since(after, found)})


def untold(after: History, found: News) -> History:
    """Return the history to store when no alert was sent, so that the next scan retries a due alert."""
    if not found.due:
        return left(after, found)
    # Reopen closed findings so that they close again, and treat the others as never alerted.
    undone: dict[str, dict[str, object]] = {
        **{life.key: {"state": State.UNKNOWN} for life in found.over},
        **{life.key: {"last_alerted": None} for life in found.fresh},
    }
    lives = [life.model_copy(update=undone.get(life.key, {})) for life in after.lives]
    return after.model_copy(update={"lives": lives})


def _kind(known: Life | None, life: Life, now: str) -> str:
    """Return the `AlertableChanges` field that a finding belongs in, or an empty string."""
    if life.flaps:
        return "" if known is not None and known.flaps else "flapping"
    if not life.is_open:
        ended = known is not None and known.is_open and life.state in OVER
        return "over" if ended and life.last_alerted else ""
    if life.state is State.UNKNOWN:
        return ""
    return _open_kind(known, life, now)


def _open_kind(known: Life | None, life: Life, now: str) -> str:
    if life.state is State.NEW or life.last_alerted is None:
        return "new"
    if life.state is State.CHANGED:
        return "changed"
    if known is not None and life.level.rank < known.level.rank:
        return "raised"
    waited = parsed_time(now) - parsed_time(life.last_alerted)
    return "reminders" if waited >= REMINDERS[life.level] else ""


def _held_since(after: History, found: News) -> str | None:
    if found.held:
        return after.held_since or after.updated_at
    return None if found.beside is None else after.held_since


def _held_too_long(after: History) -> bool:
    if after.held_since is None:
        return False
    return parsed_time(after.updated_at) - parsed_time(after.held_since) > LONGEST_HOLD


def _worst_first(lives: Iterable[Life]) -> tuple[Life, ...]:
    return tuple(sorted(lives, key=lambda life: life.level.rank))
