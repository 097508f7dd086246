"""Decide whether a value that no stack certainly declares may still belong to one.

For example, another stack declares an ingress rule whose `GroupId` is unknown (secret or unresolved). If a
live rule of our group has the same ports and source, its owner is unknown.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from driftwarden.compare.differ.absence import is_unset
from driftwarden.compare.owners.foreign_values import check_candidates, iter_declarations
from driftwarden.compare.owners.shared_property import SharedProperty
from driftwarden.core.answer import NO, Answer
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.core.pairing import ListIndex
from driftwarden.core.property_paths import map_leaves
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.resources.spec.siblings import MatchOne, list_or_empty


def check_additions(shared: SharedProperty, baseline: Properties, live: Properties) -> Answer:
    """Return whether a stack may own an addition that `SharedProperty.exclude` left.

    The answer is unknown or no. It is never yes, because `exclude` removed what has a certain owner.
    """
    expected = shared.get_value(baseline)
    actual = shared.get_value(live)
    own = shared.remove_declared(actual, shared.own_template_value, [shared.differ.context])
    if isinstance(own, list):
        known = ListIndex([*list_or_empty(expected), *list_or_empty(shared.own_template_value)])
        matches = partial(shared.differ.matches_template, shared.prop.element)
        if all(known.has_match(item, matches) for item in own):
            return NO
    elif own in (ABSENT, expected) or is_unset(shared.differ.values, shared.prop, own):
        return NO
    return check_value(shared, own)


def check_value(shared: SharedProperty, value: Any) -> Answer:
    """Answer unknown if a partly unknown, undeployed or unread resource may declare part of it, or no."""
    return check_candidates(shared.differ.context, shared.owner_types, partial(_may_declare, shared, value))


def find_undeployed_owners(shared: SharedProperty, element: Any) -> list[ResourceState]:
    """Return the failed and unfinished resources that may declare an element."""
    others = iter_declarations(shared.differ.context, *shared.owner_types)
    return [
        other for other in others if other.is_deployed.is_unknown and _may_declare(shared, [element], other)
    ]


def iter_partial_elements(shared: SharedProperty, other: ResourceState) -> Iterator[MatchOne]:
    """Yield the partly unknown elements that a resource may add to the property."""
    for properties in _iter_possible_properties(other.properties, shared.differ.record.physical_id):
        stack = shared.differ.context.isolate(replace(other, properties=properties))
        yield from (item for item in shared.find_declarations(stack) if isinstance(item, MatchOne))


def _may_declare(shared: SharedProperty, value: Any, other: ResourceState) -> bool:
    """Return whether a resource would declare a part of `value` once it is deployed and fully known."""
    if other.is_deployed.is_yes and not has_unknown_or_masked([other.properties, other.physical_id]):
        return False
    for properties in _iter_possible_properties(other.properties, shared.differ.record.physical_id):
        stack = shared.differ.context.isolate(replace(other, properties=properties))
        declarations = shared.find_declarations(stack)
        if shared.adds_nothing(declarations):
            continue
        if (
            has_unknown_or_masked(repr(declarations))
            or shared.remove_declared(value, shared.own_template_value, [stack]) != value
        ):
            return True
    return False


def _iter_possible_properties(properties: Properties, target: str) -> Iterator[Properties]:
    """Yield the properties, and then each variant in which one unknown property refers to `target`."""

    def replace_unknown(leaf: Any) -> Any:
        if has_unknown_or_masked(leaf):
            return target
        return leaf

    yield properties
    for name, value in properties.items():
        if has_unknown_or_masked(value):
            yield {**properties, name: map_leaves(try_parse_json(value), replace_unknown)}
            # A whole list, such as `Roles`, can be unknown.
            if isinstance(value, str) and name.endswith("s"):
                yield {**properties, name: [target]}
