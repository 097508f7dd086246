"""Formats finding history for the terminal, with control characters escaped."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from driftwarden.life.findings import History, Life
from driftwarden.report.text import SIGNS
from driftwarden.wording.lines import Line
from driftwarden.wording.plain_text import escape_controls


def history_lines(history: History) -> Iterator[Line]:
    """Yield lines for the open findings (most severe first), then the closed ones (newest first)."""
    place = f"{escape_controls(history.stack)} ({escape_controls(history.region)})"
    if not history.updated_at:
        yield Line(f"{place}: finding history is missing or unreadable", "warn")
        return
    yield Line(f"{place}, last scanned {escape_controls(history.scanned_at or history.updated_at)}", "title")
    ended = [life for life in history.lives if not life.is_open]
    for heading, lives in (("OPEN", history.open), ("CLOSED", ended)):
        if lives:
            yield Line(f"  {heading}")
            yield from _lives(lives)
    if not history.open:
        yield Line("  no open findings", "good")


def life_line(life: Life) -> str:
    """Format a status such as `persisting since ..., first seen ..., seen 6 times, last alerted ...`."""
    told = f"last alerted {life.last_alerted}" if life.last_alerted else "not alerted yet"
    flaps = ", flapping" if life.flaps else ""
    times = f"seen {life.count:,} time{'' if life.count == 1 else 's'}"
    text = f"{life.state.value} since {life.since}, first seen {life.first_seen}, {times}, {told}{flaps}"
    return escape_controls(text)


def _lives(lives: Iterable[Life]) -> Iterator[Line]:
    for life in lives:
        kind = f" ({life.type})" if life.type else ""
        path = f" {life.path}" if life.path else ""
        rule = f" [{life.rule}]" if life.rule else ""
        style = SIGNS[life.level] if life.is_open else "dim"
        yield Line(escape_controls(f"    {life.level.value}: {life.logical_id}{kind}{path}{rule}"), style)
        yield Line(f"        {life_line(life)}", "dim")
