"""Validate EventBridge Scheduler expressions and compute the longest interval between runs.

Source: EventBridge Scheduler User Guide, "Schedule types". Existing libraries for this dialect validate less
than AWS does and do not compute intervals.
"""

from __future__ import annotations

import calendar
import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from datetime import date, timedelta
from functools import cache
from itertools import pairwise
from typing import Final

_MINUTES: Final = {"minute": 1, "hour": 60, "day": 24 * 60}
_DAY: Final = 24 * 60
_MONTHS: Final = {name.upper(): n for n, name in enumerate(calendar.month_abbr) if name}
_WEEKDAYS: Final = {name: n for n, name in enumerate(("SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"), 1)}
_OBSERVED: Final = (date(2027, 1, 1), 8 * 366)
"""Start date and length in days of the simulated period, which includes leap years."""

DayTest = Callable[[date], bool]


@dataclass(frozen=True, slots=True)
class _Field:
    name: str
    low: int
    high: int
    names: dict[str, int]


_FIELDS: Final = (
    _Field("minutes", 0, 59, {}),
    _Field("hours", 0, 23, {}),
    _Field("day of month", 1, 31, {}),
    _Field("month", 1, 12, _MONTHS),
    _Field("day of week", 1, 7, _WEEKDAYS),
    _Field("year", 1970, 2199, {}),
)


@cache
def longest_gap(expression: str) -> int:
    """Return the longest interval in minutes between runs of a `rate(...)` or `cron(...)` expression.

    Raises:
        ValueError: AWS would reject the expression, or it runs fewer than two times.
    """
    rate = re.fullmatch(r"rate\(([1-9]\d{0,5}) (minute|hour|day)s?\)", expression)
    if rate:
        return int(rate[1]) * _MINUTES[rate[2]]
    cron = re.fullmatch(r"cron\((.+)\)", expression)
    if not cron:
        raise ValueError("write rate(5 minutes), rate(1 hour), rate(2 days) or cron(...) with six fields")
    return _gap_of(cron[1].split(" "))


def _gap_of(fields: list[str]) -> int:
    if len(fields) != len(_FIELDS):
        raise ValueError(
            f"a cron expression has six fields, not {len(fields)}: minutes, hours, day of month, month, "
            "day of week, year"
        )
    minutes, hours, _, months, _, years = (
        set() if n in (2, 4) else _numbers(text, _FIELDS[n]) for n, text in enumerate(fields)
    )
    on_day = _day_test(fields[2], fields[4])
    starts = sorted(hour * 60 + minute for hour in hours for minute in minutes)
    first, count = _OBSERVED
    days = (first + timedelta(days=n) for n in range(count))
    chosen = [day for day in days if day.month in months and day.year in years and on_day(day)]
    if len(chosen) * len(starts) <= 1:
        raise ValueError("the schedule runs never or only once in the coming years")
    within = max((later - earlier for earlier, later in pairwise(starts)), default=0)
    if len(chosen) == 1:
        return within
    overnight = starts[0] - starts[-1]
    pause = max((later - earlier).days for earlier, later in pairwise(chosen))
    return max(within, pause * _DAY + overnight)


def _numbers(text: str, field: _Field) -> set[int]:
    """Expand a field that may contain `,`, `-`, `*` and `/`."""
    return {number for part in text.split(",") for number in _range(part, field)}


def _range(part: str, field: _Field) -> Iterable[int]:
    whole, slash, step = part.partition("/")
    every = _number(step, _Field(field.name, 1, field.high, {})) if slash else 1
    if whole == "*":
        low, high = field.low, field.high
    else:
        start, dash, end = whole.partition("-")
        low = _number(start, field)
        high = _number(end, field) if dash else field.high if slash else low
    if high < low:
        raise ValueError(f"{field.name}: {part!r} runs backwards")
    return range(low, high + 1, every)


def _number(text: str, field: _Field) -> int:
    value = field.names.get(text.upper())
    if value is None and text.isdecimal() and text.isascii():
        value = int(text)
    if value is None or not field.low <= value <= field.high:
        names = f" or {', '.join(field.names)}" if field.names else ""
        raise ValueError(f"{field.name}: {text!r} is not {field.low} to {field.high}{names}")
    return value


def _day_test(of_month: str, of_week: str) -> DayTest:
    if (of_month == "?") == (of_week == "?"):
        raise ValueError("exactly one of day of month and day of week has to be '?'")
    return _by_weekday(of_week) if of_month == "?" else _by_date(of_month)


def _by_date(text: str) -> DayTest:
    if text == "L":
        return lambda day: day.day == calendar.monthrange(day.year, day.month)[1]
    if text == "LW":
        return lambda day: day == _nearest_weekday(day, calendar.monthrange(day.year, day.month)[1])
    if text.endswith("W"):
        wanted = _number(text[:-1], _FIELDS[2])
        return lambda day: day == _nearest_weekday(day, wanted)
    days = _numbers(text, _FIELDS[2])
    return lambda day: day.day in days


def _by_weekday(text: str) -> DayTest:
    if "#" in text:
        name, _, nth = text.partition("#")
        weekday, which = _number(name, _FIELDS[4]), _number(nth, _Field("week of the month", 1, 5, {}))
        return lambda day: _weekday(day) == weekday and (day.day - 1) // 7 + 1 == which
    if text != "L" and text.endswith("L"):
        weekday = _number(text[:-1], _FIELDS[4])
        return lambda day: _weekday(day) == weekday and (day + timedelta(days=7)).month != day.month
    days = {7} if text == "L" else _numbers(text, _FIELDS[4])
    return lambda day: _weekday(day) in days


def _weekday(day: date) -> int:
    """Return the day of the week, where Sunday is 1."""
    return day.isoweekday() % 7 + 1


def _nearest_weekday(day: date, wanted: int) -> date | None:
    """Return the working day nearest to `day_number` in the month of `day`; None if out of range."""
    last = calendar.monthrange(day.year, day.month)[1]
    if wanted > last:
        return None
    aim = day.replace(day=wanted)
    shift = {6: -1, 7: 1}.get(aim.isoweekday(), 0)
    if not 1 <= wanted + shift <= last:
        shift = 2 if shift < 0 else -2
    return aim + timedelta(days=shift)
