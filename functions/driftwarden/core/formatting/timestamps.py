"""The timestamp format of all stored documents, and the one that people read."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.core.formatting.sanitize import escape_controls

Window = tuple[str, str]
"""The time from one timestamp up to, but not including, another."""
_MAX_LEAD: Final = timedelta(minutes=15)
"""A concurrent function can store a time that is later than ours, by up to Lambda's longest timeout."""


def format_timestamp(value: datetime) -> str:
    """Format a UTC datetime as `2025-01-31T08:15:00Z`."""
    return f"{value:%Y-%m-%dT%H:%M:%SZ}"


def format_precise_timestamp(value: datetime) -> str:
    """Format a UTC datetime as `2025-01-31T08:15:00.250000Z`, for times whose order matters."""
    return f"{value:%Y-%m-%dT%H:%M:%S.%fZ}"


def format_time(timestamp: str) -> str:
    """Format a timestamp for people, as `2025-01-31 08:15 UTC`. Any other text is only escaped."""
    try:
        value = parse_timestamp(timestamp)
        if value.tzinfo:
            value = value.astimezone(UTC)
    except (ValueError, OverflowError):
        return escape_controls(timestamp)
    return f"{value:%Y-%m-%d %H:%M} UTC"


def format_period(first: str, last: str) -> str:
    """Format two timestamps for people, as `2025-01-31 08:15 to 17:40 UTC`, or as one if they are equal."""
    start = format_time(first)
    end = format_time(last)
    if start == end:
        return start
    day, _, _ = start.partition(" ")
    return f"{start.removesuffix(' UTC')} to {end.removeprefix(f'{day} ')}"


def parse_timestamp(text: str) -> datetime:
    """Parse an ISO 8601 timestamp such as `2025-01-31T08:15:00Z`.

    Raises:
        ValueError: The text is not ISO 8601.
    """
    return datetime.fromisoformat(text)


def shift_timestamp(text: str, offset: timedelta = timedelta(seconds=1)) -> str:
    """Add an offset to a UTC timestamp. The default gives the end of a window that includes `text`."""
    return format_timestamp(parse_timestamp(text) + offset)


def subtract_windows(window: Window, others: Iterable[Window]) -> list[Window]:
    """Return the parts of a window that are in none of the others, oldest first."""
    start, end = window
    parts = []
    for other_start, other_end in sorted(others):
        part_end = min(other_start, end)
        if start < part_end:
            parts.append((start, part_end))
        start = max(start, other_end)
    if start < end:
        parts.append((start, end))
    return parts


def format_age(since: str, now: str) -> str:
    """Format the time between two timestamps in its largest unit, such as `45m`, `3h` or `12d`."""
    minutes = max(parse_timestamp(now) - parse_timestamp(since), timedelta(0)) // timedelta(minutes=1)
    hours = minutes // 60
    days = minutes // (24 * 60)
    if days:
        return f"{days}d"
    if hours:
        return f"{hours}h"
    return f"{minutes}m"


def has_elapsed(since: str, now: str, interval: timedelta) -> bool:
    """Return whether `interval` has passed.

    A `since` more than 15 minutes in the future is corrupt, and counts as passed.

    Args:
        since: Start time, such as `2025-01-31T08:15:00Z`.
        now: Current time in the same format.
        interval: Minimum duration, inclusive.
    """
    elapsed = parse_timestamp(now) - parse_timestamp(since)
    return elapsed >= interval or elapsed < -_MAX_LEAD
