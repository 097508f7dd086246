"""Describe how each resource type is read and reverted, based on the registry and the schemas."""

from collections.abc import Iterator, Sequence
from typing import Final

import click

from driftwarden.core.errors import UsageError
from driftwarden.core.formatting.names import suggest_names
from driftwarden.remediation.permissions.actions import (
    list_batch_actions,
    list_read_actions,
    list_removal_actions,
    list_write_actions,
)
from driftwarden.remediation.write.update import list_write_operations
from driftwarden.resources.registry import find_parent_type, find_recreation, get_declaration, list_types
from driftwarden.resources.schema.store import get_schema, get_schema_date, list_known_types
from driftwarden.resources.skipped import NESTED_STACK_TYPE, WATCHED_CUSTOM_TYPES, is_skipped
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

_TYPE_NAME_SEGMENTS: Final = 3


def print_type_support(names: Sequence[str]) -> None:
    """Print the support of each type. Without names, print that of all declared types."""
    if not names:
        names = [spec.name for spec in list_types()] + sorted(WATCHED_CUSTOM_TYPES)
    for name in names:
        click.echo("\n  ".join([name, *format_type_support(name)]))


def format_type_support(name: str) -> Iterator[str]:
    """Yield the lines that say whether a type is supported, and how it is read and reverted.

    Raises:
        UsageError: The name is malformed or unknown, or the type is never compared.
    """
    segments = name.split("::")
    spec = get_declaration(name)
    if not spec and (is_skipped(name) or len(segments) != _TYPE_NAME_SEGMENTS or not all(segments)):
        raise UsageError(f"{name} is not a comparable resource type; use a name like AWS::SQS::Queue")
    schema = get_schema(name)
    parent = find_parent_type(name)
    if not (spec or schema):
        raise UsageError(
            f"{name} is not in AWS's schemas of {get_schema_date()}. A scan reads a newer or private type "
            f"through Cloud Control, if it can. {suggest_names(name, list_known_types(), 'The types are')}"
        )

    has_own_reader = spec is not None and spec.has_reader
    has_fallback_reader = parent is not None and bool(parent.fallback_reader)
    has_cloud_control_reader = schema is not None and bool(schema.read_actions)
    if name == NESTED_STACK_TYPE:
        yield "supported: a nested stack is scanned like any other stack"
    elif has_own_reader or has_fallback_reader or has_cloud_control_reader:
        yield "supported"
        yield from _describe_reads(name, spec)
        yield from _describe_children(name)
        yield from _describe_reverts(name, spec)
    else:
        yield "not supported: Cloud Control cannot read it, so a scan lists it as not compared"


def _describe_reads(name: str, spec: ResourceType | None) -> Iterator[str]:
    reader = "Cloud Control"
    calls = ["GetResource"]
    if spec and spec.has_reader:
        reader = spec.service
        calls = [call.operation for call in (*spec.calls, *spec.extra_read_calls)]
    yield f"read by {reader}: {', '.join(calls) or 'custom reader'}"
    yield f"read permissions: {', '.join(list_read_actions([name])) or 'none'}"
    if actions := list_batch_actions([name]):
        yield f"batch read permissions: {', '.join(actions)}"
    if spec:
        for path, reason in list_unread_properties(spec):
            yield f"not read: {path} ({reason})"


def _describe_reverts(name: str, spec: ResourceType | None) -> Iterator[str]:
    if actions := list_removal_actions([name]):
        yield f"removal permissions: {', '.join(actions)}"
    if recreation := find_recreation(name):
        restores = (call.operation for write in recreation.writes for call in list_write_operations(write))
        yield "if deleted, restored by " + ", ".join(call for call in restores if "Delete" not in call)

    writes = ["UpdateResource"]
    if spec and spec.has_reader:
        writes = [call.operation for write in spec.writes for call in list_write_operations(write)]
    if not writes:
        yield "cannot be reverted in place"
        return
    yield f"reverted by {', '.join(dict.fromkeys(writes))}"
    yield f"revert permissions: {', '.join(list_write_actions([name]))}"
    if spec is None:
        return
    if written := sorted(path for path, prop in spec.properties.items() if prop.write):
        yield f"properties that a revert writes: {', '.join(written)}"


def _describe_children(name: str) -> Iterator[str]:
    parent = find_parent_type(name)
    if parent is None:
        return
    for collection in parent.children:
        operations = " and ".join(write.operation for write in collection.writes)
        if operations:
            removal = f"removed by {operations}"
        else:
            removal = f"only reported: {collection.removal}"
        yield f"additions: {collection.name} (listed by {collection.calls[0].operation}; {removal})"


def list_unread_properties(spec: ResourceType) -> list[tuple[str, str]]:
    """Return each property that the type's reader does not return, with the reason."""
    reasons = {
        path: _get_unread_reason(prop) for path, prop in spec.properties.items() if _get_unread_reason(prop)
    }
    reasons |= dict.fromkeys(spec.deploy_inputs, "only an input to a stack update")
    schema = get_schema(spec.name)
    if spec.calls and schema is not None:
        # Only top-level properties are listed.
        write_only = {path[0] for path in schema.write_only if len(path) == 1}
        read_only = {path[0] for path in schema.read_only if len(path) == 1}
        readable = spec.readable_properties.keys()
        for name in write_only - readable:
            reasons.setdefault(name, "write-only in the schema, and not read")
        for name in schema.root.properties.keys() - read_only - readable:
            reasons.setdefault(name, "not supported yet")

    for item in spec.expansions:
        reasons |= dict.fromkeys(item.inputs, f"compared as {', '.join((*item.children, *item.targets))}")
    return sorted(reasons.items())


def _get_unread_reason(prop: Prop) -> str:
    if prop.unreadable_reason or prop.response_path is not None:
        return prop.unreadable_reason
    if not prop.alternate:
        return ""
    return f"compared as {prop.alternate}"
