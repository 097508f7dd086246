"""Describe how each resource type is read and reverted, based on the registry and the schemas."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from driftwarden.core.errors import UsageError
from driftwarden.core.formatting.names import suggest_names
from driftwarden.remediation.permissions.actions import (
    list_batch_actions,
    list_read_actions,
    list_removal_actions,
    list_write_actions,
)
from driftwarden.remediation.write.update import list_write_operations
from driftwarden.resources.registry import find_parent_type, find_recreation, get_declaration
from driftwarden.resources.schema import get_schema, get_schema_date, list_known_types
from driftwarden.resources.skipped import NESTED_STACK_TYPE, is_skipped
from driftwarden.resources.spec.types import Prop, ResourceType

_TYPE_NAME_SEGMENTS: Final = 3


def format_type_support(name: str) -> Iterator[str]:
    """Yield the lines that say whether a type is supported, and how it is read and reverted.

    Raises:
        UsageError: The name is malformed or unknown, or the type is never compared.
    """
    segments = name.split("::")
    if is_skipped(name) or len(segments) != _TYPE_NAME_SEGMENTS or not all(segments):
        raise UsageError(f"{name} is not a comparable resource type; use a name like AWS::SQS::Queue")
    spec, schema, parent = get_declaration(name), get_schema(name), find_parent_type(name)
    if not (spec or schema):
        raise UsageError(
            f"{name} is not in AWS's schemas of {get_schema_date()}. A scan reads a newer or private type "
            f"through Cloud Control, if it can. {suggest_names(name, list_known_types(), 'The types are')}"
        )
    has_reader = (spec and spec.has_reader) or (parent and parent.fallback_reader)
    if name == NESTED_STACK_TYPE:
        yield "supported: a nested stack is scanned like any other stack"
    elif has_reader or (schema and schema.read_actions):
        yield from ("supported", *_describe_operations(name, spec))
    else:
        yield "not supported: Cloud Control cannot read it, so a scan lists it as not compared"


def _describe_operations(name: str, spec: ResourceType | None) -> Iterator[str]:
    reader, calls, writes = "Cloud Control", ["GetResource"], ["UpdateResource"]
    if spec and spec.has_reader:
        reader, calls = spec.service, [call.operation for call in (*spec.calls, *spec.extra_read_calls)]
        writes = [call.operation for write in spec.writes for call in list_write_operations(write)]
    yield f"read by {reader}: {', '.join(calls) or 'custom reader'}"
    yield f"read permissions: {', '.join(list_read_actions([name])) or 'none'}"
    if actions := list_batch_actions([name]):
        yield f"batch read permissions: {', '.join(actions)}"
    for path, reason in list_unread_properties(spec) if spec else ():
        yield f"not read: {path} ({reason})"
    yield from _describe_children(name)
    if actions := list_removal_actions([name]):
        yield f"removal permissions: {', '.join(actions)}"
    if recreation := find_recreation(name):
        restores = (call.operation for write in recreation.writes for call in list_write_operations(write))
        yield "if deleted, put back by " + ", ".join(call for call in restores if "Delete" not in call)
    if not writes:
        yield "cannot be reverted in place"
        return
    yield f"reverted by {', '.join(dict.fromkeys(writes))}"
    yield f"revert permissions: {', '.join(list_write_actions([name]))}"
    if spec and (written := sorted(path for path, prop in spec.properties.items() if prop.write)):
        yield f"properties that a revert writes: {', '.join(written)}"


def _describe_children(name: str) -> Iterator[str]:
    parent = find_parent_type(name)
    for collection in parent.children if parent else ():
        operations = " and ".join(write.operation for write in collection.writes)
        removal = f"removed by {operations}" if operations else f"only reported: {collection.removal}"
        yield f"additions: {collection.name} (listed by {collection.calls[0].operation}; {removal})"


def list_unread_properties(spec: ResourceType) -> list[tuple[str, str]]:
    """Return each property that the type's reader does not return, with the reason."""
    reasons = {
        path: _get_unread_reason(prop) for path, prop in spec.properties.items() if _get_unread_reason(prop)
    }
    reasons |= dict.fromkeys(spec.deploy_inputs, "only an input to the deploy")
    schema = get_schema(spec.name)
    if spec.calls and schema is not None:
        reasons |= {
            path[0]: "the service never returns it"
            for path in schema.write_only
            if len(path) == 1 and path[0] not in reasons and path[0] not in spec.readable_properties
        }
        hidden = {path[0] for path in (*schema.read_only, *schema.write_only) if len(path) == 1}
        uncovered = schema.root.properties.keys() - hidden - spec.readable_properties.keys() - reasons.keys()
        reasons |= dict.fromkeys(uncovered, "not supported yet")
    for item in spec.expansions:
        reasons |= dict.fromkeys(item.inputs, f"compared as {', '.join((*item.children, *item.targets))}")
    return sorted(reasons.items())


def _get_unread_reason(prop: Prop) -> str:
    if prop.unreadable_reason or prop.response_path is not None:
        return prop.unreadable_reason
    return f"compared as {prop.alternate}" if prop.alternate else ""
