"""Waits for something that AWS does in the background."""

import time
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Final

_FIRST_DELAY_SECONDS: Final = 0.2
_MAX_DELAY_SECONDS: Final = 10


def subtract_elapsed(seconds: float, start: datetime) -> float:
    """Return what is left of a wait that began at `start`, or 0."""
    return max(0, seconds - (datetime.now(UTC) - start).total_seconds())


def poll[T](read: Callable[[], T], seconds: float) -> T:
    """Call `read` until its result is true or `seconds` are over, and return the last result."""
    start = time.monotonic()
    while True:
        if result := read():
            return result
        elapsed = time.monotonic() - start
        if elapsed >= seconds:
            return result
        time.sleep(min(_FIRST_DELAY_SECONDS + elapsed / 10, _MAX_DELAY_SECONDS))


def retry[T](action: Callable[[], T], error: type[Exception], seconds: float) -> T:
    """Call `action` until it does not raise `error`. After `seconds`, that error propagates."""
    results = []

    def has_succeeded() -> bool:
        try:
            results.append(action())
        except error:
            return False
        return True

    if poll(has_succeeded, seconds):
        return results[0]
    return action()
