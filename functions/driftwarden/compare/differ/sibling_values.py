"""Filter out live values that another resource of the stack manages.

For example, an `AWS::IAM::Policy` adds an inline policy to a role. It is not drift of the role's `Policies`.

Such a resource is a *sibling*. `rules.owned_by` has a function for each shared property that yields what
siblings add to it. Each item is a value, a predicate for live elements, a `MatchOne` (a partly unknown
value), or ALL_ELEMENTS.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Protocol

from driftwarden.core.model import ABSENT, UNKNOWN, ResourceState
from driftwarden.core.pairing import ListIndex, MatchKeys
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.resources.spec.siblings import ALL_ELEMENTS, MatchByKey, MatchOne, list_or_empty, refers_to


class TemplateMatcher(Protocol):
    """The part of `ResourceDiffer` that compares template values with live ones."""

    def matches_template(self, prop: PropertyContext, template: Any, actual: Any) -> bool: ...

    def build_match_keys(self, prop: PropertyContext) -> MatchKeys: ...


def remove_sibling_values(
    record: ResourceState,
    context: ComparisonContext,
    prop: PropertyContext,
    expected: Any,
    actual: Any,
    matcher: TemplateMatcher,
) -> Any:
    """Return the live value without the parts that sibling resources manage.

    List elements that the baseline also contains are kept. A sibling-managed scalar or object is replaced by
    the baseline's value.

    Args:
        record: The resource's state.
        context: Supplies the sibling resources.
        prop: The property that the values belong to.
        expected: The baseline value.
        actual: The live value.
        matcher: Tests whether a template value and a live one are equivalent.

    Returns:
        The reduced value, or the `actual` object itself if nothing was removed.
    """
    find_owned = prop.rules.owned_by.get(prop.schema_path)
    if find_owned is None:
        if not isinstance(actual, Mapping):
            return actual
        remove = partial(remove_sibling_values, record, context, matcher=matcher)
        return _remove_from_fields(prop, expected, actual, remove)
    return remove_owned_values(record, list(find_owned(record, context)), prop, expected, actual, matcher)


def remove_owned_values(
    record: ResourceState,
    owned: list[Any],
    prop: PropertyContext,
    expected: Any,
    actual: Any,
    matcher: TemplateMatcher,
) -> Any:
    """Like `remove_sibling_values`, given what the property's `owned_by` function yields."""
    if not isinstance(actual, list):
        if any(matcher.matches_template(prop, declared, actual) for declared in owned):
            return expected
        return actual
    # A sibling manages the whole list, so it is compared only if the resource declares it too.
    if ALL_ELEMENTS in owned:
        if prop.name in record.properties:
            return actual
        return expected
    if not owned:
        return actual

    return _remove_elements(prop, expected, actual, owned, matcher)


def _remove_elements(
    prop: PropertyContext, expected: Any, actual: list[Any], owned: list[Any], matcher: TemplateMatcher
) -> list[Any]:
    """Return a live list without the `owned` elements, or the list itself if it has none."""
    matches_element = partial(matcher.matches_template, prop.element)
    keys = matcher.build_match_keys(prop)
    baseline = ListIndex(list_or_empty(expected), keys)
    keyed = {item for item in owned if isinstance(item, MatchByKey)}
    key_functions = {item.get_key for item in keyed}
    predicates = [item for item in owned if callable(item) and not isinstance(item, MatchByKey)]
    values = ListIndex(
        (item for item in owned if not callable(item) and not isinstance(item, MatchOne)), keys
    )

    def is_in_baseline(item: Any) -> bool:
        return baseline.has_match(item, matches_element)

    def is_owned(item: Any) -> bool:
        if item is UNKNOWN:
            return False
        if any(MatchByKey(get_key, get_key(item)) in keyed for get_key in key_functions):
            return True
        return any(is_match(item) for is_match in predicates) or values.has_match(item, matches_element)

    remaining = [item for item in actual if item in baseline or not is_owned(item) or is_in_baseline(item)]

    # A declaration with an unknown part explains an element only if no other element fits it.
    for declared in owned:
        if isinstance(declared, MatchOne):
            candidates = [item for item in remaining if declared.fits(item) and not is_in_baseline(item)]
            if len(candidates) == 1:
                remaining.remove(candidates[0])

    if len(remaining) == len(actual):
        return actual
    return remaining


def list_shared_lists(record: ResourceState) -> list[PropertyContext]:
    """Return the top-level properties of a resource to which other resources can add."""
    root = get_root_context(record.resource_type)
    return [root.get_child(pattern[0]) for pattern in root.rules.owned_by if len(pattern) == 1]


def list_owning_siblings(
    record: ResourceState, context: ComparisonContext, prop: PropertyContext
) -> list[ResourceState]:
    """Return the stack's resources that declare a part of another resource's property."""
    find_owned = prop.rules.owned_by.get(prop.schema_path)
    if find_owned is None:
        return []

    def count(siblings: Mapping[str, ResourceState]) -> int:
        return len([*find_owned(record, replace(context, siblings=siblings))])

    # What is found even in an empty stack comes from AWS, so a sibling must add to that number.
    by_aws = count({})
    return [sibling for name, sibling in context.siblings.items() if count({name: sibling}) > by_aws]


def _remove_from_fields(
    prop: PropertyContext, expected: Any, actual: Mapping[str, Any], remove: Callable[..., Any]
) -> Mapping[str, Any]:
    if not isinstance(expected, Mapping):
        expected = {}
    remaining = dict(actual)
    for name in _get_sibling_owned_fields(prop) & actual.keys():
        filtered = remove(prop.get_child(name), expected.get(name, ABSENT), actual[name])
        is_emptied = filtered == {} and bool(actual[name])
        if filtered is ABSENT or filtered == [] or is_emptied:
            del remaining[name]
        else:
            remaining[name] = filtered
    if remaining == actual:
        return actual
    return remaining


def _get_sibling_owned_fields(prop: PropertyContext) -> set[str]:
    """Return the fields of an object that are, or contain, a property to which siblings can add."""
    depth = len(prop.schema_path)
    return {path[depth] for path in prop.rules.owned_by if path[:depth] == prop.schema_path != path}


def has_policy_resource(record: ResourceState, context: ComparisonContext) -> bool:
    """Return whether a policy resource in the stack, such as a BucketPolicy, refers to this resource."""
    service = record.resource_type.rpartition("::")[0]
    policies = (name for name in context.by_type if name.startswith(service) and name.endswith("Policy"))
    for other in context.find_by_type(*policies):
        if (other.resource_type, other.physical_id) == (record.resource_type, record.physical_id):
            continue
        if any(_mentions(value, record) for value in other.properties.values()):
            return True
    return False


def _mentions(value: Any, record: ResourceState) -> bool:
    return refers_to(value, record) or any(refers_to(item, record) for item in list_or_empty(value))
