"""Describe how each resource type is read and reverted, based on the registry and the schemas."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from driftwarden.errors import UsageError
from driftwarden.frozen import dataclass
from driftwarden.permissions import batch_actions, read_actions, write_actions
from driftwarden.remedy.update import operations_of
from driftwarden.resources.registry import all_types, declared
from driftwarden.resources.skipped import is_skipped
from driftwarden.resources.spec import Prop, ResourceType
from driftwarden.schema import schema_of

CLOUD_CONTROL: Final = "Cloud Control"
_SEGMENTS: Final = 3


@dataclass(frozen=True, slots=True)
class TypeFacts:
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

    def as_json(self) -> dict[str, object]:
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
        }


def facts_of(names: Iterable[str]) -> list[TypeFacts]:
    """Describe the named resource types, or all registered types if `names` is empty.

    Raises:
        UsageError: A name is malformed or the type is never compared.
    """
    return [_facts(name) for name in names or (spec.name for spec in all_types())]


def _facts(name: str) -> TypeFacts:
    segments = name.split("::")
    if is_skipped(name) or len(segments) != _SEGMENTS or not all(segments):
        raise UsageError(f"{name} is not a comparable resource type; use a name like AWS::SQS::Queue")
    spec = declared(name)
    own = spec if spec is not None and spec.has_reader else None
    writes = [one.operation for write in own.writes for one in operations_of(write)] if own else []
    return TypeFacts(
        name=name,
        read_by=own.service if own else CLOUD_CONTROL,
        calls=tuple(call.operation for call in (*own.calls, *own.more)) if own else ("GetResource",),
        not_read=dict(_not_read(spec)) if spec else {},
        writes=tuple(dict.fromkeys(writes)) if own else ("UpdateResource",),
        written=tuple(sorted(path for path, prop in spec.properties.items() if prop.write)) if spec else (),
        read_actions=read_actions([name]),
        batch_actions=batch_actions([name]),
        write_actions=write_actions([name]),
    )


def _not_read(spec: ResourceType) -> Iterator[tuple[str, str]]:
    reasons = {path: _reason(prop) for path, prop in spec.properties.items() if _reason(prop)}
    schema = schema_of(spec.name)
    if spec.calls and schema is not None:
        reasons |= {
            path[0]: "the service never returns it"
            for path in schema.write_only
            if len(path) == 1 and path[0] not in reasons and path[0] not in spec.sourced
        }
        hidden = {path[0] for path in (*schema.read_only, *schema.write_only) if len(path) == 1}
        left = schema.root.properties.keys() - hidden - spec.sourced.keys() - reasons.keys()
        reasons |= dict.fromkeys(left, "not supported yet")
    yield from sorted(reasons.items())


def _reason(prop: Prop) -> str:
    if prop.unread or prop.at is not None:
        return prop.unread
    return f"compared as {prop.alternate}" if prop.alternate else ""


def lines(facts: TypeFacts) -> Iterator[str]:
    """Yield the text description of one type, line by line."""
    yield facts.name
    yield f"  read by {facts.read_by}: {', '.join(facts.calls) or 'custom reader'}"
    yield f"  read permissions: {', '.join(facts.read_actions) or 'none'}"
    if facts.batch_actions:
        yield f"  batch read permissions: {', '.join(facts.batch_actions)}"
    for path, why in facts.not_read.items():
        yield f"  not read: {path} ({why})"
    if not facts.writes:
        yield "  cannot be reverted in place"
        return
    yield f"  reverted by {', '.join(facts.writes)}"
    yield f"  revert permissions: {', '.join(facts.write_actions)}"
    if facts.written:
        yield f"  properties that a revert writes: {', '.join(facts.written)}"


_HEAD: Final = """# Resource types

Generated from the registry by `make schemas`; `driftwarden types [TYPE...]` prints the same. Types that
are not listed are read and reverted through Cloud Control, which needs `cloudformation:GetResource` and
`cloudformation:UpdateResource`, and what the type's own handlers call.
"""


def page() -> str:
    """Render all registered types as a Markdown page."""
    blocks = [_HEAD]
    for facts in facts_of(()):
        name, *rest = lines(facts)
        blocks.append("\n".join([f"## {name}", "", *(f"- {line.strip()}" for line in rest), ""]))
    return "\n".join(blocks)
