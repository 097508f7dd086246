"""Counts the edits that were found on each of the last days, for the overview's chart."""

from collections import Counter, defaultdict
from collections.abc import Iterable
from datetime import date, timedelta
from typing import Final, NamedTuple

from driftwarden.core.severity import SeverityLevel
from driftwarden.findings.log.event import RECENT_DAYS, EventType
from driftwarden.findings.log.recent import RecentEvents
from driftwarden.pages.history import HistoryRow

_MIN_SCALE: Final = 4
"""A single edit must not fill the chart."""


class Day(NamedTuple):
    """The edits of one day (UTC). Unless it `is_complete`, some of its events were not loaded."""

    label: str
    counts: Counter[SeverityLevel]
    is_complete: bool


class Chart(NamedTuple):
    """The last `RECENT_DAYS` days, oldest first."""

    days: list[Day]

    @property
    def total(self) -> int:
        return sum(day.counts.total() for day in self.days)

    @property
    def scale(self) -> int:
        """The number of edits at the top of the chart."""
        return max(_MIN_SCALE, *(day.counts.total() for day in self.days))

    @property
    def is_complete(self) -> bool:
        return all(day.is_complete for day in self.days)


def build_chart(rows: Iterable[HistoryRow], recent: RecentEvents, today: date) -> Chart:
    """Count each edit once, on the day on which a scan found it. `rows` are those of `recent`."""
    counts: dict[date, Counter[SeverityLevel]] = defaultdict(Counter)
    for row in rows:
        first = row.timeline.events[0]
        if row.level and first.first_seen:
            counts[first.first_seen.date()][row.level] += 1
        elif row.level and first.event is EventType.OPENED:
            counts[first.occurred_at.date()][row.level] += 1

    days = [today - timedelta(days=age) for age in reversed(range(RECENT_DAYS))]
    return Chart([Day(f"{day:%b} {day.day}", counts[day], recent.has_all_of(day)) for day in days])
