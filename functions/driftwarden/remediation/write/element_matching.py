"""Find the live list element that corresponds to an expected one.

An element with a key, such as a tag, is matched by that key. Any other is matched by its content, or else by
its position if both lists have the same length.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.compare.canonical.unordered import find_unmatched
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.rules import PropertyContext
from driftwarden.core.keyed_lists import KEY_FIELDS
from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.core.property_paths import iter_nodes, map_leaves
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.secrets import MASK


def find_live_element(
    differ: ResourceDiffer, prop: PropertyContext, expected: list[Any], index: int, live: list[Any]
) -> Any:
    """Return the element of `live` that corresponds to `expected[index]`, or ABSENT."""
    value = expected[index]
    key_fields: list[str] = list(KEY_FIELDS)
    if isinstance(prop.spec.kind, KeyedList):
        key_fields = [*prop.spec.kind.key_fields, *KEY_FIELDS]

    for name in key_fields:
        if isinstance(value, Mapping) and isinstance(value.get(name), str):
            return _find_by_key(live, name, value[name])
    return _find_by_content(differ, prop, expected, index, live)


def _find_by_key(live: list[Any], key_field: str, key: str) -> Any:
    for element in live:
        if isinstance(element, Mapping) and element.get(key_field) == key:
            return element
    return ABSENT


def _find_by_content(
    differ: ResourceDiffer, prop: PropertyContext, expected: list[Any], index: int, live: list[Any]
) -> Any:
    def matches(declared: Any, element: Any) -> bool:
        return differ.is_equivalent(prop.element, replace_masks_with_unknown(declared), element)

    value = expected[index]
    candidates = [element for element in live if matches(value, element)]
    at_same_index = ABSENT
    if len(expected) == len(live):
        at_same_index = live[index]
    if not candidates:
        return at_same_index
    if not _has_hidden_part(value):
        return candidates[0]

    # An unknown part matches anything, so it must not take the live element of another entry.
    fully_known = [item for item in expected if not _has_hidden_part(item)]
    _, unclaimed = find_unmatched(fully_known, candidates, matches)
    if len(unclaimed) == expected.count(value):
        # Identical entries take the unclaimed elements in order.
        occurrence = expected[:index].count(value)
        return unclaimed[occurrence]
    if at_same_index in unclaimed:
        return at_same_index
    return ABSENT


def _has_hidden_part(value: Any) -> bool:
    return any(node is UNKNOWN or node == MASK for node in iter_nodes(value))


def replace_masks_with_unknown(value: Any) -> Any:
    """Return a copy of a baseline value with each `***` replaced by UNKNOWN."""

    def replace_mask(leaf: Any) -> Any:
        if leaf == MASK:
            return UNKNOWN
        return leaf

    return map_leaves(value, replace_mask)
