"""Retries for reads: fewer after timeouts, and more after botocore's retry quota is exhausted.

All requests of a client share a retry quota that only successful responses refill. S3 returns 404 for every
unconfigured feature, so an unreliable network drains the quota, and one malformed response would then fail a
read.
"""

import random
import time
from typing import Any, Final

from botocore.exceptions import ConnectionClosedError, ConnectTimeoutError, ReadTimeoutError

_MAX_ATTEMPTS: Final = 6
"""Includes the first attempt. Kept low because every request uses all attempts during an outage."""
_MAX_BACKOFF_SECONDS: Final = 0.4
_TIMEOUT_RETRY_SECONDS: Final = 30
"""How long a request is retried after its first timeout. Ten read timeouts would take five minutes."""
_TRANSIENT_STATUSES: Final = frozenset({500, 502, 503, 504})


def retry_transient_error(
    attempts: int, response: tuple[Any, dict[str, Any]] | None, caught_exception: Exception | None, **_: Any
) -> float | None:
    """Handle botocore's `needs-retry` event: return the delay in seconds, or None to stop."""
    if attempts >= _MAX_ATTEMPTS or not _is_transient(response, caught_exception):
        return None
    return random.uniform(0, min(_MAX_BACKOFF_SECONDS, 0.1 * 2**attempts))  # noqa: S311 - jitter


def stop_retrying_timeouts(
    request_dict: dict[str, Any], caught_exception: Exception | None, **_: Any
) -> None:
    """Handle botocore's `needs-retry` event: raise a timeout if the endpoint keeps timing out."""
    if isinstance(caught_exception, ConnectTimeoutError | ReadTimeoutError):
        now = time.monotonic()
        first_timeout = request_dict["context"].setdefault("first_timeout", now)
        if now - first_timeout >= _TIMEOUT_RETRY_SECONDS:
            raise caught_exception


def _is_transient(response: tuple[Any, dict[str, Any]] | None, caught: Exception | None) -> bool:
    """Match closed connections and 5xx errors. Timeouts are too slow to retry further."""
    if response is None:
        return isinstance(caught, ConnectionClosedError)
    _http_response, parsed = response
    return parsed.get("ResponseMetadata", {}).get("HTTPStatusCode") in _TRANSIENT_STATUSES
