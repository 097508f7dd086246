"""Track which paths of a recorded value are secret, and mask those paths in live values.

The structures can differ: lists are reordered, maps become lists, and JSON strings become objects. When they
do not align, the enclosing value is masked.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import field
from functools import reduce
from typing import Any, Final

from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, Path
from driftwarden.secrets.references import MASK

_IDENTITIES: Final = (
    "Name", "Key", "Id", "ID", "Sid", "Arn", "OptionName", "ParameterName", "ParameterKey", "HeaderName",
    "name", "key", "id",
)  # fmt: skip


@dataclass(frozen=True, slots=True, kw_only=True)
class Stencil:
    """A tree that marks the secret paths of a value.

    Attributes:
        secret: Whether the whole value is secret.
        fields: Masks of the map entries that contain secrets.
        elements: Each recorded list element with its mask, or None if it contains no secret.
        safe_elements: Elements that may be displayed at any position in the list.
    """

    secret: bool = False
    fields: Mapping[str, Stencil] = field(default_factory=dict)
    elements: tuple[tuple[Any, Stencil | None], ...] = field(default=(), repr=False)
    harmless: tuple[Any, ...] = field(default=(), repr=False)

    def member(self, name: Any) -> Stencil | None:
        """Return a field's mask, falling back to a case-insensitive match because AWS may change case."""
        found = self.fields.get(name)
        if found is not None or not isinstance(name, str):
            return found
        alike = name.casefold()
        return next((stencil for other, stencil in self.fields.items() if other.casefold() == alike), None)


SECRET: Final = Stencil(secret=True)


def list_stencil(elements: list[tuple[Any, Stencil | None]]) -> Stencil | None:
    """Build a list's mask from (element, mask) pairs. Return None if no element contains a secret."""
    if not any(stencil for _, stencil in elements):
        return None
    return Stencil(
        elements=tuple(elements), harmless=tuple(raw for raw, stencil in elements if stencil is None)
    )


def json_document(text: str) -> Any:
    """Parse a JSON object or array. Return ABSENT for any other string."""
    if text.lstrip()[:1] in ("{", "["):
        try:
            document = json.loads(text)
        except ValueError:
            return ABSENT
        if isinstance(document, dict | list):
            return document
    return ABSENT


def merged(one: Stencil | None, other: Stencil | None) -> Stencil | None:
    """Return a mask that covers the secret paths of both masks."""
    if one is None or other is None:
        return one or other
    names = {**one.fields, **other.fields}
    both = {name: merged(one.fields.get(name), other.fields.get(name)) for name in names}
    return Stencil(
        secret=one.secret or other.secret,
        fields={name: stencil for name, stencil in both.items() if stencil},
        elements=one.elements + other.elements,
        harmless=_harmless(one, other),
    )


def located(stencil: Stencil | None, path: Path) -> Stencil | None:
    """Return the mask at `path`. A list index selects all elements, because lists may be reordered."""
    for part in path:
        if stencil is None or stencil.secret:
            return stencil
        stencil = _step(stencil, part)
    return stencil


def veiled(value: Any, stencil: Stencil | None, kept: frozenset[str] = frozenset()) -> Any:
    """Return a copy with `***` at every secret path, except for the references in `allowed_texts`."""
    if stencil is None or value is ABSENT:
        return value
    if stencil.secret:
        return value if isinstance(value, str) and value in kept else MASK
    if value in (None, "", {}, []):
        return value
    if isinstance(value, Mapping) and stencil.fields:
        return {key: veiled(item, stencil.member(key), kept) for key, item in value.items()}
    if isinstance(value, list | tuple) and stencil.elements:
        return _veiled_list(value, stencil, kept)
    return MASK


def at(value: Any, path: Path) -> Any:
    """Return the value at `path`, descending into JSON strings. Return ABSENT if there is none."""
    for part in path:
        if isinstance(value, str):
            value = json_document(value)
        if not _holds(value, part):
            return ABSENT
        value = value[part]
    return value


def _holds(value: Any, part: str | int) -> bool:
    if isinstance(value, Mapping):
        return part in value
    return isinstance(value, list | tuple) and isinstance(part, int) and 0 <= part < len(value)


def _step(stencil: Stencil, part: str | int) -> Stencil | None:
    if stencil.fields:
        # An index into a recorded map means that the structures differ, so mask everything.
        return stencil.member(part) if isinstance(part, str) else SECRET
    if isinstance(part, str):
        named = [s for raw, s in stencil.elements if isinstance(raw, Mapping) and part in _names(raw)]
        if named:
            return union(named)
    return union(s for _, s in stencil.elements)


def _names(element: Mapping[str, Any]) -> set[Any]:
    return {element[name] for name in _IDENTITIES if isinstance(element.get(name), str)}


def union(stencils: Iterable[Stencil | None]) -> Stencil | None:
    return reduce(merged, stencils, None)


def _harmless(one: Stencil, other: Stencil) -> tuple[Any, ...]:
    """Keep elements that are safe in both masks. One list may contain the other's secret in plaintext."""
    if not one.elements or not other.elements:
        return one.harmless or other.harmless
    return tuple(item for item in one.harmless if item in other.harmless)


def _veiled_list(values: list[Any] | tuple[Any, ...], stencil: Stencil, kept: frozenset[str]) -> list[Any]:
    anywhere = union(each for _, each in stencil.elements)
    named = by_identity(stencil.elements)

    def one(item: Any) -> Any:
        if isinstance(item, Mapping) and named is not None:
            name, stencils = named
            identity = item.get(name)
            if isinstance(identity, str) and identity in stencils:
                return veiled(item, stencils[identity], kept)
        return item if item in stencil.harmless else veiled(item, anywhere, kept)

    return [one(item) for item in values]


def by_identity(
    elements: tuple[tuple[Any, Stencil | None], ...],
) -> tuple[str, dict[str, Stencil | None]] | None:
    """Return a non-secret field that identifies every element and the masks by its value, or None."""
    for name in _IDENTITIES:
        if all(
            isinstance(raw, Mapping) and isinstance(raw.get(name), str) for raw, _ in elements
        ) and not any(stencil and name in stencil.fields for _, stencil in elements):
            stencils: dict[str, Stencil | None] = {}
            for raw, stencil in elements:
                stencils[raw[name]] = merged(stencils.get(raw[name]), stencil)
            return name, stencils
    return None
