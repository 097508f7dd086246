"""Cache of responses prefetched by batch calls.

Prefetched or inferred data may only confirm that a resource is unchanged. On any difference, the resource is
read again directly.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, TypeAlias

from driftwarden.core.model import ABSENT

PrefetchedResponses: TypeAlias = dict[str, Callable[[Mapping[str, Any]], Any]]
"""Per operation, a function from request parameters to the response, or ABSENT on a miss."""


class PrefetchCache:
    """Prefetched and direct responses for one resource.

    `used` is set once the read relies on prefetched or inferred data. Direct responses survive invalidation,
    so they are not requested twice.
    """

    def __init__(self, prefetched: PrefetchedResponses) -> None:
        self.used = False
        self.is_valid = True
        self._prefetched = prefetched
        self._direct: list[tuple[object, Any]] = []

    def invalidate(self) -> None:
        """Stop serving prefetched responses."""
        self.is_valid = False

    def get_prefetched(self, operation: str, params: Mapping[str, Any]) -> Any:
        """Return the prefetched response, or None on a miss or after invalidation."""
        if not self.is_valid or operation not in self._prefetched:
            return None
        response = self._prefetched[operation](params)
        if response is ABSENT:
            return None
        self.used = True
        return response

    def fetch_direct(self, request: object, send: Callable[[], Any]) -> Any:
        """Return AWS's response to a request.

        The first read of a resource always calls `send`, and stores the response. The second read, which
        follows `invalidate`, reuses those responses and sends only the other requests.
        """
        if not self.is_valid:
            for cached_request, cached_response in self._direct:
                if cached_request == request:
                    return cached_response

        response = send()
        self._direct.append((request, response))
        return response
