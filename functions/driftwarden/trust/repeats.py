"""Retries for reads after botocore's retry quota is exhausted.

All requests of a client share a retry quota that only successful responses refill. S3 returns 404 for every
unconfigured feature, so an unreliable network drains the quota, and one malformed response would then fail a
read.
"""

from __future__ import annotations

import random
from typing import Any, Final

from botocore.exceptions import ConnectionClosedError

_MOST: Final = 6
"""Includes the first attempt. Kept low because every request uses all attempts during an outage."""
_LONGEST: Final = 0.4
_BROKEN: Final = frozenset({500, 502, 503, 504})


def repeat_anyway(
    attempts: int, response: tuple[Any, dict[str, Any]] | None, caught_exception: Exception | None, **_: Any
) -> float | None:
    """Handle botocore's `needs-retry` event: return the delay in seconds, or None to stop."""
    if attempts >= _MOST or not _is_broken(response, caught_exception):
        return None
    return random.uniform(0, min(_LONGEST, 0.1 * 2**attempts))  # noqa: S311 - jitter


def _is_broken(response: tuple[Any, dict[str, Any]] | None, caught: Exception | None) -> bool:
    """Match closed connections and 5xx errors. Timeouts are too slow to retry further."""
    if response is None:
        return isinstance(caught, ConnectionClosedError)
    return response[1].get("ResponseMetadata", {}).get("HTTPStatusCode") in _BROKEN
