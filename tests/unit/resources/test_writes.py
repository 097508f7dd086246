"""Validate write declarations against CloudFormation schemas, botocore models and IAM actions."""

import re
from collections.abc import Iterator, Mapping

from botocore.model import Shape, StructureShape

from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.remediation.write.declarations import (
    get_removed_paths,
    get_tag_fields,
    get_written_properties,
    has_value_placeholder,
    map_request_fields,
)
from driftwarden.remediation.write.update import list_write_operations
from driftwarden.resources import registry
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import CustomWrite, ListWrite, RequestBody, TagWrite, Write
from scripts.generate.service_models import find_shape, get_operation_model
from tests.support.resources.declarations import (
    assert_iam_action_exists,
    find_unknown_fields,
    iter_strings,
    load_schema_properties,
    resolves,
)
from tests.support.resources.guide_example import parametrize_types

WRITABLE = tuple(spec for spec in registry.list_types() if spec.has_reader and spec.writes)

each_writable = parametrize_types(WRITABLE)

_PLACEHOLDER = re.compile(r"\{([^{}]+)\}")
_PER_PROPERTY_PLACEHOLDERS = {"member", "value"}

ADDRESSED_BY_PROPERTY: Mapping[tuple[str, str], str] = {}
"""Mutable properties that identify the resource in a request, and why that is safe."""

INDIRECTLY_READ: Mapping[tuple[str, str], str] = {
    ("AWS::DynamoDB::GlobalTable", "DeletionProtectionEnabled"): "its custom reader returns it for the table",
    ("AWS::DynamoDB::GlobalTable", "TableClass"): "its custom reader returns it for the table",
    ("AWS::StepFunctions::StateMachine", "DefinitionString"): "it is compared with the Definition",
}
"""Written properties that no declaration reads, and how their revert is verified."""


def iter_requests(spec: ResourceType) -> Iterator[tuple[Write | TagWrite | ListWrite, str, str]]:
    """Yield (declaration, service, operation) for every write that sends declared fields."""
    for write in spec.writes:
        service = (write.service if isinstance(write, Write) else "") or spec.service
        if isinstance(write, Write):
            yield write, service, write.operation
        elif isinstance(write, TagWrite):
            yield write, service, write.tag
            yield write, service, write.untag
        elif isinstance(write, ListWrite):
            yield from ((write, service, entry.operation) for entry in list_write_operations(write))


def get_input_shape(service: str, operation: str) -> Shape | None:
    shape: Shape | None = get_operation_model(service, operation).input_shape
    return shape


def list_request_fields(spec: ResourceType, write: Write | TagWrite | ListWrite, operation: str) -> list[str]:
    if isinstance(write, ListWrite):
        removal = write.remove_path or write.key or write.add_path
        named = {write.add: write.add_path}, {write.remove: removal}
        return [entry[operation] for entry in named if entry.get(operation)]
    if isinstance(write, TagWrite):
        tags_path, keys_path = get_tag_fields(spec, write)
        return [keys_path] if operation == write.untag and operation != write.tag else [tags_path]
    if write.body is RequestBody.PATCH_OPERATIONS:
        return [write.request_path]
    return (
        []
        if has_value_placeholder(write.params)
        else [field for field, _ in map_request_fields(spec, write).values()]
    )


@each_writable
def test_operations_and_iam_actions_exist(spec: ResourceType) -> None:
    for write in spec.writes:
        for entry in list_write_operations(write):
            service = entry.service or spec.service
            get_operation_model(service, entry.operation)
            action = entry.action or get_iam_action(service, entry.operation)
            assert_iam_action_exists(action)


@each_writable
def test_request_fields_exist(spec: ResourceType) -> None:
    for write, service, operation in iter_requests(spec):
        shape = get_input_shape(service, operation)
        if not callable(write.params):
            assert find_unknown_fields(shape, write.params) == [], operation
        for field in list_request_fields(spec, write, operation):
            assert find_shape(shape, field) is not None, f"{operation} has no {field}"


@each_writable
def test_required_request_fields_are_sent(spec: ResourceType) -> None:
    for write, service, operation in iter_requests(spec):
        shape = get_input_shape(service, operation)
        if isinstance(shape, StructureShape) and not callable(write.params):
            sent = {
                *write.params,
                *(m.partition(".")[0] for m in list_request_fields(spec, write, operation)),
            }
            added = isinstance(write, ListWrite) and operation == write.add and not write.add_path
            completed = (
                isinstance(write, Write) and write.body is RequestBody.CUSTOM and write.finalize_request
            )
            assert added or completed or set(shape.required_members) <= sent, operation


@each_writable
def test_written_properties_are_readable_and_serializable(spec: ResourceType) -> None:
    known = (
        set(spec.readable_properties)
        if spec.custom_reader is None
        else set(load_schema_properties(spec.name))
    )
    known |= set(get_type_rules(spec.name).alternate_names)
    for write in spec.writes:
        top_level = {
            path.partition(".")[0]
            for path in (*get_written_properties(spec, write), *get_removed_paths(spec, write))
        }
        top_level = {top for top in top_level if (spec.name, top) not in INDIRECTLY_READ}
        assert top_level <= known, "a revert can only be verified for properties that are read"
        if isinstance(write, Write):
            map_request_fields(spec, write)


@each_writable
def test_writes_match_property_references(
    spec: ResourceType,
) -> None:
    referred = {w for prop in spec.properties.values() for w in (*prop.writes, prop.remove) if w is not None}
    sending = [
        write for write in spec.writes if not (isinstance(write, CustomWrite) and write.writes_all_properties)
    ]
    assert set(sending) == referred
    assert len(sending) == len(referred)
    for write in sending:
        assert not (get_written_properties(spec, write) and get_removed_paths(spec, write)), (
            "a delete call sends nothing"
        )
        assert not isinstance(write, TagWrite) or len(get_written_properties(spec, write)) == 1


@each_writable
def test_writes_identify_resource_by_immutable_values(spec: ResourceType) -> None:
    schema = get_schema(spec.name)
    create_only = {path[0] for path in schema.create_only} if schema else set()
    for write in spec.writes:
        if isinstance(write, CustomWrite):
            continue
        for text in iter_strings(write.params):
            for path in _PLACEHOLDER.findall(text):
                head, _, rest = path.partition(".")
                if head in _PER_PROPERTY_PLACEHOLDERS:
                    continue
                assert resolves(spec, path), f"{text} does not resolve"
                if head == "props":
                    name = rest.partition(".")[0]
                    assert name in create_only or (spec.name, name) in ADDRESSED_BY_PROPERTY


@each_writable
def test_writes_never_send_create_only_properties(spec: ResourceType) -> None:
    schema = get_schema(spec.name)
    create_only = set(schema.create_only) if schema else set()
    written = {path for path, prop in spec.properties.items() if prop.writes or prop.remove}
    if spec.compound:
        written -= set(spec.compound.members)
    assert {path for path in written if tuple(path.split(".")) in create_only} == set()
