"""Replaces secret and long snapshot values with hashes."""

from __future__ import annotations

import hashlib
import hmac
import json
from collections.abc import Callable, Mapping
from typing import Any, Final, TypeAlias

from driftwarden.core.formatting.safe_json import dumps, to_json_value
from driftwarden.core.model import ABSENT
from driftwarden.secrets.references import MASK

SecretHasher: TypeAlias = Callable[[bytes], str | None]
"""Hashes a secret value. Returns None if no key is available."""

MAX_VALUE_BYTES: Final = 2_000
"""Values whose JSON exceeds this size are stored as a SHA-256 hash."""

_HMAC_PREFIX: Final = "sealed:hmac-sha256:"
_HASH_PREFIX: Final = "sha256:"


def create_hasher(key: bytes) -> SecretHasher:
    """Return an HMAC-SHA256 hasher. The key prevents offline guessing of the secrets."""
    return lambda value: _HMAC_PREFIX + hmac.new(key, value, "sha256").hexdigest()


def to_stored_value(value: Any, masked: Any, hasher: SecretHasher) -> Any:
    """Convert a live value to its snapshot form, hashing each leaf that a report would mask.

    Args:
        value: The live value.
        masked: The same value as a report would show it.
        hasher: Hashes secret leaves.

    Returns:
        The value to store, or `ABSENT` for a secret that cannot be hashed.
    """
    if isinstance(value, Mapping) and isinstance(masked, Mapping) and value.keys() == masked.keys():
        fields = {name: to_stored_value(item, masked[name], hasher) for name, item in value.items()}
        return {name: item for name, item in fields.items() if item is not ABSENT}
    text = dumps(value)
    if to_json_value(value) != to_json_value(masked) or MASK.encode() in text:
        digest = hasher(json.dumps(to_json_value(value), sort_keys=True).encode())
        return ABSENT if digest is None else digest
    if len(text) > MAX_VALUE_BYTES:
        return _HASH_PREFIX + hashlib.sha256(text).hexdigest()
    return to_json_value(value)


def to_display_value(value: Any) -> Any:
    """Replace the secret hashes in a stored value with the mask, for use in a report."""
    if isinstance(value, str):
        return MASK if value.startswith(_HMAC_PREFIX) else value
    if isinstance(value, Mapping):
        return {name: to_display_value(item) for name, item in value.items()}
    return value
