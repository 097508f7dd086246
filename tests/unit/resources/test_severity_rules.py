"""Severity rules refer to fields that a scan can return."""

from collections.abc import Sequence
from fnmatch import fnmatchcase
from functools import cache

import pytest

from driftwarden.resources.registry import find_service_reader, get_declaration
from driftwarden.resources.schema.store import get_schema, list_known_types
from driftwarden.resources.schema.types import Shape
from driftwarden.severity.rule import ANY_DEPTH, BuiltinRule
from driftwarden.severity.rules import RULES

MAX_DEPTH = 6


@cache
def list_readable_fields(type_name: str) -> list[tuple[str, Shape]]:
    """Return the top-level fields that the type's service reader, or else Cloud Control, returns."""
    schema, spec = get_schema(type_name), find_service_reader(type_name)
    assert schema
    if spec and spec.calls:
        aliases = [name for name, prop in spec.properties.items() if prop.alternate]
        names = [*spec.readable_properties, *aliases, *spec.non_schema_fields]
    else:
        names = [name for name in schema.root.properties if spec or (name,) not in schema.write_only]
        if declaration := get_declaration(type_name):
            names += declaration.non_schema_fields
            names += declaration.supplement.properties if declaration.supplement else ()
    return [(name, schema.root.get_field(name)) for name in names]


def matches(name: str, shape: Shape, pattern: Sequence[str], depth: int = 0) -> bool:
    """Return whether a path pattern matches this field or one nested in it."""
    nested = [(field, shape.get_field(field)) for field in shape.properties]
    if shape.element.known:
        nested.append(("0", shape.element))
    head, *rest = pattern
    if head == ANY_DEPTH:
        return (
            not rest
            or matches(name, shape, rest, depth)
            or (depth < MAX_DEPTH and any(matches(*field, pattern, depth + 1) for field in nested))
        )
    if not fnmatchcase(name, head):
        return False
    # Maps, JSON documents and key-value lists have keys that the schema does not name.
    has_free_keys = not nested or "Value" in shape.element.properties
    return not rest or has_free_keys or any(matches(*field, rest, depth + 1) for field in nested)


@pytest.mark.sampled(28)
@pytest.mark.slow
@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule.id)
def test_each_path_names_a_field_that_a_reader_returns(rule: BuiltinRule) -> None:
    types = [name for name in list_known_types() if rule.matches_type(name)]
    unreadable = [
        path
        for path in rule.paths.split()
        if not any(matches(*field, path.split(".")) for name in types for field in list_readable_fields(name))
    ]
    assert not unreadable, f"{rule.types}: {unreadable}"


def is_readable(type_name: str) -> bool:
    schema = get_schema(type_name)
    return bool(find_service_reader(type_name) or (schema and schema.read_actions))


@pytest.mark.slow
@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule.id)
def test_each_named_type_can_be_read(rule: BuiltinRule) -> None:
    names = [name if name.startswith("Custom::") else f"AWS::{name}" for name in rule.types.split()]
    assert [name for name in names if not any(map(is_readable, filter_types(name)))] == []


def filter_types(pattern: str) -> list[str]:
    return [name for name in list_known_types() if fnmatchcase(name, pattern)] or [pattern]
