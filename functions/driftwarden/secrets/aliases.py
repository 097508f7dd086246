"""Look up a property's alternate names, so that a secret is masked under all of them."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any

from driftwarden.compare.rules import Place, root, rules_of
from driftwarden.model import ABSENT, Path
from driftwarden.resources.registry import declared


def twins(type_name: str, name: str) -> tuple[str, ...]:
    """Return the other names under which AWS may return a top-level property. The lookup ignores case."""
    return _twins(type_name).get(name.casefold(), ())


def made_of(type_name: str, name: str) -> tuple[str, ...]:
    """Return the document properties that property `name` is substituted into. The lookup ignores case."""
    substitutions = _substitutions(type_name)
    return tuple(document for document, names in substitutions.items() if names.casefold() == name.casefold())


def substitutions_of(type_name: str) -> Mapping[str, str]:
    """Map each document property to the property that defines its `${name}` variables."""
    return _substitutions(type_name)


def spelled(type_name: str, path: Path) -> Path:
    """Return the path with each field name replaced by its form in the schema."""
    place, names = root(type_name), []
    for part in path:
        name = place.spelled(part) if isinstance(part, str) else part
        place = place.member(name) if isinstance(name, str) else place.element
        names.append(name)
    return tuple(names)


def place_of(type_name: str, path: Path) -> Place:
    """Return the schema context of a property path."""
    place = root(type_name)
    for part in spelled(type_name, path):
        place = place.member(part) if isinstance(part, str) else place.element
    return place


def folded(path: Path) -> Path:
    """Return the path with its keys case-folded."""
    return tuple(part.casefold() if isinstance(part, str) else part for part in path)


def under_any_case(bag: Mapping[str, Any], name: str) -> Any:
    """Return the value for a key, falling back to a case-insensitive match and then to ABSENT."""
    if name in bag:
        return bag[name]
    return next((item for key, item in bag.items() if key.casefold() == name.casefold()), ABSENT)


@cache
def _substitutions(type_name: str) -> Mapping[str, str]:
    spec = declared(type_name)
    facts = spec.properties if spec else {}
    return {path: prop.substitutions for path, prop in facts.items() if prop.substitutions}


@cache
def _twins(type_name: str) -> Mapping[str, tuple[str, ...]]:
    found: dict[str, dict[str, None]] = {}
    for one, other in rules_of(type_name).alternates.items():
        found.setdefault(one.casefold(), {})[other] = None
        found.setdefault(other.casefold(), {})[one] = None
    return {name: tuple(others) for name, others in found.items()}
