"""Decide whether the order of a list matters.

For example, reordered subnet ids are no drift, but the reordered layers of a function are.
"""

import re
from collections.abc import Hashable, Mapping
from typing import Any

from driftwarden.core.model import UNKNOWN
from driftwarden.properties.canonical.scalars import stringify_scalar
from driftwarden.properties.rules import name_rules
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.tags import is_tag_property

EC2_ID = re.compile(r"[a-z]{1,8}-(?:[0-9a-f]{8}|[0-9a-f]{12,17})")
"""An id such as `sg-0a1b2c3d` or `subnet-0123456789abcdef0`."""
ID_LIST_FORMATS = frozenset(
    {"AWS::EC2::SecurityGroup.Ids", "AWS::EC2::Subnet.Ids", "AWS::EC2::SecurityGroup.Names"}
)


def ignores_order(prop: PropertyContext, items: list[Any]) -> bool:
    """Return whether the comparison takes a list as equal to the same elements in another order."""
    kind = prop.spec.kind
    is_paired = isinstance(kind, KeyedList) or kind in (ComparisonKind.ATTRIBUTES, ComparisonKind.AT_LEAST)
    return is_paired or prop.is_header_list or prop.is_resource_tags or is_unordered(prop, items, items)


def is_unordered(prop: PropertyContext, expected: list[Any], actual: list[Any]) -> bool:
    """Return whether the order of a list means nothing. Stronger evidence comes first."""
    if prop.spec.kind in (ComparisonKind.SET, ComparisonKind.ORDERED):
        return prop.spec.kind is ComparisonKind.SET
    if _is_filter_map_entry(prop):
        return True
    if not prop.is_named_property or prop.list_name in name_rules.ORDERED_LISTS:
        return False
    if prop.has_unordered_lists:
        return prop.path[-1] not in name_rules.ORDERED_OPERATORS
    return (
        _is_unordered_by_name_or_schema(prop)
        or _is_unordered_by_elements(prop, expected, actual)
        or _looks_unordered(prop, expected, actual)
    )


def _is_filter_map_entry(prop: PropertyContext) -> bool:
    """Match a value in a filter or tag map, such as `CostFilters`."""
    if prop.has_exact_types or len(prop.path) <= 1:
        return False
    if not prop.is_free_form and name_rules.POSSIBLY_ORDERED_LIST.search(prop.name):
        return False
    parent_name = str(prop.path[-2])
    return bool(name_rules.FILTER.search(parent_name)) or is_tag_property(parent_name)


def _is_unordered_by_name_or_schema(prop: PropertyContext) -> bool:
    if name_rules.ARN_LIST.search(prop.list_name) and not prop.has_exact_types:
        return True
    if prop.is_free_form:
        return False
    if prop.shape.unordered or prop.shape.format in ID_LIST_FORMATS:
        return True
    is_filter_values = prop.name == "Values" and any(map(name_rules.FILTER.search, prop.schema_path[:-1]))
    return is_filter_values or prop.list_name in name_rules.UNORDERED_LISTS


def _is_unordered_by_elements(prop: PropertyContext, expected: list[Any], actual: list[Any]) -> bool:
    """Match IAM actions, EC2 ids, name-value pairs, and objects that state their own priority."""
    elements = [*expected, *actual]
    if not prop.is_free_form and _are_permissions(elements):
        return True
    return all(map(_is_ec2_id, elements)) or _are_pairs(elements) or _are_ranked(expected, actual)


def _looks_unordered(prop: PropertyContext, expected: list[Any], actual: list[Any]) -> bool:
    """Guess that a list of scalars, single-object wrappers or uniquely named objects is a set.

    There is no guess for user-defined keys, or for names that suggest an order.
    """
    if prop.is_free_form or name_rules.POSSIBLY_ORDERED_LIST.search(prop.list_name):
        return False

    elements = [*expected, *actual]
    fields = {name: prop.shape.element.get_field(name) for name in prop.shape.element.properties}
    has_only_object_fields = bool(fields) and all(field.properties for field in fields.values())
    if has_only_object_fields and all(isinstance(item, Mapping) and len(item) == 1 for item in elements):
        return True

    required_strings = [
        name for name, field in fields.items() if field.required and "string" in field.json_types
    ]
    for name in (*name_rules.IDENTITY_FIELDS, *required_strings):
        if _is_unique_field(name, expected, actual):
            return True
    return not any(isinstance(item, Mapping | list) for item in elements)


def _is_ec2_id(item: Any) -> bool:
    return item is UNKNOWN or (isinstance(item, str) and EC2_ID.fullmatch(item) is not None)


def _are_permissions(items: list[Any]) -> bool:
    return all(type(item) is str and name_rules.IAM_ACTION.fullmatch(item) for item in items)


def _are_pairs(items: list[Any]) -> bool:
    """Return whether every element is just a name-value pair."""
    for name_field, value_field in name_rules.NAME_VALUE_FIELDS:
        fields = {name_field, value_field}
        if all(isinstance(item, Mapping) and name_field in item and item.keys() <= fields for item in items):
            return True
    return False


def _are_ranked(expected: list[Any], actual: list[Any]) -> bool:
    """Return whether every element has a unique numeric rank, such as `Priority`."""
    objects = [item for item in (*expected, *actual) if isinstance(item, Mapping)]
    for rank in name_rules.RANK_FIELDS:
        if all(_is_number(item.get(rank)) for item in objects) and _is_unique_field(rank, expected, actual):
            return True
    return False


def _is_unique_field(name: str, expected: list[Any], actual: list[Any]) -> bool:
    """Return whether a field identifies each element of both lists."""
    return index_by_key(expected, (name,)) is not None and index_by_key(actual, (name,)) is not None


def _is_number(rank: Any) -> bool:
    return type(rank) is int or (isinstance(rank, str) and rank.isdecimal())


def index_by_key(items: list[Any], key_fields: tuple[str, ...]) -> dict[tuple[Any, ...], Any] | None:
    """Index elements by their key fields. Return None if a key is missing or duplicated."""
    indexed: dict[tuple[Any, ...], Any] = {}
    for item in items:
        if not isinstance(item, Mapping):
            return None
        key = tuple(stringify_scalar(item.get(field)) for field in key_fields)
        if type(key[0]) not in (str, int) or not all(isinstance(part, Hashable) for part in key):
            return None
        if key in indexed:
            return None
        indexed[key] = item
    return indexed
