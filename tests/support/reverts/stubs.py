"""Clients, timeouts and types for tests that stub every request of a revert."""

from collections.abc import Callable
from typing import Any

from driftwarden.aws.clients import Clients
from driftwarden.remediation.write.sender import RevertTimeouts

Requests = list[tuple[str, dict[str, Any]]]
RunUpdate = Callable[..., Requests]
CLIENTS = Clients(region="eu-central-1")
"""Shared by all tests, because every request is stubbed."""
NO_DELAYS = RevertTimeouts(retry_delays=(0, 0), poll_delays=(0,) * 5, verify_delays=(0,))
