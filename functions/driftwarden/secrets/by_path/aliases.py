"""Look up a property's alternate names, so that a secret is masked under all of them."""

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.properties.rules.type_rules import get_type_rules


def get_aliases(type_name: str, name: str) -> tuple[str, ...]:
    """Return the other names under which AWS may return a top-level property. The lookup ignores case."""
    aliases = []
    for first, second in get_type_rules(type_name).alternate_names.items():
        for own, other in ((first, second), (second, first)):
            if own.casefold() == name.casefold():
                aliases.append(other)
    return tuple(dict.fromkeys(aliases))


def get_substitution_targets(type_name: str, name: str) -> tuple[str, ...]:
    """Return the document properties that property `name` is substituted into. The lookup ignores case."""
    substitutions = get_type_rules(type_name).substitutions
    return tuple(document for document, names in substitutions.items() if names.casefold() == name.casefold())


def to_schema_path(type_name: str, path: PropertyPath) -> PropertyPath:
    """Return the path with each field name replaced by its form in the schema."""
    prop = get_root_context(type_name)
    names: list[str | int] = []
    for part in path:
        if isinstance(part, str):
            name = prop.get_schema_name(part)
            names.append(name)
            prop = prop.get_child(name)
        else:
            names.append(part)
            prop = prop.element
    return tuple(names)


def get_property_context(type_name: str, path: PropertyPath) -> PropertyContext:
    """Return the schema context of a property path."""
    prop = get_root_context(type_name)
    for part in to_schema_path(type_name, path):
        if isinstance(part, str):
            prop = prop.get_child(part)
        else:
            prop = prop.element
    return prop


def casefold_path(path: PropertyPath) -> PropertyPath:
    """Return the path with its keys case-folded."""
    return map_path_keys(path, str.casefold)


def map_path_keys(path: PropertyPath, convert: Callable[[str], str]) -> PropertyPath:
    """Return the path with each key converted. List indexes are unchanged."""
    parts: list[str | int] = []
    for part in path:
        if isinstance(part, str):
            parts.append(convert(part))
        else:
            parts.append(part)
    return tuple(parts)


def get_ignoring_case(properties: Mapping[str, Any], name: str) -> Any:
    """Return the value for a key, falling back to a case-insensitive match and then to ABSENT."""
    if name in properties:
        return properties[name]
    for key, item in properties.items():
        if key.casefold() == name.casefold():
            return item
    return ABSENT
