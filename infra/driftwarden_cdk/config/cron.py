"""Validate EventBridge Scheduler expressions and compute the intervals between runs.

Source: EventBridge Scheduler User Guide, "Schedule types".
"""

import re
from datetime import UTC, datetime, time, timedelta
from functools import cache
from itertools import pairwise
from typing import Final

from aws_croniter import AwsCroniter

MAX_WINDOW_MINUTES: Final = 1440
"""The longest flexible time window that EventBridge Scheduler accepts."""

_MINUTES_PER_UNIT: Final = {"minute": 1, "hour": 60, "day": 24 * 60}
_SAMPLE_PERIOD: Final = timedelta(days=9 * 366)
"""Length of the simulated period, which starts today and includes two leap days."""


def compute_max_interval(expression: str) -> int:
    """Return the longest interval in minutes between runs. Raises like `compute_intervals`."""
    return max(compute_intervals(expression))


@cache
def compute_intervals(expression: str) -> frozenset[int]:
    """Return the intervals in minutes between successive runs of a `rate(...)` or `cron(...)` expression.

    Raises:
        ValueError: The expression is invalid, or it runs fewer than two times.
    """
    if rate := re.fullmatch(r"rate\(([1-9]\d{0,5}) (minute|hour|day)s?\)", expression):
        return frozenset({int(rate[1]) * _MINUTES_PER_UNIT[rate[2]]})
    if cron := re.fullmatch(r"cron\((.+)\)", expression):
        return _compute_cron_intervals(_parse_cron(cron[1]))
    raise ValueError("write rate(5 minutes), rate(1 hour), rate(2 days) or cron(...) with six fields")


def _parse_cron(fields: str) -> AwsCroniter:
    """Parse the six fields. Two forms that aws-croniter 2.1 misreads are replaced first."""
    fields = fields.upper()
    # The last day of the week is Saturday.
    fields = re.sub(r" L( \S+)$", r" SAT\1", fields)
    # Like the last working day of a month, the first one recurs every 28 to 33 days.
    fields = fields.replace(" LW ", " 1W ")
    return AwsCroniter(fields)


def _compute_cron_intervals(schedule: AwsCroniter) -> frozenset[int]:
    # Listing every run would be slow, and each day with a run has the same times.
    first_runs = _list_first_run_of_each_day(schedule)
    minutes_of_day = sorted({hour * 60 + minute for hour in schedule.hours for minute in schedule.minutes})
    if len(first_runs) * len(minutes_of_day) <= 1:
        raise ValueError("the schedule runs never or only once in the coming years")

    intervals = {later - earlier for earlier, later in pairwise(minutes_of_day)}
    first_to_last_run = minutes_of_day[-1] - minutes_of_day[0]
    for earlier_day, later_day in pairwise(first_runs):
        intervals.add((later_day - earlier_day) // timedelta(minutes=1) - first_to_last_run)
    return frozenset(intervals)


def _list_first_run_of_each_day(schedule: AwsCroniter) -> list[datetime]:
    day = datetime.now(UTC).date()
    end = day + _SAMPLE_PERIOD
    runs = []
    while day < end:
        (run,) = schedule.get_next(datetime.combine(day, time.min, UTC), inclusive=True)
        if run is None or run.date() >= end:
            break
        runs.append(run)
        day = run.date() + timedelta(days=1)
    return runs
