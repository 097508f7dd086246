"""Cache of responses prefetched by batch calls.

Prefetched or inferred data may only confirm that a resource is unchanged. On any difference, the resource is
read again directly.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, TypeAlias

from driftwarden.model import ABSENT

Told: TypeAlias = dict[str, Callable[[Mapping[str, Any]], Any]]
"""Per operation, a function from request parameters to the response, or ABSENT on a miss."""


class Hearsay:
    """Prefetched and direct responses for one resource.

    `used` is set once the read relies on prefetched or inferred data. Direct responses survive invalidation,
    so they are not requested twice.
    """

    def __init__(self, told: Told) -> None:
        self.used = False
        self.believed = True
        self._told = told
        self._heard: list[tuple[object, Any]] = []

    def doubt(self) -> None:
        """Stop serving prefetched responses."""
        self.believed = False

    def said(self, operation: str, params: Mapping[str, Any]) -> Any:
        """Return the prefetched response, or None on a miss or after invalidation."""
        say = self._told.get(operation) if self.believed else None
        answer = ABSENT if say is None else say(params)
        if answer is ABSENT:
            return None
        self.used = True
        return answer

    def heard(self, request: object) -> tuple[Any, ...]:
        """Return `(response,)` for a request already sent; `()` on a miss or before invalidation."""
        if self.believed:
            return ()
        return next(((answer,) for asked, answer in self._heard if asked == request), ())

    def hear(self, request: object, answer: Any) -> None:
        """Store the response to a direct request."""
        self._heard.append((request, answer))
