"""An adaptive token bucket that halves its rate when throttled and recovers gradually.

Quotas are shared with other scans, deploys and console users in the account. Throttling is the only
signal of how much is left.
"""

from collections import deque
from typing import Final

_MIN_RATE: Final = 0.2
"""Requests per second."""

_RECOVERY_PER_SECOND: Final = 0.05
"""Fraction of the previous rate regained per second; full recovery takes ten seconds."""

_THROTTLE_WINDOW_SECONDS: Final = 1.0
"""Throttled responses within this window count as one event."""


class TokenBucket:
    """A token bucket whose balance can go negative, which delays later requests.

    `rate` is in requests per second, `burst` in requests, and times in monotonic seconds. Not thread-safe.
    """

    def __init__(self, rate: float, burst: float) -> None:
        self.rate = rate
        self._max_rate = rate
        self._burst = burst
        self._tokens = burst
        self._recovery_step = 0.0
        self._updated_at: float | None = None
        self._throttled_at: float | None = None
        self._recent: deque[float] = deque(maxlen=512)

    @property
    def is_slowed(self) -> bool:
        """Whether throttling has lowered the rate, and it has not yet recovered."""
        return self.rate < self._max_rate

    def reserve(self, now: float) -> float:
        """Take a token and return the seconds to wait before sending the request."""
        if self._updated_at is not None:
            elapsed = now - self._updated_at
            self.rate = min(self._max_rate, self.rate + elapsed * self._recovery_step)
            self._tokens = min(self._burst, self._tokens + elapsed * self.rate)
        self._updated_at = now

        self._tokens -= 1
        delay = 0.0
        if self._tokens < 0:
            delay = -self._tokens / self.rate
        self._recent.append(now + delay)
        return delay

    def slow_down(self, now: float) -> None:
        """Lower the rate to half of the request rate observed in the last second."""
        if self._throttled_at is not None and now - self._throttled_at < _THROTTLE_WINDOW_SECONDS:
            return
        self._throttled_at = now

        recent_requests = sum(1 for timestamp in self._recent if now - 1 < timestamp <= now)
        previous_rate = min(self.rate, float(max(recent_requests, 1)))
        self.rate = max(_MIN_RATE, previous_rate / 2)
        self._recovery_step = previous_rate * _RECOVERY_PER_SECOND
        self._burst = min(self._burst, max(1.0, self.rate))
        self._tokens = min(self._tokens, 0.0)
