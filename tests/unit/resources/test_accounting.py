"""Check for all types that a declared property is compared, cannot be edited, or is a gap."""

from collections.abc import Iterator
from typing import Any

import pytest

from driftwarden.compare.comparison import compare
from driftwarden.compare.coverage import find_gaps, is_editable
from driftwarden.core.model import PropertyPath, ResourceState
from driftwarden.core.property_paths import is_within
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.resources.registry import get_declaration, list_types
from driftwarden.resources.schema.store import get_schema, list_known_types

pytestmark = pytest.mark.slow

CONTEXT = ComparisonContext(region="eu-west-1", account_id="111122223333", stack="Shop", siblings={})
FUTURE_FIELD = "NextYearsSetting"
VALUE = "a value that is no default"


def iter_objects(
    prop: PropertyContext, path: PropertyPath, seen: set[int]
) -> Iterator[tuple[PropertyContext, PropertyPath]]:
    """Yield each object of a schema once, with the path of an example."""
    if (
        prop.aws_adds_no_keys
        or prop.is_resource_tags
        or prop.never_read_back
        or prop.read_only
        or prop.is_unread
    ):
        return
    if (fields := prop.shape.properties) and id(fields) not in seen:
        seen.add(id(fields))
        yield prop, path
        for name in fields:
            yield from iter_objects(prop.get_child(name), (*path, name), seen)
    elif prop.shape.element.known and path[-1:] != (0,):
        yield from iter_objects(prop.element, (*path, 0), seen)


def nest(path: PropertyPath, value: Any) -> Any:
    for step in reversed(path):
        value = [value] if isinstance(step, int) else {step: value}
    return value


def omit(
    type_name: str, reader: str, path: PropertyPath, names: list[str]
) -> tuple[list[PropertyPath], list[PropertyPath]]:
    """Declare fields of an object that the response lacks. Return the differing paths and the gaps."""
    declared = nest(path, {"Other": 1, **{name: f"{VALUE} of {name}" for name in names}})
    live = nest(path, {"Other": 1})
    record = ResourceState(
        logical_id="It", resource_type=type_name, physical_id="it", properties=declared, provisioned_by=reader
    )
    differing = [change.path for change in compare(record, declared, live, CONTEXT).changes]
    return differing, [gap.path for gap in find_gaps(record, live, differing)]


def iter_faults(type_name: str, reader: str) -> Iterator[str]:
    root = get_root_context(type_name, by_service=reader == "sdk")
    # Without a declaration, the same rules apply at every depth, so the top level is enough.
    objects = iter_objects(root, (), set()) if get_declaration(type_name) else [(root, ())]
    for prop, path in objects:
        fields = {name: prop.get_child(name) for name in (*prop.shape.properties, FUTURE_FIELD)}
        # A converted value is compared under another name, and a map can have any key. A value that AWS may
        # omit follows from another field, which is compared.
        names = [
            name
            for name, field in fields.items()
            if not (field.read_only or field.spec.successor or field.spec.normalize)
            and not field.spec.may_be_omitted
            and name not in root.rules.substitutions.values()
            and prop.get_schema_name(name) == name
            and not (name == FUTURE_FIELD and prop.shape.is_map)
        ]
        unreadable = [
            n for n in names if fields[n].never_read_back or fields[n].is_unread or n == FUTURE_FIELD
        ]
        differing, gaps = omit(type_name, reader, path, unreadable)
        yield from (f"{type_name} {reader}: unreadable fields of {other} are drift" for other in differing)
        differing, other_gaps = omit(type_name, reader, path, [n for n in names if n not in unreadable])
        for name in names:
            accounted = gaps if name in unreadable else [*differing, *other_gaps]
            if is_editable(type_name, fields[name].schema_path) and not is_within((*path, name), accounted):
                yield f"{type_name} {reader}: {(*path, name)} is skipped silently"


def test_every_declared_property_is_compared_or_uneditable_or_a_gap() -> None:
    readers = [(spec.name, "sdk") for spec in list_types() if spec.has_reader]
    readers += ((name, "cc-api") for name in sorted(list_known_types()))
    assert [fault for reader in readers for fault in iter_faults(*reader)] == []


def test_deploy_inputs_are_in_the_schema_and_are_not_read() -> None:
    for spec in list_types():
        if spec.deploy_inputs and (schema := get_schema(spec.name)):
            for dotted in spec.deploy_inputs:
                shape = schema.root
                for name in dotted.split("."):
                    shape = shape.element if name == "*" else shape.get_field(name)
                # DocumentDB and Neptune share a list, which either may use in part.
                assert shape.known or spec.service in ("docdb", "neptune"), (spec.name, dotted)
                assert dotted not in spec.readable_properties, (spec.name, dotted)
