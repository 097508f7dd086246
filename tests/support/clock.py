"""The time-machine clock that the harnesses of one test share. `conftest.py` resets it after each test.

A test that needs only one moment uses `time_machine.travel` itself. Neither changes `time.monotonic`.
"""

from contextlib import ExitStack
from datetime import UTC, datetime, timedelta
from typing import Final

import time_machine

START: Final = datetime(2026, 12, 31, 9, tzinfo=UTC)
"""A Thursday. With a fixed start, no result depends on the hour or the day on which a test runs."""

_travels: Final = ExitStack()


def start() -> None:
    """Let the clock run from `START`, unless the test has already set it."""
    if not time_machine.escape_hatch.is_travelling():
        _travel(START, tick=True)


def advance(duration: timedelta, *, tick: bool = True) -> None:
    """Move the clock forward. It runs from there, unless `tick` is false."""
    _travel(datetime.now(UTC) + duration, tick=tick)


def freeze(moment: datetime) -> None:
    """Stop the clock at a moment."""
    _travel(moment, tick=False)


def reset() -> None:
    """Return to the real time."""
    _travels.close()


def _travel(moment: datetime, *, tick: bool) -> None:
    # Ending the earlier travel first would show the real time to other threads.
    _travels.enter_context(time_machine.travel(moment, tick=tick))
