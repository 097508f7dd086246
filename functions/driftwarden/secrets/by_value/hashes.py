"""Find secrets in a text when only keyed hashes of them are known.

A scan stores an entry for a secret instead of its value. A later scan can then still mask that secret, even
after it has moved to another property.
"""

import hashlib
import hmac
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from driftwarden.secrets.text.entropy import MIN_SECRET_LENGTH

HASH_PATTERN: Final = r"^[1-9]\d{0,4}:[0-9a-f]{4}:[0-9a-f]{32}$"
"""`length:prefix:hash`, such as `12:9f3a:<32 digits>`. The prefix is a short hash of the secret's start."""


def hash_secret(key: bytes, secret: str) -> str:
    """Return a secret's entry (see `HASH_PATTERN`). Without the key, it shows only the length."""
    secret_hash = hmac.new(key, b"secret:" + _encode(secret), "sha256").hexdigest()[:32]
    return f"{len(secret)}:{_hash_prefix(key, secret, 0)}:{secret_hash}"


def get_secret_length(entry: str) -> int:
    """Return the number of characters of an entry's secret."""
    return int(entry.partition(":")[0])


class HashMatcher:
    """Finds the secrets of entries that were created with `key`. Not thread-safe."""

    def __init__(self, key: bytes, entries: Iterable[str]) -> None:
        self._key = key
        self._pending: defaultdict[str, set[str]] = defaultdict(set)
        for entry in entries:
            prefix = entry.split(":")[1]
            self._pending[prefix].add(entry)

    def find_new(self, text: str) -> Iterator[str]:
        """Yield the secrets in a text that no earlier call has yielded. A short one matches only whole."""
        if not any(self._pending.values()):
            return

        last_start = max(len(text) - MIN_SECRET_LENGTH, 0)
        for start in range(last_start + 1):
            # One short hash rules out almost every position.
            entries = self._pending.get(_hash_prefix(self._key, text, start))
            if not entries:
                continue
            for length in set(map(get_secret_length, entries)):
                candidate = text[start : start + length]
                entry = hash_secret(self._key, candidate)
                if entry in entries:
                    entries.remove(entry)
                    yield candidate


def _hash_prefix(key: bytes, text: str, start: int) -> str:
    prefix = _encode(text[start : start + MIN_SECRET_LENGTH])
    return hashlib.blake2s(prefix, key=key, digest_size=2).hexdigest()


def _encode(text: str) -> bytes:
    return text.encode("utf-8", "surrogatepass")
