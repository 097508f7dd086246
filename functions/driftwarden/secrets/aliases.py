"""Look up a property's alternate names, so that a secret is masked under all of them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.compare.rules import PropertyContext, get_root_context
from driftwarden.compare.type_rules import get_type_rules
from driftwarden.core.model import ABSENT, Path


def get_aliases(type_name: str, name: str) -> tuple[str, ...]:
    """Return the other names under which AWS may return a top-level property. The lookup ignores case."""
    alternates = get_type_rules(type_name).alternates.items()
    pairs = (pair for first, second in alternates for pair in ((first, second), (second, first)))
    return tuple(dict.fromkeys(other for own, other in pairs if own.casefold() == name.casefold()))


def get_substitution_targets(type_name: str, name: str) -> tuple[str, ...]:
    """Return the document properties that property `name` is substituted into. The lookup ignores case."""
    substitutions = get_type_rules(type_name).substitutions
    return tuple(document for document, names in substitutions.items() if names.casefold() == name.casefold())


def to_schema_path(type_name: str, path: Path) -> Path:
    """Return the path with each field name replaced by its form in the schema."""
    prop, names = get_root_context(type_name), []
    for part in path:
        name = prop.get_schema_name(part) if isinstance(part, str) else part
        prop = prop.get_child(name) if isinstance(name, str) else prop.element
        names.append(name)
    return tuple(names)


def get_property_context(type_name: str, path: Path) -> PropertyContext:
    """Return the schema context of a property path."""
    prop = get_root_context(type_name)
    for part in to_schema_path(type_name, path):
        prop = prop.get_child(part) if isinstance(part, str) else prop.element
    return prop


def casefold_path(path: Path) -> Path:
    """Return the path with its keys case-folded."""
    return tuple(part.casefold() if isinstance(part, str) else part for part in path)


def get_ignoring_case(properties: Mapping[str, Any], name: str) -> Any:
    """Return the value for a key, falling back to a case-insensitive match and then to ABSENT."""
    if name in properties:
        return properties[name]
    return next((item for key, item in properties.items() if key.casefold() == name.casefold()), ABSENT)
