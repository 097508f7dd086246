"""Rules that apply to an object, tag map or policy as a whole, before its fields are compared."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from datetime import date
from typing import Any

from driftwarden.compare.explain import Verdict, record_decision
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.values import ValueComparator, has_enabled_false, is_canonically_equal, is_empty
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.schema import was_path_known


def flatten_api_fields(prop: PropertyContext, value: Mapping[str, Any]) -> Mapping[str, Any]:
    """Replace fields that only the service API has with their template equivalents."""
    for key in value.keys() - prop.shape.properties.keys():
        convert = prop.rules.successors.get((*prop.schema_path, key))
        if convert and isinstance(value[key], Mapping):
            other_fields = {name: item for name, item in value.items() if name != key}
            value = {**other_fields, **convert(value[key])}
    return value


def replace_deprecated_fields(prop: PropertyContext, expected: Properties, actual: Properties) -> Properties:
    """Replace deprecated template fields with the fields that the service returns instead."""
    deprecated = set()
    replacements: dict[str, Any] = {}
    for key, value in expected.items():
        convert = prop.rules.successors.get((*prop.schema_path, key))
        if convert and is_empty(actual.get(key)):
            deprecated.add(key)
            replacements.update(convert(value))

    if not deprecated:
        return expected
    return replacements | {key: value for key, value in expected.items() if key not in deprecated}


def is_new_field(prop: PropertyContext, name: str, schema_date: date) -> bool:
    """Return whether a field of the object `prop` was unknown to the bundled schemas of a date."""
    path = (*prop.schema_path, prop.get_schema_name(name))
    has_fields = bool(prop.shape.properties) and not (prop.is_free_form or prop.aws_adds_no_keys)
    if not has_fields or was_path_known(prop.rules.schema.name, path, schema_date):
        return False
    return path[-1] in prop.shape.properties or path not in prop.rules.declarations


def selects_other_variant(expected: Mapping[str, Any], actual: Mapping[str, Any]) -> bool:
    """Return whether two single-key objects select different variants, such as `Allow: {}` and `Block: {}`.

    Everywhere else, an empty object is equivalent to a missing one.
    """
    both = (*expected.values(), *actual.values())
    is_union = len(expected) == len(actual) == 1 and all(isinstance(value, Mapping) for value in both)
    return is_union and expected.keys() != actual.keys() and {} in both


def are_both_disabled(prop: PropertyContext, expected: Mapping[str, Any], actual: Mapping[str, Any]) -> bool:
    """Return whether both objects are disabled. AWS then returns their other fields inconsistently."""
    is_flat = not any(isinstance(value, Mapping | list) for value in expected.values())
    own_flag = prop.name.removesuffix("Specification") + "Enabled"
    return is_flat and all(
        has_enabled_false(side) or side.get(own_flag) is False for side in (expected, actual)
    )


def diff_tags_or_policies(
    values: ValueComparator, prop: PropertyContext, expected: Properties, actual: Properties
) -> Iterator[Difference] | None:
    """Return the differing entries of two tag maps or two policies. Return None for other objects."""
    sides = (expected, actual)
    if values.are_tags(prop, expected, actual):
        tags = values.get_user_tags(prop, {**expected, **actual}) or ()
        return _diff_entries(prop, tags, sides, canonical=sides)

    policies = values.normalize_policies(expected, actual)
    if policies is None:
        return None
    expected_policy, live_policy = policies
    return _diff_entries(prop, expected_policy | live_policy, sides, canonical=policies)


def _diff_entries(
    prop: PropertyContext, keys: Iterable[str], sides: Iterable[Properties], canonical: Iterable[Properties]
) -> Iterator[Difference]:
    """Yield the entries of two tag maps or policies, expected and live, whose canonical forms differ."""
    for key in keys:
        path = (*prop.path, key)
        values = [side.get(key, ABSENT) for side in canonical]
        if is_canonically_equal(*values):
            record_decision(path, values, Verdict.EXPLAINED, "The canonical forms of both values are equal.")
        else:
            expected, live = (side.get(key, ABSENT) for side in sides)
            yield Difference(path=path, expected=expected, live=live)
