"""Filter out live values that another resource of the stack manages."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.compare.context import Context
from driftwarden.compare.rules import Place
from driftwarden.model import ABSENT, Record
from driftwarden.resources.siblings import EVERYTHING, With, listed, refers

Same = Callable[[Place, Any, Any], bool]


def unexplained(record: Record, context: Context, place: Place, state: Any, aws: Any, covers: Same) -> Any:
    """Return the live value without the parts that sibling resources manage.

    List elements that the baseline also contains are kept. A sibling-managed scalar or object is replaced by
    the baseline's value. If nothing is removed, the `aws` object itself is returned. `matches` checks a live
    value against a template value.
    """
    owner = place.rules.owned_by.get(place.pattern)
    if owner is None:
        return _pruned(record, context, place, state, aws, covers) if isinstance(aws, Mapping) else aws
    owned = list(owner(record, context))
    if not isinstance(aws, list):
        return state if any(covers(place, known, aws) for known in owned) else aws
    if EVERYTHING in owned:
        return aws if place.name in record.properties else state
    if not owned:
        return aws
    ours = listed(state)
    rest = [
        item
        for item in aws
        if any(covers(place.element, known, item) for known in ours)
        or not any(_explains(known, item, place, covers) for known in owned)
    ]
    return aws if len(rest) == len(aws) else rest


def _pruned(
    record: Record, context: Context, place: Place, state: Any, aws: Mapping[str, Any], covers: Same
) -> Mapping[str, Any]:
    ours = state if isinstance(state, Mapping) else {}
    rest = dict(aws)
    for name in _owned_below(place) & aws.keys():
        left = unexplained(record, context, place.member(name), ours.get(name, ABSENT), aws[name], covers)
        if left is ABSENT or left == []:
            del rest[name]
        else:
            rest[name] = left
    return aws if rest == aws else rest


def _owned_below(place: Place) -> set[str]:
    depth = len(place.pattern)
    return {path[depth] for path in place.rules.owned_by if path[:depth] == place.pattern != path}


def has_policy_of_its_own(record: Record, context: Context) -> bool:
    """Return whether a policy resource in the stack, such as a BucketPolicy, refers to this resource."""
    policies = (name for name in context.by_type if name.endswith("Policy"))
    return any(
        _mentions(value, record)
        for other in context.of_type(*policies)
        if other is not record
        for value in other.properties.values()
    )


def _mentions(value: Any, record: Record) -> bool:
    return refers(value, record) or any(refers(item, record) for item in listed(value))


def _explains(known: Any, item: Any, place: Place, covers: Same) -> bool:
    if isinstance(known, With):
        return isinstance(item, Mapping) and item.get(known.member) == known.value
    return covers(place.element, known, item)
