"""Property declarations must match the registry schema without duplicating it."""

from collections.abc import Iterator
from typing import Any

import pytest

from driftwarden.compare.differ.list_order import ID_LIST_FORMATS
from driftwarden.core.model import ABSENT
from driftwarden.properties.rules import name_rules
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.resources.registry import get_declaration, list_types
from driftwarden.resources.schema.store import get_schema, list_known_types
from driftwarden.resources.spec.comparison import ComparisonKind

MAX_DEPTH = 16

STATEMENT_ELEMENTS = ("Condition", "Effect", "NotAction", "NotPrincipal", "NotResource", "Resource")
"""The parts of a permission's statement that no template can declare."""
SEVERAL_EVENTS = ("AWS::S3::Bucket", "Events")
"""A template gives a notification one `Event`, but the API allows several."""

each_described_type = pytest.mark.parametrize(
    "resource_type", [spec.name for spec in list_types() if spec.properties]
)


def iter_declared_paths(resource_type: str) -> Any:
    spec = get_declaration(resource_type)
    assert spec is not None
    # A supplement can read a status that no template declares, such as whether a recorder is running.
    supplemented = spec.supplement.properties if spec.supplement else {}
    for path, prop in spec.properties.items():
        if spec.to_statement and path in STATEMENT_ELEMENTS:
            continue
        if (resource_type, path.rpartition(".")[2]) == SEVERAL_EVENTS:
            continue
        if (
            not (spec.has_reader or path in supplemented)
            or prop.kind
            or prop.default is not ABSENT
            or prop.unreadable_reason
            or prop.never_defaulted
            or prop.normalize
        ):
            yield path
        if prop.alternate or prop.substitutions:
            yield from (path, *filter(None, (prop.alternate, prop.substitutions)))


@each_described_type
def test_declared_paths_exist_in_schema(resource_type: str) -> None:
    schema = get_schema(resource_type)
    assert schema is not None
    for path in iter_declared_paths(resource_type):
        shape = schema.root
        for step in path.split("."):
            shape = shape.element if step == "*" and not shape.is_map else shape.get_field(step)
        assert shape.known, f"{resource_type} has no {path}"


@each_described_type
def test_write_only_properties_are_not_redeclared(resource_type: str) -> None:
    spec = get_declaration(resource_type)
    schema = get_schema(resource_type)
    assert spec is not None
    assert schema is not None
    # For a service reader, the reason is a fact about the service's API, which the schema does not describe.
    write_only = set() if spec.has_reader else {".".join(path) for path in schema.write_only}
    assert not write_only & {path for path, prop in spec.properties.items() if prop.unreadable_reason}


@each_described_type
def test_known_unordered_lists_are_not_redeclared(resource_type: str) -> None:
    spec = get_declaration(resource_type)
    assert spec is not None
    sets = [path for path, prop in spec.properties.items() if prop.kind is ComparisonKind.SET]
    contexts = {path: get_context(get_root_context(resource_type), path) for path in sets}
    assert [path for path, context in contexts.items() if is_known_set(context)] == []


def get_context(context: PropertyContext, path: str) -> PropertyContext:
    for step in path.split("."):
        context = context.element if step == "*" else context.get_child(step)
    return context


def is_known_set(context: PropertyContext) -> bool:
    """Return whether the schema or a name rule already treats the list as unordered."""
    shape, name = context.shape, context.list_name
    if name in name_rules.ORDERED_LISTS or context.is_free_form or context.has_unordered_lists:
        return False
    element = shape.element
    single = bool(element.json_types) and not {"object", "array"} & set(element.json_types)
    pairs = any(
        set(element.properties) <= set(pair) and element.get_field(pair[0]).required
        for pair in name_rules.NAME_VALUE_FIELDS
    )
    return (
        shape.unordered
        or shape.format in ID_LIST_FORMATS
        or name in name_rules.UNORDERED_LISTS
        or name_rules.ARN_LIST.search(name) is not None
        or pairs
        or (single and not name_rules.POSSIBLY_ORDERED_LIST.search(name))
    )


def test_no_name_is_both_a_set_and_a_sequence() -> None:
    assert not (name_rules.UNORDERED_LISTS | name_rules.HEADER_LISTS) & name_rules.ORDERED_LISTS


def test_declared_order_overrides_schema() -> None:
    functions = get_root_context("AWS::AppSync::Resolver").get_child("PipelineConfig").get_child("Functions")
    assert functions.shape.unordered
    assert functions.list_name in name_rules.ORDERED_LISTS
    assert get_root_context("AWS::Lambda::Function").get_child("Layers").spec.kind is ComparisonKind.ORDERED


def iter_list_contexts(
    context: PropertyContext, ancestors: tuple[str, ...] = ()
) -> Iterator[PropertyContext]:
    """Yield every list in a schema, entering recursive definitions at most twice."""
    if len(context.schema_path) > MAX_DEPTH:
        return
    if "items" in context.shape.node:
        yield context
        yield from iter_list_contexts(context.element, ancestors)
    if context.shape.is_map:
        yield from iter_list_contexts(context.get_child("any key"), ancestors)
    for name, node in context.shape.properties.items():
        definition = node.get("ref") or node.get("items", {}).get("ref") or ""
        if not definition or ancestors.count(definition) < 2:
            yield from iter_list_contexts(context.get_child(name), (*ancestors, definition))


def needs_name_rule(context: PropertyContext) -> bool:
    """Return whether neither the schema nor a declaration defines the list's ordering."""
    has_rule = context.shape.unordered or context.shape.format in ID_LIST_FORMATS or context.spec.kind
    return context.is_named_property and not (has_rule or context.is_free_form)


@pytest.mark.release
@pytest.mark.slow
def test_generic_unordered_names_are_needed_by_four_types_or_recursively() -> None:
    contexts = [
        context
        for name in list_known_types()
        for context in iter_list_contexts(get_root_context(name))
        if needs_name_rule(context)
    ]
    for name in name_rules.UNORDERED_LISTS:
        reached = [context for context in contexts if context.list_name == name]
        types = {context.rules.schema.name for context in reached}
        deep = any(context.schema_path.count("Statement") > 1 for context in reached)
        assert len(types) >= 4 or deep, f"{name} is needed by {sorted(types)}: declare it there"
