"""The timestamp format of all stored documents, and the one that people read."""

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.core.formatting.sanitize import escape_controls

Window = tuple[str, str]
"""The time from one timestamp up to, but not including, another."""
EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
"""A time before all that Driftwarden stores."""
_MAX_LEAD: Final = timedelta(minutes=15)
"""A concurrent function can store a time that is later than ours, by up to Lambda's longest timeout."""


def convert_to_utc(value: datetime) -> datetime:
    """Return the same instant in UTC. A time without a zone counts as UTC, not as local time."""
    if value.tzinfo is None:
        return value.replace(tzinfo=UTC)
    return value.astimezone(UTC)


def normalize_time(value: datetime) -> datetime:
    """Return a time in UTC and in whole seconds, so that it equals its stored form."""
    return convert_to_utc(value).replace(microsecond=0)


def get_current_time() -> datetime:
    """Return the current time, as `normalize_time` does."""
    return normalize_time(datetime.now(UTC))


def is_before(first: datetime | None, second: datetime | None) -> bool:
    """Compare the last times at which two things happened. None means never, which precedes any time."""
    return second is not None and (first is None or first < second)


def format_timestamp(value: datetime) -> str:
    """Format a time in UTC, as `2025-01-31T08:15:00Z`."""
    return f"{convert_to_utc(value):%Y-%m-%dT%H:%M:%SZ}"


def format_optional_timestamp(value: datetime | None) -> str:
    """Like `format_timestamp`, but a missing time is ""."""
    if value is None:
        return ""
    return format_timestamp(value)


def format_precise_timestamp(value: datetime) -> str:
    """Format a time in UTC, as `2025-01-31T08:15:00.250000Z`, for times whose order matters."""
    return f"{convert_to_utc(value):%Y-%m-%dT%H:%M:%S.%fZ}"


def format_time(timestamp: datetime | str) -> str:
    """Format a timestamp for people, as `2025-01-31 08:15 UTC`. Any other text is only escaped."""
    if isinstance(timestamp, datetime):
        timestamp = timestamp.isoformat()
    try:
        value = convert_to_utc(parse_timestamp(timestamp))
    except ValueError, OverflowError:
        return escape_controls(timestamp)
    return f"{value:%Y-%m-%d %H:%M} UTC"


def format_period(first: datetime | str, last: datetime | str) -> str:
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


def parse_optional_timestamp(text: str) -> datetime | None:
    """Like `parse_timestamp`, but "" is a missing time."""
    if not text:
        return None
    return parse_timestamp(text)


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


def has_elapsed(since: datetime, now: datetime, interval: timedelta) -> bool:
    """Return whether at least `interval` has passed.

    A `since` more than 15 minutes in the future is corrupt, and counts as passed.
    """
    elapsed = now - since
    return elapsed >= interval or elapsed < -_MAX_LEAD
