"""Decide which properties declare a resource's live values. No text or intrinsic function is involved.

A live value cannot simply be copied. It can have read-only fields, another order, or a "stand-in", which is
what AWS returns for a setting that is not set. The plan also changes as little as it can: if the file has
`Action: [b, a]` and AWS returns `[a, b, c]`, the result is `[b, a, c]`.

`prop` is a property path with its schema (`shape`) and these flags:
    free: It is inside a free-form map or a document, whose keys the schema does not list.
    is_unknown: Neither the schema nor the type's declaration has this field.
    never_read_back, is_unread: AWS or the reader does not return it, so its absence means nothing.

`has_elements(prop)` means a list whose elements have paths of their own, as tags do.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from driftwarden.compare import ComparisonContext
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.elements import get_property, has_elements, replace_element
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.undeclared import UndeclaredFinder
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, UNKNOWN, Path, Properties, ResourceState
from driftwarden.core.property_paths import get_value, map_leaves, overlaps, replace_value
from driftwarden.core.unknown_values import is_hidden
from driftwarden.keep.declared_values import (
    find_unset_block,
    list_parents,
    to_declared_element,
    to_declared_value,
)
from driftwarden.keep.pairing import (
    normalize,
    pair_elements,
    wrap_in_list,
)
from driftwarden.resources.registry import get_declaration

_ACCOUNT_PRINCIPAL: Final = re.compile(r"arn:[\w-]+:iam::(\d{12}):root")


class ValuePlanner:
    """Computes the properties that one resource must declare. They can contain secrets.

    Args:
        record: The resource as the file declares it.
        live: Its live properties.
        context: The resource's stack.
    """

    def __init__(self, record: ResourceState, live: Properties, context: ComparisonContext) -> None:
        self._type = record.resource_type
        self._declared = record.properties
        self._live = live
        self._differ = ResourceDiffer.from_record(record, record.properties, context)
        self._finder = UndeclaredFinder(self._differ, live)

    def plan(self, differences: Sequence[Difference]) -> Properties:
        """Return all properties, with the live values of `differences` and of their dependent fields."""
        # A path can lead into a document that the file declares as JSON text.
        target = self._declared
        for difference in differences:
            for parent in list_parents(difference.path):
                target = replace_value(target, parent, try_parse_json(get_value(target, parent)))

        wanted, changed_paths = self._insert_live_values(target, differences)
        # `wanted` has the values as AWS writes them. `target` gets them in the form that the file uses.
        for path in changed_paths:
            value = get_value(wanted, path)
            if value is not ABSENT:
                value = self.merge(get_property(self._type, path), get_value(target, path), value)
            target = replace_value(target, path, value)
            target = self._prune(target, path)
        return target

    def _insert_live_values(
        self, properties: Properties, differences: Sequence[Difference]
    ) -> tuple[Properties, list[Path]]:
        """Return the properties with the live values, and the changed paths."""
        paths = []
        for difference in differences:
            path, value = self._locate(difference)
            properties = replace_element(self._type, properties, path, value)
            if has_elements(get_property(self._type, path[:-1])):
                paths.append(path[:-1])
            else:
                paths.append(path)

        dependent_paths = []
        for path in dict.fromkeys(paths):
            for dependent_path, value in self._iter_dependents(path, properties):
                properties = replace_value(properties, dependent_path, value)
                dependent_paths.append(dependent_path)
        return properties, list(dict.fromkeys(paths + dependent_paths))

    def _locate(self, difference: Difference) -> tuple[Path, Any]:
        """Return the path to set, and its value. A block that the file or AWS lacks is set as a whole."""
        path = difference.path
        live = (difference.unhashed or difference).live
        parent = get_property(self._type, path[:-1])
        if has_elements(parent):
            return path, to_declared_element(parent, live)

        if not parent.shape.is_map:
            unset_block = find_unset_block(self._type, self._live, path)
            for block in list_parents(difference.path):
                if block == unset_block or get_value(self._declared, block) is ABSENT:
                    path = block
                    live = get_value(self._live, block)
                    break

        prop = get_property(self._type, path)
        if isinstance(live, list):
            live = self._differ.remove_sibling_values(prop, get_value(self._declared, path), live)
        return path, to_declared_value(prop, live)

    def _iter_dependents(self, changed: Path, wanted: Properties) -> Iterator[tuple[Path, Any]]:
        """Yield the path and the live value of each property that must change together with `changed`.

        An example is a table's `ProvisionedThroughput` for its `BillingMode`. A scan may not report it.
        """
        spec = get_declaration(self._type)
        if spec is None:
            return
        for rule in spec.dependencies:
            # `rule.paths` depend on `rule.on`. If any of them changes, all the others must match AWS too.
            paths = [tuple(text.split(".")) for text in (*rule.on, *rule.paths)]
            if not rule.on or not overlaps(changed, paths):
                continue
            for path in paths:
                prop = get_property(self._type, path)
                live = get_value(self._live, path)
                is_unreadable = live is ABSENT and (prop.never_read_back or prop.is_unread)
                if is_unreadable or overlaps(path, [changed]):
                    continue

                declared = get_value(wanted, path)
                value = to_declared_value(prop, live)
                if declared is ABSENT:
                    is_chosen_by_aws = rule.value is UNKNOWN
                    is_current = is_chosen_by_aws or value == prop.get_initial_value(self._live, self._live)
                else:
                    is_current = normalize(declared) == normalize(live)
                if not is_current:
                    yield path, value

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

        paired = list(pairs.values())
        added = [index for index in range(len(live)) if index not in paired]
        in_file_order = [in_live_order[index] for index in paired + added]

        is_unordered = has_elements(prop) or self._differ.is_equivalent(prop, in_live_order, in_file_order)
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
            account = _get_principal_account(live)
            if normalize(declared) in (normalize(live), account):
                return True

        declared = map_leaves(declared, _replace_hidden)
        is_equivalent = self._differ.is_equivalent(prop, declared, live)
        return is_equivalent and not any(self._finder.find_inside(prop, declared, live))

    def _stays_declared(self, prop: PropertyContext, declared: Any) -> bool:
        """Return whether a declared field stays although the live value lacks it."""
        if prop.never_read_back or prop.is_unread or prop.is_unknown_field:
            return True
        if prop.is_free_form:
            return False
        is_unset = to_declared_value(prop, declared) is ABSENT
        return is_unset or normalize(declared) == normalize(prop.get_default())

    def _prune(self, target: Properties, path: Path) -> Properties:
        """Remove the lists and maps around `path` that have lost their last member."""
        for length in range(len(path), 0, -1):
            block = path[:length]
            prop = get_property(self._type, block)
            value = get_value(target, block)
            is_emptied = value in ([], {}) and value != get_value(self._declared, block)
            if not is_emptied or prop.shape.required:
                continue
            is_empty_setting = block == path and to_declared_value(prop, value) is not ABSENT
            if not is_empty_setting:
                target = replace_value(target, block, ABSENT)
        return target


def _get_principal_account(principal: Any) -> str | None:
    if match := _ACCOUNT_PRINCIPAL.fullmatch(str(principal)):
        return match[1]
    return None


def _replace_hidden(leaf: Any) -> Any:
    """Return UNKNOWN, which matches any live value, for a secret or an unresolved value."""
    if is_hidden(leaf):
        return UNKNOWN
    return leaf
