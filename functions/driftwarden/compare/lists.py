"""Compare lists as sequences, sets, keyed collections or subsets."""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass
from typing import Any

from driftwarden.compare import name_rules
from driftwarden.compare.canonical.scalars import stringify_scalar
from driftwarden.compare.canonical.unordered import find_unmatched
from driftwarden.compare.explain import trace_rule
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.template import mark_unknown_values
from driftwarden.compare.values import is_disabled
from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList

EC2_ID = re.compile(r"[a-z]{1,8}-(?:[0-9a-f]{8}|[0-9a-f]{12,17})")
ID_LIST_FORMATS = frozenset(
    {"AWS::EC2::SecurityGroup.Ids", "AWS::EC2::Subnet.Ids", "AWS::EC2::SecurityGroup.Names"}
)


@dataclass(frozen=True, slots=True, kw_only=True)
class ListComparator:
    """Compares two lists of one property, using `is_equivalent` for their elements."""

    prop: PropertyContext
    observed: bool
    is_equivalent: Callable[[PropertyContext, Any, Any], bool]

    @trace_rule("Each expected element matches a live one.", covers=False)
    def are_equivalent(self, state: list[Any], aws: list[Any], declared: Any) -> bool:
        """Compare two lists. `declared` is the template's value for this property."""
        left = [item for item in state if item is not None]
        right = [item for item in aws if item is not None]
        rule = self.prop.declared_kind
        if rule is ComparisonKind.ATTRIBUTES:
            return self._match_attributes(left, right, declared)
        if isinstance(rule, KeyedList):
            return self._match_by_key(left, right, rule)
        if rule is ComparisonKind.AT_LEAST:
            missing, extra = find_unmatched(left, right, self._is_same_element)
            return not missing and (not self.observed or all(map(_is_disabled_element, extra)))
        if self.prop.is_header_list:
            return self._match_headers(left, right)
        is_set = self.prop.is_filter_map_entry or self._is_set(left, right)
        if rule is ComparisonKind.SET or (rule is not ComparisonKind.ORDERED and is_set):
            return len(left) == len(right) and find_unmatched(left, right, self._is_same_element) == ([], [])
        return len(left) == len(right) and all(map(self._is_same_element, left, right))

    @trace_rule("The header names are equal, ignoring order and case.")
    def _match_headers(self, left: list[Any], right: list[Any]) -> bool:
        return sorted(map(_lower, left), key=repr) == sorted(map(_lower, right), key=repr)

    def _is_same_element(self, state: Any, aws: Any) -> bool:
        return self.is_equivalent(self.prop.element, state, aws)

    def _is_set(self, left: list[Any], right: list[Any]) -> bool:
        shape, name = self.prop.shape, self.prop.list_name
        if not self.prop.is_list or name in name_rules.ORDERED_LISTS:
            return False
        if self.prop.matcher:
            return self.prop.path[-1] not in name_rules.ORDERED_OPERATORS
        if name_rules.ARN_LIST.search(name) and not self.prop.literal:
            return True
        elements = [*left, *right]
        known_unordered = (
            shape.unordered or shape.format in ID_LIST_FORMATS or name in name_rules.UNORDERED_LISTS
        )
        if not self.prop.free and (
            known_unordered or self.prop.is_filter_values or _are_permissions(elements)
        ):
            return True
        if all(map(_is_ec2_id, elements)) or _are_pairs(elements) or _are_ranked(left, right):
            return True
        return not (
            self.prop.free or name_rules.POSSIBLY_ORDERED_LIST.search(name)
        ) and self._looks_unordered(left, right)

    def _looks_unordered(self, left: list[Any], right: list[Any]) -> bool:
        """Return whether a list without a schema-defined order should be treated as a set.

        AWS guarantees no order for scalars, single-object wrappers, or objects with a unique name, id or
        type.
        """
        element = self.prop.shape.element
        has_only_objects = element.properties and all(
            element.get_field(name).properties for name in element.properties
        )
        if has_only_objects and all(isinstance(item, Mapping) and len(item) == 1 for item in [*left, *right]):
            return True
        required = [name for name in element.properties if self._is_required_string(name)]
        if any(
            _index_by_key(left, (name,)) is not None and _index_by_key(right, (name,)) is not None
            for name in (*name_rules.IDENTITY_FIELDS, *required)
        ):
            return True
        return not any(isinstance(item, Mapping | list) for item in [*left, *right])

    def _is_required_string(self, name: str) -> bool:
        field = self.prop.shape.element.get_field(name)
        return field.required and "string" in field.json_types

    def _match_by_key(self, left: list[Any], right: list[Any], rule: KeyedList) -> bool:
        if len(left) != len(right):
            return False
        state_by_key, live_by_key = (_index_by_key(side, rule.key_fields) for side in (left, right))
        if state_by_key is None or live_by_key is None:
            return find_unmatched(left, right, self._is_same_element) == ([], [])
        return state_by_key.keys() == live_by_key.keys() and all(
            self._is_same_element(item, live_by_key[key]) for key, item in state_by_key.items()
        )

    def _match_attributes(self, left: list[Any], right: list[Any], declared: Any) -> bool:
        state_by_key, live_by_key = _index_by_key(left, ("Key",)), _index_by_key(right, ("Key",))
        if state_by_key is None or live_by_key is None:
            return find_unmatched(left, right, self._is_same_element) == ([], [])
        declared_by_key = (_index_by_key(declared, ("Key",)) if isinstance(declared, list) else None) or {}
        uncaptured = {
            key: mark_unknown_values(item) for key, item in declared_by_key.items() if key in live_by_key
        }
        for key, item in (uncaptured | state_by_key).items():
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
    return item.lower() if type(item) is str else item


def _are_pairs(items: list[Any]) -> bool:
    """Return whether every element is just a name-value pair."""
    return any(
        all(isinstance(item, Mapping) and pair[0] in item and item.keys() <= set(pair) for item in items)
        for pair in name_rules.NAME_VALUE_FIELDS
    )


def _are_ranked(left: list[Any], right: list[Any]) -> bool:
    """Return whether every element has a unique numeric rank, such as `Priority`."""
    return any(
        all(_is_number(item.get(rank)) for item in [*left, *right] if isinstance(item, Mapping))
        and _index_by_key(left, (rank,)) is not None
        and _index_by_key(right, (rank,)) is not None
        for rank in name_rules.RANK_FIELDS
    )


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
