"""Matches live values against the `value`, `fields` and `absent` conditions of a rule.

The order of a list matters only where it matters to the comparison. For example, IAM returns the principals
of a policy in a changing order (pulumi/pulumi-aws issue 1338), whereas a function's layers have a fixed one.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import reduce
from typing import Any

from driftwarden.compare.differ.list_order import ignores_order
from driftwarden.compare.owners.child_definitions import ORDERED_FIELD
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.core.pairing import match_in_any_order
from driftwarden.core.policy_copies import remove_target
from driftwarden.core.rules.ignore_rules import FileRule
from driftwarden.core.rules.value_patterns import iter_matches, matches_scalar
from driftwarden.core.value_key import ValueKey
from driftwarden.properties.canonical.policy import is_policy, normalize_policy
from driftwarden.properties.rules.properties import PropertyContext, get_root_context


def meets_conditions(rule: FileRule, finding: Finding, live: Any, inner_path: PropertyPath = ()) -> bool:
    """Return whether a live value meets all conditions. A `*` in a field's path means every element.

    Args:
        rule: An entry of the rule file.
        finding: The finding that has the value.
        live: Its redacted live value without fingerprints, or a part of that.
        inner_path: The path of that part in the value.
    """
    root = _PatternMatcher(
        get_root_context(finding.resource_type),
        is_addition=finding.kind is Kind.ADDITION,
        key=finding.value_key,
    )
    start = (*remove_target(finding.path), *inner_path)
    for field_path, pattern in rule.conditions:
        for path, value in iter_matches(live, field_path, start):
            matcher = reduce(_PatternMatcher.enter, path, root)
            if not matcher.matches(pattern, value):
                return False
    return True


@dataclass(frozen=True, slots=True)
class _PatternMatcher:
    """Compares the values at one place of a resource."""

    prop: PropertyContext
    is_addition: bool
    key: ValueKey | None
    is_in_policy: bool = False

    def enter(self, step: str | int) -> _PatternMatcher:
        """Return the matcher of a field, or of a list element with this position or key."""
        prop = self.prop
        if prop.is_document:
            prop = prop.content
        elif "array" in prop.shape.json_types:
            return replace(self, prop=prop.element)
        if isinstance(step, int):
            return replace(self, prop=prop.element)
        return replace(self, prop=prop.get_child(step), is_in_policy=self.is_in_policy or step == "Statement")

    def matches(self, pattern: Any, value: Any) -> bool:
        """Return whether a value has the structure and content of a pattern. ABSENT matches only itself."""
        if pattern is ABSENT or value is ABSENT:
            return pattern is value
        if isinstance(pattern, list) or isinstance(value, list):
            return self._match_lists(pattern, value)
        if isinstance(pattern, Mapping) and isinstance(value, Mapping):
            if is_policy({"Statement": [pattern, value]}):
                return replace(self, is_in_policy=True)._match_statements(pattern, value)
            return self._match_fields(pattern, value)
        if isinstance(pattern, Mapping) or isinstance(value, Mapping):
            return False
        return matches_scalar(pattern, value, self.key)

    def _match_fields(self, pattern: Mapping[str, Any], value: Mapping[str, Any]) -> bool:
        """Null fields count as missing, because TOML cannot express them."""
        names = {name for name, item in value.items() if item is not None}
        if pattern.keys() != names:
            return False
        return all(self.enter(name).matches(pattern[name], value[name]) for name in names)

    def _match_statements(self, pattern: Mapping[str, Any], value: Mapping[str, Any]) -> bool:
        # Try the written form first: `arn:aws:iam::*:root` does not match the canonical account id.
        if self._match_fields(pattern, value):
            return True
        canonical = normalize_policy({"Statement": [pattern, value]})
        return self._match_fields(*canonical["Statement"])

    def _match_lists(self, pattern: Any, value: Any) -> bool:
        if self.is_in_policy:  # One value means the same as a list of it.
            pattern = pattern if isinstance(pattern, list) else [pattern]
            value = value if isinstance(value, list) else [value]
        if not (isinstance(pattern, list) and isinstance(value, list) and len(pattern) == len(value)):
            return False
        matches_element = self.enter(0).matches
        if self._ignores_order(value):
            return match_in_any_order(pattern, value, matches_element)
        return all(map(matches_element, pattern, value))

    def _ignores_order(self, value: list[Any]) -> bool:
        if self.is_addition:
            return self.prop.path[-1] != ORDERED_FIELD
        return self.is_in_policy or ignores_order(self.prop, value)
