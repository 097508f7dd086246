"""An adaptive token bucket that halves its rate when throttled and recovers gradually.

Quotas are shared with other scans, deployments and console users in the account. Throttling is the only
signal of how much is left.
"""

from __future__ import annotations

from collections import deque
from typing import Final

_LEAST: Final = 0.2
"""Requests per second."""

_RECOVERY: Final = 0.05
"""Fraction of the previous rate regained per second; full recovery takes ten seconds."""

_ONE_THROTTLING: Final = 1.0
"""Throttled responses within this window count as one event."""


class Pace:
    """A token bucket whose balance can go negative, which delays later requests.

    `rate` is in requests per second, `burst` in requests, and times in monotonic seconds. Not thread-safe.
    """

    __slots__ = ("_burst", "_full", "_rate", "_recent", "_slowed", "_step", "_then", "_tokens")

    def __init__(self, rate: float, burst: float) -> None:
        self._full = self._rate = rate
        self._burst = self._tokens = burst
        self._step = 0.0
        self._then: float | None = None
        self._slowed: float | None = None
        self._recent: deque[float] = deque(maxlen=512)

    @property
    def rate(self) -> float:
        """Current rate in requests per second."""
        return self._rate

    def reserve(self, now: float) -> float:
        """Take a token and return the seconds to wait before sending the request."""
        if self._then is not None:
            passed = now - self._then
            self._rate = min(self._full, self._rate + passed * self._step)
            self._tokens = min(self._burst, self._tokens + passed * self._rate)
        self._then = now
        self._tokens -= 1
        delay = -self._tokens / self._rate if self._tokens < 0 else 0.0
        self._recent.append(now + delay)
        return delay

    def slow_down(self, now: float) -> None:
        """Lower the rate to half of the request rate observed in the last second."""
        if self._slowed is not None and now - self._slowed < _ONE_THROTTLING:
            return
        self._slowed = now
        asked = sum(1 for moment in self._recent if now - 1 < moment <= now)
        before = min(self._rate, float(max(asked, 1)))
        self._rate = max(_LEAST, before / 2)
        self._step = before * _RECOVERY
        self._burst = min(self._burst, max(1.0, self._rate))
        self._tokens = min(self._tokens, 0.0)
