"""Keeps a value on the server from one request to the next."""

import secrets
import threading
from datetime import UTC, datetime, timedelta
from typing import Final

_LIFETIME: Final = timedelta(minutes=10)
"""Measured by the wall clock, because a monotonic one can stop while a laptop sleeps."""


class TokenStore[T]:
    """Values under random tokens. Each token works once, and for ten minutes."""

    def __init__(self) -> None:
        self._entries: dict[str, tuple[datetime, T]] = {}
        self._lock = threading.Lock()

    def add(self, value: T) -> str:
        """Store a value, and return its token."""
        token = secrets.token_urlsafe(16)
        with self._lock:
            self._remove_expired()
            self._entries[token] = (datetime.now(UTC) + _LIFETIME, value)
        return token

    def pop(self, token: str) -> T | None:
        """Remove and return a value. Returns None if the token is unknown, used or expired."""
        with self._lock:
            self._remove_expired()
            _, value = self._entries.pop(token, (None, None))
        return value

    def _remove_expired(self) -> None:
        now = datetime.now(UTC)
        self._entries = {token: entry for token, entry in self._entries.items() if entry[0] > now}
