"""How many calls are under way at once: a few while they keep one core busy, else all that are allowed.

Python uses one core. Where answers come at once, a few threads fill it, and more of them would only wait for
each other, which costs a fifteenth of a scan's CPU.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final

FEW: Final = 6

SPAN: Final = 0.02
"""Seconds over which is looked how busy the process was."""

_BUSY: Final = 0.6
"""The part of a core. A service that answers at once leaves that much to do for a few threads."""


class Width:
    """Starts with a few calls. Once the process has little to do, it allows `most` for good."""

    def __init__(
        self,
        most: int,
        clock: Callable[[], float] = time.perf_counter,
        cpu: Callable[[], float] = time.process_time,
    ) -> None:
        self._most = most
        self._clock, self._cpu = clock, cpu
        self._calls = min(FEW, most)
        self._since, self._used = clock(), cpu()

    def __call__(self) -> int:
        """How many calls may be under way now."""
        now = self._clock()
        passed = now - self._since
        if self._calls < self._most and passed >= SPAN:
            used = self._cpu()
            if used - self._used < _BUSY * passed:
                self._calls = self._most
            self._since, self._used = now, used
        return self._calls
