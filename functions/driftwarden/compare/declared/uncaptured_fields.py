"""Remove from a template the fields that cdkd does not read when it captures a resource after a deploy.

A comparison of the template with the capture would otherwise take these fields for deleted.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.core.model import Properties, ResourceState
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.resources.schema.types import SchemaPath


def drop_uncaptured_fields(
    record: ResourceState, template: Properties, capture: Properties, live: Properties
) -> dict[str, Any]:
    """Return the template without the nested fields that cdkd could not have captured.

    These are fields that Driftwarden reads and cdkd does not, and fields newer than the bundled schema.

    Args:
        record: The resource's state.
        template: Template properties.
        capture: Properties that cdkd read from AWS after the deploy.
        live: Properties read from AWS.
    """
    root = get_root_context(record.resource_type)
    kept = dict(template)
    for name in template.keys() & capture.keys():
        if template[name] != capture[name] and isinstance(template[name], Mapping | list):
            prop = root.get_child(name)
            uncaptured = _find_uncaptured_fields(prop, template[name], capture[name], live.get(name))
            kept[name] = _drop_fields(prop, template[name], uncaptured)
    return kept


def _find_uncaptured_fields(
    prop: PropertyContext, declared: Any, captured: Any, live: Any
) -> set[SchemaPath]:
    """Return the fields of one property whose absence from the capture is no sign of an edit.

    If the capture has field A and our read has A and B, we assume that cdkd does not read B. If our read has
    only B, then B may have replaced A, so its absence from the capture still counts.
    """
    declared_fields = dict(_iter_fields(prop, declared))
    captured_fields = {path for path, _ in _iter_fields(prop, captured)}
    live_fields = {path for path, _ in _iter_fields(prop, live)}

    newer_than_schema = {path for path, is_in_schema in declared_fields.items() if not is_in_schema}
    reads_more_than_cdkd = captured_fields < live_fields
    if reads_more_than_cdkd:
        return (newer_than_schema | live_fields) - captured_fields
    return newer_than_schema - captured_fields


def _iter_fields(prop: PropertyContext, value: Any) -> Iterator[tuple[SchemaPath, bool]]:
    """Yield each object field and whether the schema has it. Documents and maps are captured whole."""
    if isinstance(value, list):
        for item in value:
            yield from _iter_fields(prop.element, item)
    elif isinstance(value, Mapping) and prop.shape.properties and not is_policy(value):
        for name, item in value.items():
            child = prop.get_child(name)
            yield child.schema_path, prop.get_schema_name(name) in prop.shape.properties
            yield from _iter_fields(child, item)


def _drop_fields(prop: PropertyContext, value: Any, dropped: set[SchemaPath]) -> Any:
    if isinstance(value, list):
        return [_drop_fields(prop.element, item, dropped) for item in value]
    if not isinstance(value, Mapping):
        return value
    children = {name: prop.get_child(name) for name in value}
    return {
        name: _drop_fields(child, value[name], dropped)
        for name, child in children.items()
        if child.schema_path not in dropped
    }
