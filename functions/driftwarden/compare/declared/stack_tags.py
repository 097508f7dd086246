"""Treat a stack's tags as declared on the resources to which CloudFormation copied them.

Which types receive them varies by type and over time (CloudFormation user guide, "Resource tag"). A tag is
therefore expected only where its key is live, or where an earlier scan saw it.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from driftwarden.compare.declared.lossy_text import restore_text
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.core.property_paths import get_value
from driftwarden.properties.canonical.tags import TAG_FIELD_NAMES, NormalizedTags, normalize_tags
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.resources.spec.siblings import list_or_empty


def add_live_stack_tags(record: ResourceState, live: Properties) -> Properties:
    """Return the declared properties with the stack's value for each live stack tag. A declared tag wins."""
    if not record.stack_tags:
        return record.properties
    properties: Properties = _merge(
        get_root_context(record.resource_type), record.properties, live, record.stack_tags
    )
    return properties


def list_live_stack_tags(record: ResourceState, live: Properties) -> set[tuple[str, str]]:
    """Return (top-level property, key) for each stack tag that the live resource has."""
    if not record.stack_tags:
        return set()

    root = get_root_context(record.resource_type)
    found = set()
    for name, value in live.items():
        if root.get_child(name).is_resource_tags:
            live_tags = normalize_tags(value) or {}
            for key in record.stack_tags.keys() & live_tags:
                found.add((name, key))
    return found


def add_stack_tags(record: ResourceState, tags: Iterable[tuple[str, str]]) -> Properties:
    """Return the declared properties with the given results of `list_live_stack_tags`."""
    properties = dict(record.properties)
    for name, key in sorted(tags):
        is_list = "array" in get_root_context(record.resource_type).get_child(name).shape.json_types
        # This stands for the live tags, which supply only the key and the format.
        sample: Any = {key: ""}
        if is_list:
            sample = [{"Key": key}]
        properties[name] = _merge_tags(properties.get(name, ABSENT), sample, record.stack_tags)
    return properties


def _merge(prop: PropertyContext, declared: Any, live: Any, stack_tags: Mapping[str, str]) -> Any:
    """Return a declared value with the stack's tags added to each tag collection in it."""
    if prop.path and prop.is_resource_tags:
        return _merge_tags(declared, live, stack_tags)
    if isinstance(declared, Mapping) and isinstance(live, Mapping):
        merged = {
            name: _merge(prop.get_child(name), declared.get(name, ABSENT), value, stack_tags)
            for name, value in live.items()
            if isinstance(value, Mapping | list)
        }
        return {**declared, **{name: value for name, value in merged.items() if value is not ABSENT}}
    if prop.name == "TagSpecifications" and isinstance(live, list):
        return _merge_specifications(prop.element, declared, live, stack_tags)
    # Some types keep their tags in list elements, such as the replicas of a global table.
    if isinstance(declared, list) and isinstance(live, list) and len(declared) == len(live):
        return [
            _merge(prop.element, item, other, stack_tags) for item, other in zip(declared, live, strict=True)
        ]
    return declared


def _merge_specifications(
    prop: PropertyContext, declared: Any, live: list[Any], stack_tags: Mapping[str, str]
) -> Any:
    """EC2 has one element for each kind of resource. CloudFormation adds it if the template has none."""
    live_by_kind = {get_value(item, ("ResourceType",)): item for item in live}
    if declared is not ABSENT and not isinstance(declared, list):
        return declared

    merged = []
    for item in list_or_empty(declared):
        kind = get_value(item, ("ResourceType",))
        merged.append(_merge(prop, item, live_by_kind.pop(kind, ABSENT), stack_tags))
    for kind, live_item in live_by_kind.items():
        added = _merge(prop, {"ResourceType": kind}, live_item, stack_tags)
        if "Tags" in added:
            merged.append(added)
    return merged or declared


def _merge_tags(declared: Any, live: Any, stack_tags: Mapping[str, str]) -> Any:
    """Add the live stack tags to one collection, in its declared format or else in the live one."""
    declared_tags: NormalizedTags | None = {}
    if declared is not ABSENT:
        declared_tags = normalize_tags(declared)
    live_tags = normalize_tags(live)
    if declared_tags is None or not live_tags:
        return declared
    restored = restore_text(stack_tags, {key: value for key, (value, _) in live_tags.items()})
    added = {key: value for key, value in restored.items() if key in live_tags and key not in declared_tags}
    if not added:
        return declared

    if not declared_tags:
        if isinstance(live, Mapping):
            return added
        return _build_elements(added, live)
    if isinstance(declared, Mapping):
        return {**declared, **added}
    return [*declared, *_build_elements(added, live)]


def _build_elements(tags: Mapping[str, str], live: Any) -> list[dict[str, Any]]:
    """Return tags as list elements. A copy of the live element keeps fields such as `PropagateAtLaunch`."""
    if not isinstance(live, list):
        live = [{"Key": key} for key in live]

    elements = []
    for item in filter(None, live):
        for key_field, value_field in TAG_FIELD_NAMES:
            if item.get(key_field) in tags:
                elements.append({**item, value_field: tags[item[key_field]]})
    return elements
