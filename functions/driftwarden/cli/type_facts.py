"""Describe how each resource type is read and reverted, based on the registry and the schemas."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from driftwarden.core.errors import UsageError
from driftwarden.remediation.permissions import (
    list_batch_actions,
    list_read_actions,
    list_removal_actions,
    list_write_actions,
)
from driftwarden.remediation.update import list_write_operations
from driftwarden.resources.registry import find_parent_type, find_recreation, get_declaration, list_types
from driftwarden.resources.schema import get_schema
from driftwarden.resources.skipped import is_skipped
from driftwarden.resources.spec.types import Prop, ResourceType

CLOUD_CONTROL: Final = "Cloud Control"
_TYPE_NAME_SEGMENTS: Final = 3


@dataclass(frozen=True, slots=True)
class TypeSupport:
    """Read and revert support for one resource type.

    Attributes:
        read_by: boto3 service name, or "Cloud Control".
        calls: Read operations in call order, excluding those made by a custom reader.
        not_read: Reason, by property path, why a property is not read.
        writes: Revert operations in call order; empty if the type cannot be updated in place.
        written: Properties that can be reverted.
        read_actions: IAM actions needed to read the type.
        batch_actions: Optional IAM actions for batch reads.
        write_actions: Additional IAM actions needed to revert.
        additions: How each collection of children is listed and removed, by its name.
        removal_actions: Additional IAM actions needed to remove additions.
    """

    name: str
    read_by: str
    calls: tuple[str, ...]
    not_read: dict[str, str]
    writes: tuple[str, ...]
    written: tuple[str, ...]
    read_actions: tuple[str, ...]
    batch_actions: tuple[str, ...]
    write_actions: tuple[str, ...]
    additions: dict[str, str]
    removal_actions: tuple[str, ...]

    def to_json(self) -> dict[str, object]:
        """Return the object that `driftwarden types --json` prints."""
        return {
            "type": self.name,
            "readBy": self.read_by,
            "calls": list(self.calls),
            "notRead": self.not_read,
            "writes": list(self.writes),
            "written": list(self.written),
            "readActions": list(self.read_actions),
            "batchActions": list(self.batch_actions),
            "writeActions": list(self.write_actions),
            "additions": self.additions,
            "removalActions": list(self.removal_actions),
        }


def describe_types(names: Iterable[str]) -> list[TypeSupport]:
    """Describe the named resource types, or all registered types if `names` is empty.

    Raises:
        UsageError: A name is malformed or the type is never compared.
    """
    return [_describe_type(name) for name in names or (spec.name for spec in list_types())]


def _describe_type(name: str) -> TypeSupport:
    segments = name.split("::")
    if is_skipped(name) or len(segments) != _TYPE_NAME_SEGMENTS or not all(segments):
        raise UsageError(f"{name} is not a comparable resource type; use a name like AWS::SQS::Queue")
    spec = get_declaration(name)
    sdk_spec = spec if spec is not None and spec.has_reader else None
    writes = (
        [call.operation for write in sdk_spec.writes for call in list_write_operations(write)]
        if sdk_spec
        else []
    )
    return TypeSupport(
        name=name,
        read_by=sdk_spec.service if sdk_spec else CLOUD_CONTROL,
        calls=tuple(call.operation for call in (*sdk_spec.calls, *sdk_spec.extra_read_calls))
        if sdk_spec
        else ("GetResource",),
        not_read=dict(_list_unread_properties(spec)) if spec else {},
        writes=tuple(dict.fromkeys(writes)) if sdk_spec else ("UpdateResource",),
        written=tuple(sorted(path for path, prop in spec.properties.items() if prop.write)) if spec else (),
        read_actions=list_read_actions([name]),
        batch_actions=list_batch_actions([name]),
        write_actions=list_write_actions([name]),
        additions=dict(_describe_children(name)),
        removal_actions=list_removal_actions([name]),
    )


def _describe_children(name: str) -> Iterator[tuple[str, str]]:
    parent = find_parent_type(name)
    for collection in parent.children if parent else ():
        operations = " and ".join(write.operation for write in collection.writes)
        removal = f"removed by {operations}" if operations else f"only reported: {collection.removal}"
        yield collection.name, f"listed by {collection.calls[0].operation}; {removal}"


def _list_unread_properties(spec: ResourceType) -> Iterator[tuple[str, str]]:
    reasons = {
        path: _get_unread_reason(prop) for path, prop in spec.properties.items() if _get_unread_reason(prop)
    }
    reasons |= dict.fromkeys(spec.deploy_inputs, "only an input to the deployment")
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
    yield from sorted(reasons.items())


def _get_unread_reason(prop: Prop) -> str:
    if prop.unreadable_reason or prop.response_path is not None:
        return prop.unreadable_reason
    return f"compared as {prop.alternate}" if prop.alternate else ""


def format_type_support(support: TypeSupport) -> Iterator[str]:
    """Yield the text description of one type, line by line."""
    yield support.name
    yield f"  read by {support.read_by}: {', '.join(support.calls) or 'custom reader'}"
    yield f"  read permissions: {', '.join(support.read_actions) or 'none'}"
    if support.batch_actions:
        yield f"  batch read permissions: {', '.join(support.batch_actions)}"
    for path, reason in support.not_read.items():
        yield f"  not read: {path} ({reason})"
    for name, description in support.additions.items():
        yield f"  additions: {name} ({description})"
    if support.removal_actions:
        yield f"  removal permissions: {', '.join(support.removal_actions)}"
    if recreation := find_recreation(support.name):
        calls = (call.operation for write in recreation.writes for call in list_write_operations(write))
        yield "  if deleted, put back by " + ", ".join(name for name in calls if "Delete" not in name)
    if not support.writes:
        yield "  cannot be reverted in place"
        return
    yield f"  reverted by {', '.join(support.writes)}"
    yield f"  revert permissions: {', '.join(support.write_actions)}"
    if support.written:
        yield f"  properties that a revert writes: {', '.join(support.written)}"


_PAGE_HEADER: Final = """# Resource types

Generated from the registry by `make schemas`; `driftwarden types [TYPE...]` prints the same. Types that
are not listed are read and reverted through Cloud Control, which needs `cloudformation:GetResource` and
`cloudformation:UpdateResource`, and what the type's own handlers call.
"""


def render_types_page() -> str:
    """Render all registered types as a Markdown page."""
    blocks = [_PAGE_HEADER]
    for support in describe_types(()):
        name, *rest = format_type_support(support)
        blocks.append("\n".join([f"## {name}", "", *(f"- {line.strip()}" for line in rest), ""]))
    return "\n".join(blocks)
