"""Replaces secret and long snapshot values with hashes.

A stored value has one of four forms:

- The value itself, if it is short and a report would show it.
- `sha256:...` for a long text.
- `sealed:hmac-sha256:...`, a keyed hash, for a secret.
- The mask, for an unknown value, or for a secret if there is no key. It matches any live value.
"""

import hashlib
import hmac
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final, TypeAlias

from driftwarden.core.difference import Difference
from driftwarden.core.formatting.safe_json import dumps, to_json_value
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import iter_strings, map_leaves
from driftwarden.secrets.output.declaration_hashes import hash_value
from driftwarden.secrets.output.findings import mask_path, mask_value, strip_fingerprints
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.text.references import MASK

SecretHasher: TypeAlias = Callable[[bytes], str | None]
"""Hashes a secret value. Returns None if no key is available."""

MAX_VALUE_BYTES: Final = 50_000
"""A text whose JSON exceeds this size is stored as a hash. A list is stored element by element."""

_HMAC_PREFIX: Final = "sealed:hmac-sha256:"
_HASH_PREFIX: Final = "sha256:"


def create_hasher(get_key: Callable[[], bytes | None]) -> SecretHasher:
    """Return an HMAC-SHA256 hasher. The key prevents offline guessing of the secrets."""

    def hash_secret(value: bytes) -> str | None:
        key = get_key()
        if not key:
            return None
        return _HMAC_PREFIX + hmac.new(key, value, "sha256").hexdigest()

    return hash_secret


@dataclass(frozen=True, slots=True)
class ValueEncoder:
    """Converts one resource's values to their snapshot form."""

    record: ResourceState
    baseline: ResolvedBaseline
    hasher: SecretHasher

    def encode(self, values: Properties) -> dict[str, Any]:
        """Apply `encode_value` to each top-level property. One with a secret in its name is omitted."""
        return {
            name: self.encode_value((name,), value)
            for name, value in values.items()
            if mask_path(Difference(path=(name,)), self.baseline, self.record) == (name,)
        }

    def encode_value(self, path: PropertyPath, value: Any) -> Any:
        """Hash each leaf that a report would mask. Without a key it becomes the mask, as UNKNOWN does."""
        if value is ABSENT:
            return value
        return self._encode(value, mask_value(path, value, self.baseline, self.record))

    def encode_difference(self, item: Difference) -> Difference:
        """Return a difference with its values in the stored form. It keeps the real live value for rating."""
        expected = self.encode_value(item.path, item.expected)
        live = self.encode_value(item.path, item.live)
        unhashed = replace(item.convert_values(to_display_value(expected), item.live), parent=None)
        return replace(item.convert_values(expected, live), parent=None, unhashed=unhashed)

    def restore(self, stored: Any, value: Any) -> Any:
        """Return `stored` with the parts of `value` in place of the hashes that may match them."""
        if isinstance(stored, Mapping) and isinstance(value, Mapping):
            fields = {name: self.restore(item, value.get(name, ABSENT)) for name, item in stored.items()}
            return {name: item for name, item in fields.items() if item is not ABSENT}
        if isinstance(stored, list) and isinstance(value, list) and len(stored) == len(value):
            return list(map(self.restore, stored, value))
        if stored == MASK or self.may_match(stored, value):
            return value
        return stored

    def encode_again(self, values: Properties, stored: Properties) -> dict[str, Any]:
        """Like `encode`, but keep the keyed hash of each unchanged value in `stored`.

        The scan that stored it knew a secret in it. This scan may not have read that secret.
        """
        kept: dict[str, Any] = self._keep_keyed(self.encode(values), values, stored)
        return kept

    def _keep_keyed(self, encoded: Any, value: Any, stored: Any) -> Any:
        if is_keyed(stored) and self.may_match(stored, value):
            return stored
        if all(isinstance(item, Mapping) for item in (encoded, value, stored)):
            return {
                name: self._keep_keyed(item, value[name], stored.get(name)) for name, item in encoded.items()
            }
        if all(isinstance(item, list) for item in (encoded, value, stored)) and len(value) == len(stored):
            return list(map(self._keep_keyed, encoded, value, stored))
        return encoded

    def hash_without_secrets(self, path: PropertyPath, value: Any) -> str:
        """Return a hash of a value without its secrets."""
        if value is ABSENT:
            value = None
        masked = to_json_value(mask_value(path, value, self.baseline, self.record))
        return hash_value(strip_fingerprints(json.dumps(masked, sort_keys=True)))

    def is_secret(self, path: PropertyPath, value: Any) -> bool:
        """Return whether a report would mask any part of a live value."""
        masked = mask_value(path, value, self.baseline, self.record)
        return bool(to_json_value(masked) != to_json_value(value))

    def hash(self, value: Any, *, is_secret: bool) -> str | None:
        """Return the hash of a value, or None for a secret if there is no key."""
        if is_secret:
            return self.hasher(json.dumps(to_json_value(value), sort_keys=True).encode())
        return _HASH_PREFIX + hashlib.sha256(dumps(value)).hexdigest()

    def may_match(self, stored: Any, value: Any) -> bool:
        """Return whether `stored` is a hash of `value`, or one that cannot be checked without the key."""
        if not (isinstance(stored, str) and is_hashed(stored)) or value is ABSENT:
            return False
        return self.hash(value, is_secret=is_keyed(stored)) in (None, stored)

    def _encode(self, value: Any, masked: Any) -> Any:
        """Hash the smallest parts of `value` that differ from `masked`, its form in a report."""
        if value is UNKNOWN or value == MASK:
            return MASK
        if isinstance(value, Mapping) and isinstance(masked, Mapping) and value.keys() == masked.keys():
            return {name: self._encode(item, masked[name]) for name, item in value.items()}

        text = dumps(value)
        is_secret = to_json_value(value) != to_json_value(masked) or MASK.encode() in text
        if len(text) <= MAX_VALUE_BYTES and (is_keyed(value) or not is_secret):
            return map_leaves(value, _encode_plain_leaf)
        # A hash of a whole list could not show whether a declared or an undeclared field has changed.
        if isinstance(value, list) and isinstance(masked, list) and len(value) == len(masked):
            return list(map(self._encode, value, masked))
        return self.hash(value, is_secret=is_secret) or MASK


def _encode_plain_leaf(leaf: Any) -> Any:
    if leaf is UNKNOWN:
        return MASK
    return to_json_value(leaf)


def is_keyed(value: Any) -> bool:
    """Return whether a stored value is the hash of a secret."""
    return isinstance(value, str) and value.startswith(_HMAC_PREFIX)


def is_hashed(value: Any) -> bool:
    """Return whether a stored value is or contains a hash or a mask, which must never be written to AWS."""
    return any(text == MASK or text.startswith((_HMAC_PREFIX, _HASH_PREFIX)) for text in iter_strings(value))


def replace_hashes_with_unknown(value: Any) -> Any:
    """Return a stored value in which each hash or mask matches any value."""
    return map_leaves(value, _replace_hash)


def _replace_hash(leaf: Any) -> Any:
    if is_hashed(leaf):
        return UNKNOWN
    return leaf


def to_display_value(value: Any) -> Any:
    """Replace the secret hashes in a stored value with the mask, for use in a report."""
    return map_leaves(value, _mask_keyed_hash)


def _mask_keyed_hash(leaf: Any) -> Any:
    if is_keyed(leaf):
        return MASK
    return leaf
