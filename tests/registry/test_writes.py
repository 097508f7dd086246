"""Validate write declarations against CloudFormation schemas, botocore models and IAM actions."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from botocore.model import Shape, StructureShape

from driftwarden.compare.rules import rules_of
from driftwarden.remedy.update import operations_of
from driftwarden.remedy.writes import members, places_value, removed_by, written_by
from driftwarden.resources import registry
from driftwarden.resources.actions import action_for
from driftwarden.resources.spec import By, Items, ResourceType, Tags, Write
from driftwarden.schema import schema_of
from tests.checks import Checks
from tests.registry.service_models import operation_model, shape_at
from tests.registry.test_declarations import (
    NEWER_THAN_THE_LIST,
    iam_actions,
    resolves,
    schema_properties,
    texts_in,
    unknown_members,
)

WRITABLE = tuple(spec for spec in registry.all_types() if spec.has_reader and spec.writes)

each_writable = Checks()

_PLACEHOLDER = re.compile(r"\{([^{}]+)\}")
_OF_THE_MOMENT = {"member", "value"}

ADDRESSED_BY_PROPERTY: Mapping[tuple[str, str], str] = {}
"""Mutable properties that identify the resource in a request, and why that is safe."""

READ_IN_ANOTHER_WAY: Mapping[tuple[str, str], str] = {
    ("AWS::DynamoDB::GlobalTable", "DeletionProtectionEnabled"): "its custom reader returns it for the table",
    ("AWS::DynamoDB::GlobalTable", "TableClass"): "its custom reader returns it for the table",
    ("AWS::StepFunctions::StateMachine", "DefinitionString"): "it is compared with the Definition",
}
"""Written properties that no declaration reads, and how their revert is verified."""


def requests_of(spec: ResourceType) -> Iterator[tuple[Write | Tags | Items, str, str]]:
    """Yield (declaration, service, operation) for every write that sends declared fields."""
    for write in spec.writes:
        service = (write.service if isinstance(write, Write | Tags) else "") or spec.service
        if isinstance(write, Write):
            yield write, service, write.operation
        elif isinstance(write, Tags):
            yield write, service, write.tag
            yield write, service, write.untag
        elif isinstance(write, Items):
            yield from ((write, service, one.operation) for one in operations_of(write))


def input_of(service: str, operation: str) -> Shape | None:
    shape: Shape | None = operation_model(service, operation).input_shape
    return shape


def members_of(spec: ResourceType, write: Write | Tags | Items, operation: str) -> list[str]:
    if isinstance(write, Items):
        removal = write.remove_at or write.key or write.at
        named = {write.add: write.at}, {write.remove: removal}
        return [one[operation] for one in named if one.get(operation)]
    if isinstance(write, Tags):
        return [write.keys_at] if operation == write.untag and operation != write.tag else [write.pairs_at]
    if write.style == "changes":
        return [write.under]
    return [] if places_value(write.params) else [member for member, _ in members(spec, write).values()]


@each_writable
def test_operations_and_iam_actions_exist(spec: ResourceType) -> None:
    for write in spec.writes:
        for one in operations_of(write):
            service = one.service or spec.service
            operation_model(service, one.operation)
            action = one.action or action_for(service, one.operation)
            listed = action.lower() in iam_actions() or action in NEWER_THAN_THE_LIST
            assert listed, f"{one.operation}: there is no IAM action {action}"


@each_writable
def test_request_fields_exist(spec: ResourceType) -> None:
    for write, service, operation in requests_of(spec):
        shape = input_of(service, operation)
        if not callable(write.params):
            assert unknown_members(shape, write.params) == [], operation
        for member in members_of(spec, write, operation):
            assert shape_at(shape, member) is not None, f"{operation} has no {member}"


@each_writable
def test_required_request_fields_are_sent(spec: ResourceType) -> None:
    for write, service, operation in requests_of(spec):
        shape = input_of(service, operation)
        if isinstance(shape, StructureShape) and not callable(write.params):
            sent = {*write.params, *(m.partition(".")[0] for m in members_of(spec, write, operation))}
            added = isinstance(write, Items) and operation == write.add and not write.at
            completed = isinstance(write, Write) and write.style == "bare" and write.complete
            assert added or completed or set(shape.required_members) <= sent, operation


@each_writable
def test_written_properties_are_readable_and_serializable(spec: ResourceType) -> None:
    known = set(spec.sourced) if spec.custom is None else set(schema_properties(spec.name))
    known |= set(rules_of(spec.name).alternates)
    for write in spec.writes:
        tops = {path.partition(".")[0] for path in (*written_by(spec, write), *removed_by(spec, write))}
        tops = {top for top in tops if (spec.name, top) not in READ_IN_ANOTHER_WAY}
        assert tops <= known, "a revert can only be verified for properties that are read"
        if isinstance(write, Write):
            members(spec, write)


@each_writable
def test_writes_match_property_references(
    spec: ResourceType,
) -> None:
    referred = {w for prop in spec.properties.values() for w in (*prop.writes, prop.remove) if w is not None}
    sending = [write for write in spec.writes if not (isinstance(write, By) and write.every)]
    assert set(sending) == referred
    assert len(sending) == len(referred)
    for write in sending:
        assert not (written_by(spec, write) and removed_by(spec, write)), "a delete call sends nothing"
        assert not isinstance(write, Tags) or len(written_by(spec, write)) == 1


@each_writable
def test_writes_identify_resource_by_immutable_values(spec: ResourceType) -> None:
    schema = schema_of(spec.name)
    fixed = {path[0] for path in schema.create_only} if schema else set()
    for write in spec.writes:
        if isinstance(write, By):
            continue
        for text in texts_in(write.params):
            for path in _PLACEHOLDER.findall(text):
                head, _, rest = path.partition(".")
                if head in _OF_THE_MOMENT:
                    continue
                assert resolves(spec, path), f"{text} does not resolve"
                if head == "props":
                    name = rest.partition(".")[0]
                    assert name in fixed or (spec.name, name) in ADDRESSED_BY_PROPERTY


@each_writable
def test_writes_never_send_create_only_properties(spec: ResourceType) -> None:
    schema = schema_of(spec.name)
    fixed = set(schema.create_only) if schema else set()
    written = {path for path, prop in spec.properties.items() if prop.writes or prop.remove}
    assert {path for path in written if tuple(path.split(".")) in fixed} == set()


test_each_writable_type = each_writable.over({spec.name: (spec,) for spec in WRITABLE})
