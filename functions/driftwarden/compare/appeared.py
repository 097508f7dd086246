"""Find undeclared values: live values that a user added outside the template."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.compare import names
from driftwarden.compare.canonical.arns import ARN
from driftwarden.compare.canonical.document import parsed
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.canonical.tags import tags
from driftwarden.compare.differ import Differ
from driftwarden.compare.rules import ANY, Place
from driftwarden.compare.unanswered import is_hollow
from driftwarden.compare.values import is_off
from driftwarden.model import ABSENT, Change


def appeared_in(differ: Differ, live: Mapping[str, Any]) -> Iterator[Change]:
    """Yield a change for each user-added live value that the baseline does not contain.

    A value is user-added if AWS never sets that property, or if it differs from the documented default. With
    an observed baseline only top-level properties are checked, because nested additions are already reported
    as drift. With a template baseline nested fields are checked too.
    """
    alternates = differ.root.rules.alternates
    for key, aws in live.items():
        place = differ.root.member(key)
        if key in differ.baseline:
            if not differ.observed:
                yield from _members(differ, place, differ.baseline[key], aws)
        elif key not in differ.record.properties and key not in map(alternates.get, differ.baseline):
            yield from _appeared(differ, place, live, aws)


def _appeared(differ: Differ, place: Place, around: Mapping[str, Any], aws: Any) -> Iterator[Change]:
    """Yield the user-added parts of an undeclared value. `parent` is the live object that contains it."""
    filled = place.rules.filled.get(place.pattern, ABSENT)
    if is_hollow(aws) or (filled is not ABSENT and differ.covers(place, filled, aws)):
        return
    if _is_somebodys(differ, place, around, aws):
        yield from differ.appeared(place, ABSENT, aws)
    elif not differ.observed:
        yield from _members(differ, place, {}, aws)


def _is_somebodys(differ: Differ, place: Place, around: Mapping[str, Any], aws: Any) -> bool:
    if (differ.values.is_tags(place) and tags(aws)) or place.pattern in place.rules.users_own:
        return True
    default = _default(place, around)
    if default is not ABSENT:
        return not differ.covers(place, default, aws)
    policy = parsed(aws)
    if is_policy(policy):
        return bool(policy["Statement"])
    return not differ.observed and _is_configured(differ, place, aws)


def _default(place: Place, around: Mapping[str, Any]) -> Any:
    """Return the property's default value, or ABSENT if it is unknown.

    Schema defaults are used only for mutable top-level properties. A nested default may apply only when its
    parent is declared, and a create-only property cannot have changed.
    """
    default, usual = place.default_in(around), place.shape.default
    by_schema = len(place.path) == 1 and not place.create_only and isinstance(usual, str | int | float)
    return usual if default is ABSENT and by_schema else default


def _is_configured(differ: Differ, place: Place, aws: Any) -> bool:
    """Return whether the value differs from what AWS reports for an unconfigured property.

    Objects are excluded because their fields are checked individually. Placement properties, such as subnets,
    are excluded because AWS always fills them in.
    """
    block = isinstance(aws, Mapping) and bool(place.shape.properties)
    if block or place.create_only or ANY in place.pattern or names.PLACED.search(place.name):
        return False
    if isinstance(aws, str) and names.OWN_KEY.search(aws):
        return False
    usual = place.rules.usual.get(place.pattern, ())
    if not usual or aws is False:
        return _is_chosen(place, aws)
    return not any(differ.covers(place, ABSENT if is_hollow(one) else one, aws) for one in usual)


def _is_chosen(place: Place, aws: Any) -> bool:
    """Return whether the value is of a kind that services do not set by default.

    These are collections (except lists of enum values), ARNs of customer resources, enabled opt-in flags, and
    a stopped resource status.
    """
    if isinstance(aws, Mapping) and is_off(aws):
        return False
    if isinstance(aws, list | Mapping):
        return not all(isinstance(item, str) and names.WORD.fullmatch(item) for item in aws)
    if isinstance(aws, str):
        if _is_its_state(place):
            return aws.lower() in names.STOPPED
        found = ARN.fullmatch(aws)
        return found is not None and found["account"] != "" and not _is_services_own(found)
    return aws is True and names.SWITCHED_ON.search(place.name) is not None


def _is_its_state(place: Place) -> bool:
    """Return whether this enum is the whole resource's status, such as `State` or a flow's `FlowStatus`."""
    found = names.STANDING.fullmatch(place.name) if len(place.path) == 1 and place.shape.caseless else None
    return found is not None and place.rules.name.endswith(found[1])


def _is_services_own(arn: re.Match[str]) -> bool:
    """Match service-linked roles and all KMS keys; an ARN does not show whether a key is AWS managed."""
    return arn["service"] == "kms" or arn["resource"].startswith("role/aws-service-role/")


def _members(differ: Differ, place: Place, state: Any, aws: Any) -> Iterator[Change]:
    """Yield undeclared object fields, and undeclared entries of maps that AWS never adds to."""
    if state == aws:
        return
    if isinstance(state, list) and isinstance(aws, list):
        if _has_more_inside(differ, place.element, state, aws):
            yield Change(path=place.path, state=state, aws=aws)
        return
    if place.free or not (isinstance(state, Mapping) and isinstance(aws, Mapping)):
        return
    adds = place.shape.free_map and bool(state) and place.pattern in place.rules.users_own
    for key, value in aws.items():
        inner = place.member(key)
        if key in state:
            yield from _members(differ, inner, state[key], value)
        elif place.shape.properties and key not in place.shape.properties:
            continue  # API-only field that a template cannot declare
        elif not is_hollow(value) and not differ.is_aws_business(inner, ABSENT):
            yield from (Change(path=inner.path, aws=value),) if adds else _appeared(differ, inner, aws, value)


def _has_more_inside(differ: Differ, place: Place, state: list[Any], aws: list[Any]) -> bool:
    """Check declared list elements for user-added fields. Extra elements are already reported as drift."""
    for element in aws:
        ours = next((item for item in state if differ.covers(place, item, element)), None)
        if ours is not None and next(_members(differ, place, ours, element), None) is not None:
            return True
    return False
