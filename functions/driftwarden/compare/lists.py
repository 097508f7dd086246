"""Compare lists as sequences, sets, keyed collections or subsets."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from driftwarden.compare.blocks import is_disabled
from driftwarden.compare.canonical.unordered import find_unmatched
from driftwarden.compare.explain import trace_rule
from driftwarden.compare.list_order import index_by_key, is_unordered
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.template import mark_unknown_values
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.siblings import list_or_empty


@dataclass(frozen=True, slots=True, kw_only=True)
class ListComparator:
    """Compares two lists of one property, using `is_equivalent` for their elements."""

    prop: PropertyContext
    baseline_read_from_aws: bool
    is_equivalent: Callable[[PropertyContext, Any, Any], bool]

    @trace_rule("Each expected element matches a live one.", covers_nested=False)
    def are_equivalent(self, expected: list[Any], actual: list[Any], declared: Any) -> bool:
        """Compare two lists. `declared` is the template's value for this property."""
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
        if is_unordered(self.prop, expected, actual):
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

    def _match_by_key(self, expected: list[Any], actual: list[Any], rule: KeyedList) -> bool:
        if len(expected) != len(actual):
            return False
        expected_by_key, live_by_key = (index_by_key(side, rule.key_fields) for side in (expected, actual))
        if expected_by_key is None or live_by_key is None:
            return self._match_in_any_order(expected, actual)
        return expected_by_key.keys() == live_by_key.keys() and all(
            self._is_same_element(item, live_by_key[key]) for key, item in expected_by_key.items()
        )

    def _match_attributes(self, expected: list[Any], actual: list[Any], declared: Any) -> bool:
        """Compare key-value attributes. AWS may add any attribute, and drop one that is not declared."""
        expected_by_key = index_by_key(expected, ("Key",))
        live_by_key = index_by_key(actual, ("Key",))
        if expected_by_key is None or live_by_key is None:
            return self._match_in_any_order(expected, actual)

        declared_by_key = index_by_key(list_or_empty(declared), ("Key",)) or {}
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


def _is_disabled_element(item: Any) -> bool:
    """Match a disabled element. Services append these when they launch new features."""
    return isinstance(item, Mapping) and is_disabled(item)


def _lower(item: Any) -> Any:
    if type(item) is not str:
        return item
    return item.lower()
