"""Tells from a type's declaration and schema that no revert writes a value.

The planner refuses such a value, and a finding with it offers no revert. Permissions, the stack and the
checks of writes are not considered.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE, SERVICE
from driftwarden.resources.registry import (
    get_compound,
    get_declaration,
    get_declared_properties,
    select_writer,
)
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.schema.types import SchemaPath
from driftwarden.resources.spec.children import Child, ChildCollection
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty
from driftwarden.resources.spec.writes import AnyWrite, CustomWrite, ListWrite, RequestBody, Write


class MissingWrite(NamedTuple):
    """Why a value is not written. If it `is_refused`, AWS may be able to, but the type forbids it."""

    reason: str
    is_refused: bool = False


def find_missing_write(
    record: ResourceState, name: str, desired: Properties, live: Properties
) -> MissingWrite | None:
    """Return why a property cannot get its desired value, or None if the type has a write for that.

    Args:
        record: The resource's state.
        name: A top-level property that differs.
        desired: All properties after the revert.
        live: All properties before it.
    """
    declaration = get_declaration(record.resource_type)
    if declaration and name in declaration.defined_children:
        return MissingWrite(f"{name}: {declaration.defined_children[name].advice}")
    for pattern in _list_create_only(record, name):
        if differs_at(desired, live, pattern):
            return MissingWrite(f"{format_path(pattern)} can only be set when the resource is created")
    if reason := _find_declared_refusal(record, name, desired, live):
        return MissingWrite(reason, is_refused=True)

    spec = select_writer(record, name)
    schema = get_schema(record.resource_type)
    if not spec.writes:
        return MissingWrite("Driftwarden cannot update this resource type")
    if schema and not schema.updatable and (spec.service == SERVICE or spec.writes == (CLOUD_CONTROL_WRITE,)):
        return MissingWrite(f"Cloud Control has no update handler for {record.resource_type}")
    if reason := find_unwritable_reason(spec, name, desired):
        return MissingWrite(reason)
    return None


def find_missing_removal(collection: ChildCollection, child: Child | None) -> str:
    """Return why an added child is never removed, or "". Without the `child`, only its kind decides."""
    removal = collection.removal
    if isinstance(removal, str):
        return f"Driftwarden reports this addition but never removes it, because {removal}"
    if removal.refuse and child is not None:
        return removal.refuse(child)
    return ""


def _list_create_only(record: ResourceState, name: str) -> list[SchemaPath]:
    schema = get_schema(record.resource_type)
    compound = get_compound(record.resource_type)
    if schema is None or (compound and name in compound.members and compound.applies_to(record)):
        return []
    return sorted(pattern for pattern in schema.create_only if pattern[0] == name)


def _find_declared_refusal(record: ResourceState, name: str, desired: Properties, live: Properties) -> str:
    """Return the first `Prop.refuse` of a property or its fields that applies, with its path, or ""."""
    for path, prop in get_declared_properties(record.resource_type).items():
        if not prop.refuse or path.partition(".")[0] != name:
            continue
        target = get_path(desired, path)
        current = get_path(live, path)
        if target is ABSENT:
            target = prop.reset_value
        if target == current:
            continue
        if not isinstance(prop.refuse, RevertWarning):
            return f"{path}: {prop.refuse}"
        if prop.refuse.when(target, current):
            return f"{path}: {prop.refuse.text}"
    return ""


def find_unwritable_reason(spec: ResourceType, top: str, desired: Mapping[str, Any]) -> str:
    """Return why the top-level property `top` cannot be set to its desired value, or ""."""
    if any(isinstance(write, CustomWrite) and write.writes_all_properties for write in spec.writes):
        return ""
    parts = [prop for path, prop in spec.properties.items() if path.partition(".")[0] == top]
    if not any(prop.writes or prop.remove for prop in parts):
        return f"Driftwarden does not support updating {top}"
    if becomes_empty(desired.get(top, ABSENT), ABSENT) and not any(map(_can_unset, parts)):
        return f"{top} is expected to have no value, and Driftwarden has no way to unset it"
    return ""


def _can_unset(prop: Prop) -> bool:
    return prop.remove is not None or any(_unsets(write, prop) for write in prop.writes)


def _unsets(write: AnyWrite, prop: Prop) -> bool:
    """Return whether a write can take a property back to having no value."""
    if isinstance(write, Write):
        # A request that replaces all its properties can unset one by leaving it out.
        return write.resends_unchanged or write.body is RequestBody.CUSTOM or prop.reset_value is not ABSENT
    if isinstance(write, CustomWrite):
        return write.can_unset
    return not isinstance(write, ListWrite) or bool(write.remove)


def differs_at(desired: Mapping[str, Any], live: Properties, pattern: SchemaPath) -> bool:
    """Compare at a schema path. Paths inside lists never differ, because `*` selects no element."""
    path = ".".join(pattern)
    return bool(get_path(desired, path) != get_path(live, path))
