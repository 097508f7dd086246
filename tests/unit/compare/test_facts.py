"""Property declarations must match the registry schema without duplicating it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from driftwarden.compare import names
from driftwarden.compare.lists import ID_LISTS
from driftwarden.compare.rules import Place, root
from driftwarden.model import ABSENT
from driftwarden.resources.comparing import Kind
from driftwarden.resources.registry import all_types, declared
from driftwarden.schema import known_types, schema_of
from tests.checks import Checks

DEEPEST = 16

each_described_type = Checks()


def paths_of(resource_type: str) -> Any:
    known = declared(resource_type)
    assert known is not None
    for path, prop in known.properties.items():
        if (
            not known.has_reader
            or prop.kind
            or prop.default is not ABSENT
            or prop.unread
            or prop.users_own
            or prop.stores
        ):
            yield path
        if prop.alternate or prop.substitutions:
            yield from (path, *filter(None, (prop.alternate, prop.substitutions)))


@each_described_type
def test_declared_paths_exist_in_schema(resource_type: str) -> None:
    schema = schema_of(resource_type)
    assert schema is not None
    for path in paths_of(resource_type):
        shape = schema.root
        for step in path.split("."):
            shape = shape.element if step == "*" else shape.member(step)
        assert shape.known, f"{resource_type} has no {path}"


@each_described_type
def test_write_only_properties_are_not_redeclared(resource_type: str) -> None:
    known = declared(resource_type)
    schema = schema_of(resource_type)
    assert known is not None
    assert schema is not None
    said = {".".join(path) for path in schema.write_only}
    assert not said & {path for path, prop in known.properties.items() if prop.unread}


@each_described_type
def test_known_unordered_lists_are_not_redeclared(resource_type: str) -> None:
    known = declared(resource_type)
    assert known is not None
    sets = [path for path, prop in known.properties.items() if prop.kind is Kind.SET]
    places = {path: at(root(resource_type), path) for path in sets}
    assert [path for path, place in places.items() if is_known_set(place)] == []


def at(place: Place, path: str) -> Place:
    for step in path.split("."):
        place = place.element if step == "*" else place.member(step)
    return place


def is_known_set(place: Place) -> bool:
    """Return whether the schema or a name rule already treats the list as unordered."""
    shape, name = place.shape, place.list_name
    if name in names.SEQUENCES or place.free or place.matcher:
        return False
    element = shape.element
    single = bool(element.kinds) and not {"object", "array"} & set(element.kinds)
    pairs = any(
        set(element.properties) <= set(pair) and element.member(pair[0]).required for pair in names.PAIRS
    )
    return (
        shape.unordered
        or shape.format in ID_LISTS
        or name in names.SETS
        or names.ARNS.search(name) is not None
        or pairs
        or (single and not names.ORDERED.search(name))
    )


def test_no_name_is_both_a_set_and_a_sequence() -> None:
    assert not (names.SETS | names.HEADERS) & names.SEQUENCES


def test_declared_order_overrides_schema() -> None:
    functions = root("AWS::AppSync::Resolver").member("PipelineConfig").member("Functions")
    assert functions.shape.unordered
    assert functions.list_name in names.SEQUENCES
    assert root("AWS::Lambda::Function").member("Layers").rule is Kind.ORDERED


def lists_in(place: Place, around: tuple[str, ...] = ()) -> Iterator[Place]:
    """Yield every list in a schema, entering recursive definitions at most twice."""
    if len(place.pattern) > DEEPEST:
        return
    if "items" in place.shape.node:
        yield place
        yield from lists_in(place.element, around)
    if place.shape.free_map:
        yield from lists_in(place.member("any key"), around)
    for name, node in place.shape.properties.items():
        definition = node.get("ref") or node.get("items", {}).get("ref") or ""
        if not definition or around.count(definition) < 2:
            yield from lists_in(place.member(name), (*around, definition))


def needs_a_name(place: Place) -> bool:
    """Return whether neither the schema nor a declaration defines the list's ordering."""
    said = place.shape.unordered or place.shape.format in ID_LISTS or place.rule
    return place.is_list and not (said or place.free)


def test_generic_unordered_names_are_needed_by_four_types_or_recursively() -> None:
    places = [place for name in known_types() for place in lists_in(root(name)) if needs_a_name(place)]
    for name in names.SETS:
        reached = [place for place in places if place.list_name == name]
        types = {place.rules.name for place in reached}
        deep = any(place.pattern.count("Statement") > 1 for place in reached)
        assert len(types) >= 4 or deep, f"{name} is needed by {sorted(types)}: declare it there"


test_each_described_type = each_described_type.over(
    {spec.name: (spec.name,) for spec in all_types() if spec.properties}
)
