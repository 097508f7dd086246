"""Decide which values a revert may take from a snapshot, which a compromised scanner could have written.

For example, a snapshot may set an undeclared `DelaySeconds` back to 5. It may not supply a role ARN or a
policy, with which a scanner could give itself access.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import zip_longest
from typing import Any

from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.rules.elements import has_unordered_elements, unwrap_pair
from driftwarden.core.keyed_lists import get_element_name
from driftwarden.core.model import ABSENT
from driftwarden.remediation.write.update import is_unset
from driftwarden.resources.scalars import parse_scalar
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.secrets.by_path.aliases import get_ignoring_case


def is_allowed_value(prop: PropertyContext, live: Any, value: Any, declared: Sequence[Any]) -> bool:
    """Return whether `value` may replace `live`. `declared` are the template's values that can apply here.

    The first rule that applies decides:

    1. The live value and the template's own value are allowed.
    2. A removal is allowed if the template declares nothing here.
    3. A policy, a document or a free-form map (`prop.is_free_form`) may not change.
    4. A map or list is allowed if each of its parts is.
    5. A scalar must be undeclared, and a boolean, a number or one of the schema's enum values.
    """
    if value == live or list(declared) == [value]:
        return True
    if is_unset(value):
        return not declared and live is not ABSENT
    is_document = prop.is_document and not prop.is_resource_tags
    if prop.is_free_form or is_policy(live) or is_document:
        return False
    if isinstance(value, Mapping):
        return _is_allowed_map(prop, live, value, declared)
    if isinstance(value, list):
        return _is_allowed_list(prop, live, value, declared)
    return not declared and (value in prop.shape.enum or _is_typed_scalar(value, prop.shape.json_types))


def _is_allowed_map(
    prop: PropertyContext, live: Any, value: Mapping[str, Any], declared: Sequence[Any]
) -> bool:
    if not isinstance(live, Mapping):
        live = {}
    for key in {*live, *value}:
        declared_fields = select_fields(declared, [key])
        if not is_allowed_value(
            prop.get_child(key), live.get(key, ABSENT), value.get(key, ABSENT), declared_fields
        ):
            return False
    return True


def _is_allowed_list(prop: PropertyContext, live: Any, value: list[Any], declared: Sequence[Any]) -> bool:
    if not isinstance(live, list):
        live = []

    # Line up each old element with the new one that replaces it.
    old = [item for item in live if item not in value]
    new = [item for item in value if item not in live]
    if prop.shape.unordered or has_unordered_elements(prop):
        old = _sort_by_name(old)
        new = _sort_by_name(new)
    elif len(live) == len(value):
        old = live
        new = value
    elif (old and new) or _is_reordered(live, value):
        return False  # The snapshot would choose the order.

    declared_elements = []
    for item in declared:
        if isinstance(item, list):
            declared_elements.extend(item)
        else:
            declared_elements.append(item)

    pairs = zip_longest(old, new, fillvalue=ABSENT)
    return all(_is_allowed_element(prop, before, after, declared_elements) for before, after in pairs)


def _sort_by_name(elements: list[Any]) -> list[Any]:
    return sorted(elements, key=lambda item: get_element_name(item) or "")


def _is_reordered(live: list[Any], value: list[Any]) -> bool:
    """Return whether the elements that both lists have are in a different order."""
    return [item for item in live if item in value] != [item for item in value if item in live]


def _is_allowed_element(prop: PropertyContext, before: Any, after: Any, declared: Sequence[Any]) -> bool:
    element = after if before is ABSENT else before
    name = get_element_name(element)
    candidates = [item for item in declared if get_element_name(item) in (None, name)]

    # Attributes are strings even if they hold a boolean or a number.
    is_scalar_attribute = (
        prop.spec.kind is ComparisonKind.ATTRIBUTES
        and name == get_element_name(after)
        and all(_is_typed_scalar(unwrap_pair(side), ("boolean", "number")) for side in (before, after))
    )
    if is_scalar_attribute and not candidates:
        return True
    return is_allowed_value(prop.element, before, after, candidates)


def _is_typed_scalar(value: Any, json_types: Sequence[str]) -> bool:
    if isinstance(value, str):
        value = parse_scalar(value, json_types)
    if isinstance(value, bool):
        return "boolean" in json_types
    return isinstance(value, int | float) and ("integer" in json_types or "number" in json_types)


def select_fields(parents: Iterable[Any], names: Sequence[str]) -> list[Any]:
    """Return the parents' fields with these names. A parent that is unknown or a text can declare any."""
    fields = []
    for parent in parents:
        for name in names:
            if isinstance(parent, Mapping):
                fields.append(get_ignoring_case(parent, name))
            else:
                fields.append(parent)
    return [field for field in fields if field is not ABSENT]
