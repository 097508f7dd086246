"""Find undeclared values: live values that a user added outside the template."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.compare import name_rules
from driftwarden.compare.canonical.arns import ARN
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.canonical.tags import normalize_tags
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.rules import WILDCARD, PropertyContext
from driftwarden.compare.unreturned import is_deeply_empty
from driftwarden.compare.values import is_disabled
from driftwarden.core.model import ABSENT, Change


def find_undeclared(differ: ResourceDiffer, live: Mapping[str, Any]) -> Iterator[Change]:
    """Yield a change for each user-added live value that the baseline does not contain.

    A value is user-added if AWS never sets that property, or if it differs from the documented default. With
    an observed baseline only top-level properties are checked, because nested additions are already reported
    as drift. With a template baseline nested fields are checked too.
    """
    alternates = differ.root.rules.alternates
    for key, aws in live.items():
        prop = differ.root.get_child(key)
        if key in differ.baseline:
            if not differ.observed:
                yield from _find_undeclared_fields(differ, prop, differ.baseline[key], aws)
        elif key not in differ.record.properties and key not in map(alternates.get, differ.baseline):
            yield from _find_undeclared_at(differ, prop, live, aws)


def _find_undeclared_at(
    differ: ResourceDiffer, prop: PropertyContext, parent: Mapping[str, Any], aws: Any
) -> Iterator[Change]:
    """Yield the user-added parts of an undeclared value. `parent` is the live object that contains it."""
    service_value = prop.rules.service_defaults.get(prop.pattern, ABSENT)
    if is_deeply_empty(aws) or (
        service_value is not ABSENT and differ.matches_template(prop, service_value, aws)
    ):
        return
    if _is_user_added(differ, prop, parent, aws):
        yield from differ.diff_undeclared(prop, ABSENT, aws)
    elif not differ.observed:
        yield from _find_undeclared_fields(differ, prop, {}, aws)


def _is_user_added(
    differ: ResourceDiffer, prop: PropertyContext, parent: Mapping[str, Any], aws: Any
) -> bool:
    if (differ.values.is_tags(prop) and normalize_tags(aws)) or prop.pattern in prop.rules.never_defaulted:
        return True
    default = _get_default(prop, parent)
    if default is not ABSENT:
        return not differ.matches_template(prop, default, aws)
    policy = try_parse_json(aws)
    if is_policy(policy):
        return bool(policy["Statement"])
    return not differ.observed and _is_configured(differ, prop, aws)


def _get_default(prop: PropertyContext, parent: Mapping[str, Any]) -> Any:
    """Return the property's default value, or ABSENT if it is unknown.

    Schema defaults are used only for mutable top-level properties. A nested default may apply only when its
    parent is declared, and a create-only property cannot have changed.
    """
    default, schema_default = prop.get_default(parent), prop.shape.default
    use_schema_default = (
        len(prop.path) == 1 and not prop.create_only and isinstance(schema_default, str | int | float)
    )
    return schema_default if default is ABSENT and use_schema_default else default


def _is_configured(differ: ResourceDiffer, prop: PropertyContext, aws: Any) -> bool:
    """Return whether the value differs from what AWS reports for an unconfigured property.

    Objects are excluded because their fields are checked individually. Placement properties, such as subnets,
    are excluded because AWS always fills them in.
    """
    is_object = isinstance(aws, Mapping) and bool(prop.shape.properties)
    if is_object or prop.create_only or WILDCARD in prop.pattern or name_rules.PLACEMENT.search(prop.name):
        return False
    if isinstance(aws, str) and name_rules.AWS_MANAGED_KEY.search(aws):
        return False
    unconfigured_values = prop.rules.unconfigured_values.get(prop.pattern, ())
    if not unconfigured_values or aws is False:
        return _looks_user_configured(prop, aws)
    return not any(
        differ.matches_template(prop, ABSENT if is_deeply_empty(value) else value, aws)
        for value in unconfigured_values
    )


def _looks_user_configured(prop: PropertyContext, aws: Any) -> bool:
    """Return whether the value is of a kind that services do not set by default.

    These are collections (except lists of enum values), ARNs of customer resources, enabled opt-in flags, and
    a stopped resource status.
    """
    if isinstance(aws, Mapping) and is_disabled(aws):
        return False
    if isinstance(aws, list | Mapping):
        return not all(isinstance(item, str) and name_rules.ENUM_VALUE.fullmatch(item) for item in aws)
    if isinstance(aws, str):
        if _is_resource_status(prop):
            return aws.lower() in name_rules.STOPPED_VALUES
        match = ARN.fullmatch(aws)
        return match is not None and match["account"] != "" and not _may_be_service_owned(match)
    return aws is True and name_rules.OPT_IN_FLAG.search(prop.name) is not None


def _is_resource_status(prop: PropertyContext) -> bool:
    """Return whether this enum is the whole resource's status, such as `State` or a flow's `FlowStatus`."""
    match = (
        name_rules.RESOURCE_STATUS.fullmatch(prop.name)
        if len(prop.path) == 1 and prop.shape.case_insensitive
        else None
    )
    return match is not None and prop.rules.name.endswith(match[1])


def _may_be_service_owned(arn: re.Match[str]) -> bool:
    """Match service-linked roles and all KMS keys; an ARN does not show whether a key is AWS managed."""
    return arn["service"] == "kms" or arn["resource"].startswith("role/aws-service-role/")


def _find_undeclared_fields(
    differ: ResourceDiffer, prop: PropertyContext, state: Any, aws: Any
) -> Iterator[Change]:
    """Yield undeclared object fields, and undeclared entries of maps that AWS never adds to."""
    if state == aws:
        return
    if isinstance(state, list) and isinstance(aws, list):
        if _has_undeclared_in_elements(differ, prop.element, state, aws):
            yield Change(path=prop.path, state=state, aws=aws)
        return
    if prop.free or not (isinstance(state, Mapping) and isinstance(aws, Mapping)):
        return
    is_user_map = prop.shape.is_map and bool(state) and prop.pattern in prop.rules.never_defaulted
    for key, value in aws.items():
        child = prop.get_child(key)
        if key in state:
            yield from _find_undeclared_fields(differ, child, state[key], value)
        elif prop.shape.properties and key not in prop.shape.properties:
            continue  # API-only field that a template cannot declare
        elif not is_deeply_empty(value) and not differ.is_aws_managed(child, ABSENT):
            yield from (
                (Change(path=child.path, aws=value),)
                if is_user_map
                else _find_undeclared_at(differ, child, aws, value)
            )


def _has_undeclared_in_elements(
    differ: ResourceDiffer, prop: PropertyContext, state: list[Any], aws: list[Any]
) -> bool:
    """Check declared list elements for user-added fields. Extra elements are already reported as drift."""
    for element in aws:
        declared_element = next(
            (item for item in state if differ.matches_template(prop, item, element)), None
        )
        if (
            declared_element is not None
            and next(_find_undeclared_fields(differ, prop, declared_element, element), None) is not None
        ):
            return True
    return False
