"""Replaces the free text in a value with pins (`core/rules/value_pins.py`), and recognizes it again.

Rule files and acceptances have pins, because viewers read both, and a CI job must match them without a key.
"""

from collections.abc import Container
from typing import Any

from driftwarden.core.model import PropertyPath
from driftwarden.core.property_paths import iter_leaves, iter_strings, map_leaves
from driftwarden.core.rules.value_pins import PIN, matches_pin, pin_text
from driftwarden.core.value_key import ValueKey
from driftwarden.secrets.output.shown import list_free_texts


def pin_texts(value: Any, texts: Container[str], salt: str) -> Any:
    """Return a value with a pin in place of each of the texts."""

    def pin(leaf: Any) -> Any:
        if str(leaf) in texts:
            return pin_text(str(leaf), salt)
        return leaf

    return map_leaves(value, pin)


def has_pins(value: Any) -> bool:
    """Return whether a stored value has a pin."""
    return any(map(PIN.fullmatch, iter_strings(value)))


def resolve_pins(
    stored: Any, resource_type: str, path: PropertyPath, live: Any, key: ValueKey | None = None
) -> Any:
    """Return a stored value with each pin replaced by its text, if the live value at `path` has that."""
    if not has_pins(stored):
        return stored
    texts = set(list_free_texts(resource_type, path, live))
    leaves = [leaf for _, leaf in iter_leaves(live) if str(leaf) in texts]

    def resolve(leaf: Any) -> Any:
        if pin := PIN.fullmatch(str(leaf)):
            return next((text for text in leaves if matches_pin(pin, str(text), key)), leaf)
        return leaf

    return map_leaves(stored, resolve)
