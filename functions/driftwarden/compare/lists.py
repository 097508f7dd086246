"""Compare lists as sequences, sets, keyed collections or subsets."""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass
from typing import Any

from driftwarden.compare import name_rules
from driftwarden.compare.blocks import is_disabled
from driftwarden.compare.canonical.scalars import stringify_scalar
from driftwarden.compare.canonical.unordered import find_unmatched
from driftwarden.compare.explain import trace_rule
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.template import mark_unknown_values
from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.siblings import list_or_empty

EC2_ID = re.compile(r"[a-z]{1,8}-(?:[0-9a-f]{8}|[0-9a-f]{12,17})")
"""An id such as `sg-0a1b2c3d` or `subnet-0123456789abcdef0`."""
ID_LIST_FORMATS = frozenset(
    {"AWS::EC2::SecurityGroup.Ids", "AWS::EC2::Subnet.Ids", "AWS::EC2::SecurityGroup.Names"}
)


@dataclass(frozen=True, slots=True, kw_only=True)
class ListComparator:
    """Compares two lists of one property, using `is_equivalent` for their elements."""

    prop: PropertyContext
    baseline_read_from_aws: bool
    is_equivalent: Callable[[PropertyContext, Any, Any], bool]

    @trace_rule("Each expected element matches a live one.", covers=False)
    def are_equivalent(self, expected: list[Any], actual: list[Any], declared: Any) -> bool:
        """Compare two lists. `declared` is the template's value for this property.

        A kind that the resource type declares comes first: attributes, keyed, or "at least these elements".
        Header names ignore order and case. Other lists keep their order, unless they are declared as sets, or
        look like sets and are not declared as ordered.
        """
        expected = [item for item in expected if item is not None]
        actual = [item for item in actual if item is not None]

        rule = self.prop.spec.kind
        if rule is ComparisonKind.ATTRIBUTES:
            return self._match_attributes(expected, actual, declared)
        if isinstance(rule, KeyedList):
            return self._match_by_key(expected, actual, rule)
        if rule is ComparisonKind.AT_LEAST:
            missing, extra = find_unmatched(expected, actual, self._is_same_element)
            # AWS adds elements to a template's list. A capture has those, so it allows only disabled extras.
            return not missing and (not self.baseline_read_from_aws or all(map(_is_disabled_element, extra)))
        if self.prop.is_header_list:
            return self._match_headers(expected, actual)
        is_set = self.prop.is_filter_map_entry or self._is_set(expected, actual)
        if rule is ComparisonKind.SET or (rule is not ComparisonKind.ORDERED and is_set):
            return len(expected) == len(actual) and self._match_in_any_order(expected, actual)
        return len(expected) == len(actual) and all(map(self._is_same_element, expected, actual))

    @trace_rule("The header names are equal, ignoring order and case.")
    def _match_headers(self, expected: list[Any], actual: list[Any]) -> bool:
        return sorted(map(_lower, expected), key=repr) == sorted(map(_lower, actual), key=repr)

    def _match_in_any_order(self, expected: list[Any], actual: list[Any]) -> bool:
        missing, extra = find_unmatched(expected, actual, self._is_same_element)
        return not missing and not extra

    def _is_same_element(self, expected: Any, actual: Any) -> bool:
        return self.is_equivalent(self.prop.element, expected, actual)

    def _is_set(self, expected: list[Any], actual: list[Any]) -> bool:
        """Return whether the order of a list means nothing, judging by its name, schema and elements.

        Stronger evidence comes first: known names and the schema, then the form of the elements (ids, pairs,
        priorities), and last a guess. There is no guess for user-defined keys or names that suggest an order.
        """
        shape = self.prop.shape
        name = self.prop.list_name
        if not self.prop.is_named_property or name in name_rules.ORDERED_LISTS:
            return False
        if self.prop.has_unordered_lists:
            return self.prop.path[-1] not in name_rules.ORDERED_OPERATORS
        if name_rules.ARN_LIST.search(name) and not self.prop.has_exact_types:
            return True
        elements = [*expected, *actual]
        known_unordered = (
            shape.unordered or shape.format in ID_LIST_FORMATS or name in name_rules.UNORDERED_LISTS
        )
        if not self.prop.is_free_form:
            if known_unordered or self.prop.is_filter_values:
                return True
            if _are_permissions(elements):
                return True
        if all(map(_is_ec2_id, elements)) or _are_pairs(elements) or _are_ranked(expected, actual):
            return True
        if self.prop.is_free_form or name_rules.POSSIBLY_ORDERED_LIST.search(name):
            return False
        return self._looks_unordered(expected, actual)

    def _looks_unordered(self, expected: list[Any], actual: list[Any]) -> bool:
        """Return whether a list without a schema-defined order should be treated as a set.

        AWS guarantees no order for scalars, single-object wrappers, or objects with a unique name, id or
        type.
        """
        element = self.prop.shape.element
        has_only_objects = bool(element.properties) and all(
            element.get_field(name).properties for name in element.properties
        )
        if has_only_objects and all(
            isinstance(item, Mapping) and len(item) == 1 for item in [*expected, *actual]
        ):
            return True
        required = [name for name in element.properties if self._is_required_string(name)]
        for name in (*name_rules.IDENTITY_FIELDS, *required):
            if _is_unique_field(name, expected, actual):
                return True
        return not any(isinstance(item, Mapping | list) for item in [*expected, *actual])

    def _is_required_string(self, name: str) -> bool:
        field = self.prop.shape.element.get_field(name)
        return field.required and "string" in field.json_types

    def _match_by_key(self, expected: list[Any], actual: list[Any], rule: KeyedList) -> bool:
        if len(expected) != len(actual):
            return False
        expected_by_key, live_by_key = (_index_by_key(side, rule.key_fields) for side in (expected, actual))
        if expected_by_key is None or live_by_key is None:
            return self._match_in_any_order(expected, actual)
        return expected_by_key.keys() == live_by_key.keys() and all(
            self._is_same_element(item, live_by_key[key]) for key, item in expected_by_key.items()
        )

    def _match_attributes(self, expected: list[Any], actual: list[Any], declared: Any) -> bool:
        """Compare key-value attributes. AWS may add any attribute, and drop one that is not declared."""
        expected_by_key = _index_by_key(expected, ("Key",))
        live_by_key = _index_by_key(actual, ("Key",))
        if expected_by_key is None or live_by_key is None:
            return self._match_in_any_order(expected, actual)

        declared_by_key = _index_by_key(list_or_empty(declared), ("Key",)) or {}
        # The template supplies the attributes that the baseline lacks. If both have one, the baseline wins.
        from_template = {
            key: mark_unknown_values(item) for key, item in declared_by_key.items() if key in live_by_key
        }
        for key, item in (from_template | expected_by_key).items():
            if key not in live_by_key:
                if key in declared_by_key:
                    return False
            elif not self._is_same_element(item, live_by_key[key]):
                return False
        return True


def _is_ec2_id(item: Any) -> bool:
    return item is UNKNOWN or (isinstance(item, str) and EC2_ID.fullmatch(item) is not None)


def _are_permissions(items: list[Any]) -> bool:
    return all(type(item) is str and name_rules.IAM_ACTION.fullmatch(item) for item in items)


def _is_disabled_element(item: Any) -> bool:
    """Match a disabled element. Services append these when they launch new features."""
    return isinstance(item, Mapping) and is_disabled(item)


def _lower(item: Any) -> Any:
    if type(item) is not str:
        return item
    return item.lower()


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
    return _index_by_key(expected, (name,)) is not None and _index_by_key(actual, (name,)) is not None


def _is_number(rank: Any) -> bool:
    return type(rank) is int or (isinstance(rank, str) and rank.isdecimal())


def _index_by_key(items: list[Any], key_fields: tuple[str, ...]) -> dict[tuple[Any, ...], Any] | None:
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
