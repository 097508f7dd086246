"""Find the element of a live list that corresponds to an element of the expected list.

A revert keeps parts of a live element, such as a secret whose expected value is masked. AWS can reorder a
list, so the position alone does not identify the element. For example, the expected tags are `[env, team]`
and AWS returns `[team, env]`: the tag `team` is matched by its key. An element without a key is matched by
its content, or else by its position if both lists have the same length.
"""

from collections.abc import Mapping
from functools import partial
from itertools import islice
from typing import Any

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.keyed_lists import KEY_FIELDS
from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.core.pairing import LIKELY_CANDIDATES, ElementKey, ListIndex, find_unmatched
from driftwarden.core.property_paths import iter_nodes, map_leaves
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.secrets.text.references import MASK


class LiveElementFinder:
    """Finds the element of a live list that corresponds to an element of the expected list.

    Elements are paired by a key field such as a name, or else by content. `prop` describes the list property.
    """

    def __init__(
        self, differ: ResourceDiffer, prop: PropertyContext, expected: list[Any], live: list[Any]
    ) -> None:
        self._prop = prop
        self._expected = expected
        self._live = live
        self._keys = differ.build_match_keys(prop).convert(replace_masks_with_unknown, lambda item: item)
        self._index = ListIndex(live, self._keys.swap())
        self._by_key: dict[str, dict[ElementKey, Any]] = {}

    def find(self, differ: ResourceDiffer, index: int) -> Any:
        """Return the live element that corresponds to `expected[index]`, or ABSENT if there is none.

        `differ` must come from `narrow_to_element` for that index, so that it has the element's own rules for
        comparison.
        """
        value = self._expected[index]
        key_fields: list[str] = list(KEY_FIELDS)
        if isinstance(self._prop.spec.kind, KeyedList):
            key_fields = [*self._prop.spec.kind.key_fields, *KEY_FIELDS]

        for name in key_fields:
            if isinstance(value, Mapping) and isinstance(value.get(name), str):
                return self._find_by_key(name, value[name])
        return self._find_by_content(differ, index)

    def _find_by_key(self, key_field: str, key: str) -> Any:
        if key_field not in self._by_key:
            named = (item for item in self._live[::-1] if isinstance(item, Mapping) and key_field in item)
            self._by_key[key_field] = {ElementKey(item[key_field]): item for item in named}
        return self._by_key[key_field].get(ElementKey(key), ABSENT)

    def _find_by_content(self, differ: ResourceDiffer, index: int) -> Any:
        def matches(declared: Any, element: Any) -> bool:
            return differ.is_equivalent(self._prop.element, replace_masks_with_unknown(declared), element)

        expected = self._expected
        value = expected[index]
        at_same_index = ABSENT
        if len(expected) == len(self._live):
            at_same_index = self._live[index]
        matches_value = partial(matches, value)
        if not _has_unknown_part(value):
            found = self._index.iter_elements(value)
            if not isinstance(value, Mapping | list):
                # Missing a match is harmless: it would only show how AWS writes the same value.
                found = islice(found, LIKELY_CANDIDATES)
            return next(filter(matches_value, found), at_same_index)
        in_live_order = (self._live[position] for position in sorted(self._index.iter_candidates(value)))
        candidates = list(filter(matches_value, in_live_order))
        if not candidates:
            return at_same_index

        # An unknown part matches anything, so it must not take the live element of another entry.
        fully_known = [item for item in expected if not _has_unknown_part(item)]
        _, unclaimed = find_unmatched(fully_known, candidates, matches, self._keys)
        if len(unclaimed) == expected.count(value):
            # Identical entries take the unclaimed elements in order.
            occurrence = expected[:index].count(value)
            return unclaimed[occurrence]
        if at_same_index in unclaimed:
            return at_same_index
        return ABSENT


def _has_unknown_part(value: Any) -> bool:
    return any(node is UNKNOWN or node == MASK for node in iter_nodes(value))


def replace_masks_with_unknown(value: Any) -> Any:
    """Return an expected value with each mask (`***`) replaced by UNKNOWN, which matches anything."""

    def replace_mask(leaf: Any) -> Any:
        if leaf == MASK:
            return UNKNOWN
        return leaf

    return map_leaves(value, replace_mask)
