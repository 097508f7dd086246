"""Replaces secret and long snapshot values with hashes."""

from __future__ import annotations

import hashlib
import hmac
import json
from collections.abc import Callable, Mapping
from typing import Any, Final, TypeAlias

from driftwarden.model import ABSENT
from driftwarden.secrets.references import MASK
from driftwarden.wording.plain_json import dumps, plain

Seal: TypeAlias = Callable[[bytes], str | None]
"""Hashes a secret value. Returns None if no key is available."""

LONGEST: Final = 2_000
"""Values whose JSON exceeds this size are stored as a SHA-256 hash."""

_SEALED: Final = "sealed:hmac-sha256:"
_LONG: Final = "sha256:"


def sealed_with(key: bytes) -> Seal:
    """Return an HMAC-SHA256 hasher. The key prevents offline guessing of the secrets."""
    return lambda value: _SEALED + hmac.new(key, value, "sha256").hexdigest()


def kept(value: Any, shown: Any, seal: Seal) -> Any:
    """Convert a live value to its snapshot form, hashing each leaf that a report would mask.

    Args:
        value: The live value.
        masked: The same value as a report would show it.
        hasher: Hashes secret leaves.

    Returns:
        The value to store, or `ABSENT` for a secret that cannot be hashed.
    """
    if isinstance(value, Mapping) and isinstance(shown, Mapping) and value.keys() == shown.keys():
        members = {name: kept(item, shown[name], seal) for name, item in value.items()}
        return {name: item for name, item in members.items() if item is not ABSENT}
    text = dumps(value)
    if plain(value) != plain(shown) or MASK.encode() in text:
        found = seal(json.dumps(plain(value), sort_keys=True).encode())
        return ABSENT if found is None else found
    if len(text) > LONGEST:
        return _LONG + hashlib.sha256(text).hexdigest()
    return plain(value)


def displayed(value: Any) -> Any:
    """Replace the secret hashes in a stored value with the mask, for use in a report."""
    if isinstance(value, str):
        return MASK if value.startswith(_SEALED) else value
    if isinstance(value, Mapping):
        return {name: displayed(item) for name, item in value.items()}
    return value
