"""Convert a value that AWS returns into one that a template may declare."""

import json
from collections.abc import Mapping
from typing import Any

from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath
from driftwarden.core.property_paths import get_value, iter_leaves
from driftwarden.properties.rules.elements import get_property
from driftwarden.properties.rules.properties import PropertyContext


def to_declared_value(prop: PropertyContext, live: Any) -> Any:
    """Return a live value without its read-only and unset fields, or ABSENT if it is unset itself.

    For example, a log group without retention is read as `RetentionInDays: 0`, which no template may declare.
    """
    if live is None or prop.read_only or _means_unset(prop, live):
        return ABSENT
    takes_only_text = prop.shape.json_types == ("string",) and not prop.shape.has_type_variants
    if isinstance(live, Mapping) and takes_only_text:
        return json.dumps(live)
    if prop.is_free_form or prop.aws_adds_no_keys or prop.is_document:
        return live

    value: Any
    if isinstance(live, Mapping):
        value = _to_declared_fields(prop, live)
        # An object that is empty in AWS can be a setting, as in a web ACL's `Block: {}`.
        is_empty_setting = not live and not prop.shape.is_map
        is_unset = not value and not is_empty_setting
    elif isinstance(live, list):
        elements = [to_declared_element(prop, item) for item in live]
        value = [element for element in elements if element is not ABSENT]
        is_unset = not value
    else:
        value = live
        is_unset = live == ""

    # Declare an empty list if AWS would otherwise choose its elements, as Lake Formation does for grants.
    is_empty_by_choice = live == [] and _get_other_initial_value(prop, live) is UNKNOWN
    if is_unset and not prop.shape.required and not is_empty_by_choice:
        return ABSENT
    return value


def _to_declared_fields(prop: PropertyContext, live: Mapping[str, Any]) -> dict[str, Any]:
    # Some APIs have a switch, such as `StreamEnabled`, where a template has or omits the block.
    switches = [key for key in live if key.endswith("Enabled") and prop.get_child(key).is_unknown_field]
    if not all(live[key] for key in switches):
        return {}
    fields = {key: to_declared_value(prop.get_child(key), item) for key, item in live.items()}
    return {key: item for key, item in fields.items() if item is not ABSENT and key not in switches}


def to_declared_element(parent: PropertyContext, live: Any) -> Any:
    """Return an element of the list `parent` as a template declares it. Only a map can change."""
    if isinstance(live, Mapping):
        return to_declared_value(parent.element, live)
    return live


def _means_unset(prop: PropertyContext, live: Any) -> bool:
    """Return whether a value is the one that clears an optional property, which has no other default."""
    if prop.shape.required or live is ABSENT or live is True:  # A flag that a template omits is usually off.
        return False
    if prop.name == "ProvisionedThroughput" and isinstance(live, Mapping):
        return not any(live.values())  # DynamoDB returns zeros for an on-demand table or index.
    is_empty = live == prop.spec.empty and prop.get_default() in (ABSENT, live)
    return bool(is_empty and _get_other_initial_value(prop, live) is ABSENT)


def _get_other_initial_value(prop: PropertyContext, live: Any) -> Any:
    """Return the value that AWS sets if a template omits the property, or ABSENT if it means `live`.

    For example, a bucket whose template omits Block Public Access gets all four settings. The result is
    UNKNOWN if AWS chooses the value.
    """
    # These values only stand for "not returned" (see `Prop.initial_value`).
    is_placeholder = live == prop.spec.empty and (prop.spec.is_empty_placeholder or live in ("", [], {}))
    initial = prop.get_initial_value()
    if is_placeholder or initial == live:
        return ABSENT
    return initial


def find_undeclarable_block(resource_type: str, live: Properties, path: PropertyPath) -> PropertyPath:
    """Return the part of `path` that is empty in AWS, although AWS fills it for a template without it.

    For example, no template describes a security group without outbound rules: EC2 adds a rule that allows
    all traffic. The result is () if there is no such part.
    """
    for block in (*list_parents(path), path):
        value = get_value(live, block)
        if isinstance(value, Mapping | list) and _has_no_content(value):
            initial = _get_other_initial_value(get_property(resource_type, block), value)
            if initial not in (ABSENT, UNKNOWN) and not _has_no_content(initial):
                return block
    return ()


def _has_no_content(value: Any) -> bool:
    return not any(iter_leaves(value))


def find_unset_block(resource_type: str, live: Any, path: PropertyPath) -> PropertyPath:
    """Return the path of the block around `path` whose live value means "not set", or else `path`."""
    for block in list_parents(path):
        if _means_unset(get_property(resource_type, block), get_value(live, block)):
            return block
    return path


def list_parents(path: PropertyPath) -> list[PropertyPath]:
    """Return `A` and `A.B` for the path `A.B.C`."""
    return [path[:length] for length in range(1, len(path))]
