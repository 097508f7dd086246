"""Send write requests."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True, slots=True, kw_only=True)
class RevertTimeouts:
    """Delay schedules of a revert, in seconds.

    Attributes:
        retry_delays: Before each retry of a throttled or conflicting request.
        poll_delays: Between reads of a resource that is being updated.
        verify_delays: Before each read after the write. Some services are eventually consistent.
    """

    retry_delays: tuple[float, ...] = (1, 2, 4, 8, 15, 30)
    poll_delays: tuple[float, ...] = (1, 2, 3, 5, *([10.0] * 120))
    verify_delays: tuple[float, ...] = (0, 1, 2, 4, 8)


@dataclass(frozen=True, slots=True)
class WriteRequest:
    """One write of an update, and the IAM action that authorizes it. `params` contain plaintext secrets."""

    operation: str
    action: str
    params: Mapping[str, Any] = field(repr=False)
