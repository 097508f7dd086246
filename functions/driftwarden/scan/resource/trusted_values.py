"""Decide which values a revert may take from a snapshot, which a compromised scanner could have written.

For example, a snapshot may set an undeclared `DelaySeconds` back to 5, or a health check's path to the
default in our declarations. It may not supply a role ARN or a policy, with which a scanner could give itself
access. Findings and the planner both ask `is_trusted_value`.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import zip_longest
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.keyed_lists import get_element_name
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath, ResourceState
from driftwarden.core.pairing import ListIndex
from driftwarden.core.property_paths import get_value, iter_nodes, overlaps, replace_value
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.rules.elements import (
    get_element,
    get_property,
    has_pairs,
    has_unordered_elements,
    replace_element,
    unwrap_pair,
)
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.scalars import parse_scalar
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.scan.resource.hashing import is_hashed
from driftwarden.secrets.by_path.aliases import get_aliases, get_ignoring_case
from driftwarden.severity.values import is_unset


def is_trusted_value(
    record: ResourceState,
    live: Properties,
    change: Difference,
    known: Iterable[Difference],
    *,
    allows_defaults: bool = True,
) -> bool:
    """Return whether a revert may write a value that only a snapshot supplies.

    Args:
        record: The resource, with all that its template declares or implies as `properties`.
        live: Its live properties.
        change: The path, with the value to write as `expected`.
        known: The differences that a scan finds without the snapshot.
        allows_defaults: False if an acceptance or an ignore rule covers a part of the path.
    """
    path = change.path
    target = change.expected
    related = [item for item in known if overlaps(item.path, [path])]
    if is_hashed(target) or any(item.suppression for item in related):
        return False
    if target == find_initial_value(record, live, path):
        target = ABSENT  # To write the initial value is as safe as to remove the value.
    if target is ABSENT and any((item.path, item.expected) == (path, ABSENT) for item in related):
        return True

    name = str(path[0])
    prop = get_property(record.resource_type, (name,))
    declared = _select_fields([record.properties], (name, *get_aliases(record.resource_type, name)))
    written = replace_element(record.resource_type, live, path, target)
    return _Limits(live, allows_defaults).is_allowed_field(prop, live, written, name, declared)


def find_initial_value(record: ResourceState, live: Properties, path: PropertyPath) -> Any:
    """Return the value at a path that AWS sets when it creates the resource, or ABSENT if it is not known."""
    for length in range(len(path), 0, -1):
        parent = path[:length]
        prop = get_property(record.resource_type, parent)
        # An initial value describes an object that the template omits entirely, so skip a declared one.
        # Key-value pairs are independent of each other, so theirs always applies.
        is_omitted = get_value(record.properties, parent) is ABSENT or has_pairs(prop)
        if is_omitted and prop.spec.initial_value is not ABSENT:
            initial = replace_value({}, parent, prop.get_initial_value(resource=live))
            value = get_element(record.resource_type, initial, path)
            if UNKNOWN in iter_nodes(value):
                return ABSENT
            return value
    return ABSENT


@dataclass(frozen=True, slots=True, repr=False)
class _Limits:
    """Checks a value part by part. `declared` are always the template's values that can apply to a part."""

    resource: Properties
    allows_defaults: bool

    def is_allowed_field(
        self, prop: PropertyContext, live: Properties, written: Properties, key: str, declared: Sequence[Any]
    ) -> bool:
        """Return whether a field of the object `live` may get its value in `written`."""
        value = written.get(key, ABSENT)
        if self.allows_defaults and not declared and value in self._list_defaults(prop, live):
            return True
        return self._is_allowed_value(prop, live.get(key, ABSENT), value, declared)

    def _list_defaults(self, prop: PropertyContext, parent: Properties) -> list[Any]:
        """Return the concrete `default`, `initial_value` and `unset` that the resource's type declares."""
        defaults = [prop.spec.unset]
        if prop.spec.has_default:
            defaults += [prop.get_default(parent), prop.get_initial_value(parent, self.resource)]
        return [value for value in defaults if not is_unset(value) and UNKNOWN not in iter_nodes(value)]

    def _is_allowed_value(
        self, prop: PropertyContext, live: Any, value: Any, declared: Sequence[Any]
    ) -> bool:
        """Return whether `value` may replace `live`.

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
            return self._is_allowed_map(prop, live, value, declared)
        if isinstance(value, list):
            return self._is_allowed_list(prop, live, value, declared)
        return not declared and (value in prop.shape.enum or _is_typed_scalar(value, prop.shape.json_types))

    def _is_allowed_map(
        self, prop: PropertyContext, live: Any, value: Mapping[str, Any], declared: Sequence[Any]
    ) -> bool:
        if not isinstance(live, Mapping):
            live = {}
        for key in {*live, *value}:
            declared_fields = _select_fields(declared, [key])
            if not self.is_allowed_field(prop.get_child(key), live, value, key, declared_fields):
                return False
        return True

    def _is_allowed_list(
        self, prop: PropertyContext, live: Any, value: list[Any], declared: Sequence[Any]
    ) -> bool:
        if not isinstance(live, list):
            live = []

        # Line up each old element with the new one that replaces it.
        live_index = ListIndex(live)
        value_index = ListIndex(value)
        old = [item for item in live if item not in value_index]
        new = [item for item in value if item not in live_index]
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
        return all(
            self._is_allowed_element(prop, before, after, declared_elements) for before, after in pairs
        )

    def _is_allowed_element(
        self, prop: PropertyContext, before: Any, after: Any, declared: Sequence[Any]
    ) -> bool:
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
        return self._is_allowed_value(prop.element, before, after, candidates)


def _sort_by_name(elements: list[Any]) -> list[Any]:
    return sorted(elements, key=lambda item: get_element_name(item) or "")


def _is_reordered(live: list[Any], value: list[Any]) -> bool:
    """Return whether the elements that both lists have are in a different order."""
    return [item for item in live if item in value] != [item for item in value if item in live]


def _is_typed_scalar(value: Any, json_types: Sequence[str]) -> bool:
    if isinstance(value, str):
        value = parse_scalar(value, json_types)
    if isinstance(value, bool):
        return "boolean" in json_types
    return isinstance(value, int | float) and ("integer" in json_types or "number" in json_types)


def _select_fields(parents: Iterable[Any], names: Sequence[str]) -> list[Any]:
    """Return the parents' fields with these names. A parent that is unknown or a text can declare any."""
    fields = []
    for parent in parents:
        for name in names:
            if isinstance(parent, Mapping):
                fields.append(get_ignoring_case(parent, name))
            else:
                fields.append(parent)
    return [field for field in fields if field is not ABSENT]
