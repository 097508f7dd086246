"""Cache of responses prefetched by batch calls.

Prefetched or inferred data may only confirm that a resource is unchanged. On any difference, the resource is
read again directly.
"""

from collections.abc import Callable, Mapping
from typing import Any, TypeAlias

from driftwarden.core.model import ABSENT

PrefetchedResponses: TypeAlias = dict[str, Callable[[Mapping[str, Any]], Any]]
"""Per operation, a function from request parameters to the response, or ABSENT on a miss."""


class PrefetchCache:
    """The prefetched responses for one resource. `used` is set once the read relies on one, or infers one."""

    def __init__(self, prefetched: PrefetchedResponses) -> None:
        self.used = False
        self._prefetched = prefetched

    def get_prefetched(self, operation: str, params: Mapping[str, Any]) -> Any:
        """Return the prefetched response, or None on a miss."""
        if operation not in self._prefetched:
            return None
        response = self._prefetched[operation](params)
        if response is ABSENT:
            return None
        self.used = True
        return response
