"""Write a live value in the form that the file already uses, so that a patch changes as little as it can.

If the file has `Action: [b, a]` and AWS returns `[a, b, c]`, the result is `[b, a, c]`.
"""

from collections.abc import Mapping
from typing import Any

from driftwarden.compare.differ.undeclared import UndeclaredFinder
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.arns import get_root_account
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, ResourceState
from driftwarden.core.pairing import list_unpaired
from driftwarden.core.property_paths import map_leaves
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.keep.values.declared_values import to_declared_value
from driftwarden.keep.values.pairing import normalize, pair_elements, wrap_in_list
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import has_unordered_elements
from driftwarden.properties.rules.properties import PropertyContext


class DeclarationMerger:
    """Merges the values of one resource, given its declaration, its live properties and its stack."""

    def __init__(self, record: ResourceState, live: Properties, context: ComparisonContext) -> None:
        self._differ = ResourceDiffer.from_record(record, record.properties, context)
        self._undeclared = UndeclaredFinder(self._differ, live)

    def merge(self, prop: PropertyContext, declared: Any, live: Any) -> Any:
        """Return the live value, with the declared form of each part that means the same."""
        if declared is ABSENT or declared == live:
            return live
        if prop.is_document or isinstance(declared, Mapping) or isinstance(live, Mapping):
            declared = try_parse_json(declared)
            live = try_parse_json(live)
        if isinstance(declared, Mapping) and isinstance(live, Mapping):
            return self._merge_maps(prop, declared, live)
        if isinstance(declared, list) and isinstance(live, list):
            return self._merge_lists(prop, declared, live)
        if prop.is_free_form and (isinstance(declared, list) or isinstance(live, list)):
            # In a policy, a value and a list with only that value are the same.
            items = self._merge_lists(prop, wrap_in_list(declared), wrap_in_list(live))
            if isinstance(declared, list) or len(items) != 1:
                return items
            return items[0]
        if self._is_same(prop, declared, live):
            return declared
        return live

    def _merge_lists(self, prop: PropertyContext, declared: list[Any], live: list[Any]) -> list[Any]:
        """Return the live elements, in the file's order unless the order has a meaning."""
        element = prop.element
        pairs = pair_elements(declared, live, lambda old, new: self._is_same(element, old, new))
        in_live_order = list(live)
        for declared_index, live_index in pairs.items():
            old = declared[declared_index]
            new = live[live_index]
            if self._is_same(element, old, new):
                in_live_order[live_index] = old
            else:
                in_live_order[live_index] = self.merge(element, old, new)

        _, added = list_unpaired(declared, live, pairs)
        in_file_order = [in_live_order[index] for index in (*pairs.values(), *added)]

        is_unordered = has_unordered_elements(prop) or self._differ.is_equivalent(
            prop, in_live_order, in_file_order
        )
        if is_unordered or self._is_in_policy(prop):
            return in_file_order
        return in_live_order

    def _merge_maps(self, prop: PropertyContext, declared: Properties, live: Properties) -> Properties:
        merged = {}
        for key, value in declared.items():
            if key in live or self._stays_declared(prop.get_child(key), value):
                merged[key] = value
        for key, value in live.items():
            merged[key] = self.merge(prop.get_child(key), declared.get(key, ABSENT), value)
        return merged

    def _is_in_policy(self, prop: PropertyContext) -> bool:
        return prop.is_free_form and any("Polic" in step for step in prop.schema_path)

    def _is_same(self, prop: PropertyContext, declared: Any, live: Any) -> bool:
        """Return whether a declared value means the same as the live one, so that it need not change."""
        if self._is_in_policy(prop) and not isinstance(declared, Mapping | list):
            # IAM stores the principal `123456789012` as the ARN of that account's root.
            account = get_root_account(live)
            if normalize(declared) in (normalize(live), account):
                return True

        declared = map_leaves(declared, _replace_unknown)
        is_equivalent = self._differ.is_equivalent(prop, declared, live)
        return is_equivalent and not any(self._undeclared.find_inside(prop, declared, live))

    def _stays_declared(self, prop: PropertyContext, declared: Any) -> bool:
        """Return whether a declared field stays although the live value lacks it."""
        if prop.never_read_back or prop.is_unread or prop.is_unknown_field:
            return True
        if prop.is_free_form:
            return False
        is_unset = to_declared_value(prop, declared) is ABSENT
        return is_unset or normalize(declared) == normalize(prop.get_default())


def _replace_unknown(leaf: Any) -> Any:
    """Return UNKNOWN, which matches any live value, for a secret or an unresolved value."""
    if has_unknown_or_masked(leaf):
        return UNKNOWN
    return leaf
