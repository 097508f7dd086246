"""Decide whether a value is equivalent to a missing one.

For example, a template declares `FifoQueue: false`, and SQS returns no such attribute. That is not drift.
"""

from collections.abc import Mapping
from typing import Any

from driftwarden.compare.values.equivalence import ValueComparator
from driftwarden.core.model import ABSENT, UNKNOWN, ResourceState, SecretText
from driftwarden.core.property_paths import is_within
from driftwarden.properties.canonical.scalars import stringify_scalar
from driftwarden.properties.rules.blocks import is_disabled, is_empty
from driftwarden.properties.rules.explain import Verdict, trace_rule
from driftwarden.properties.rules.properties import PropertyContext


@trace_rule("The value is empty, is the default, or has only tags that AWS generates.", Verdict.DEFAULT)
def is_unset(comparator: ValueComparator, prop: PropertyContext, value: Any) -> bool:
    """Return whether a value is empty, is the default, or contains only AWS-generated tags."""
    if value is None:
        return True
    if is_empty(value) and not prop.aws_adds_no_keys:
        return True
    if prop.is_default(value):
        return True
    return (value == "" and not prop.is_free_form) or comparator.has_no_user_tags(prop, value)


def is_omitted(prop: PropertyContext, actual: Any) -> bool:
    """Return whether AWS gave no value. An empty structure or an empty unreadable property counts as none."""
    is_placeholder = is_empty(actual) and bool(prop.shape.properties or prop.never_read_back)
    return actual is ABSENT or is_placeholder


def is_confirmed_absent(record: ResourceState, prop: PropertyContext, actual: Any) -> bool:
    """Return whether a value was removed, although its expected content (a secret, say) is UNKNOWN."""
    # An unknown template value may be `AWS::NoValue` or empty, so its absence proves nothing.
    is_unknown = any(value.path == prop.path for value in record.unknown_values)
    is_missing = actual is ABSENT or actual is None
    return is_missing and not prop.never_read_back and not is_unknown


def may_be_missing(comparator: ValueComparator, prop: PropertyContext, expected: Any) -> bool:
    """Return whether it is no drift that AWS did not return an expected value."""
    if _is_equivalent_to_absent(comparator, prop, expected):
        return True
    return _is_required_scalar(comparator, prop, expected)


def _is_equivalent_to_absent(comparator: ValueComparator, prop: PropertyContext, expected: Any) -> bool:
    """Return whether the recorded value `expected` matches a property that AWS did not return."""
    if is_unset(comparator, prop, expected):
        return True
    if isinstance(expected, SecretText) and prop.never_read_back and _may_be_omitted(prop):
        return True
    if _is_uncovered(comparator, prop) or _is_optional_in_response(prop):
        return True
    # AWS never returns some template values. It did return a captured value, so its loss counts.
    if not comparator.baseline_read_from_aws:
        if _may_be_omitted(prop) or _is_ignored(comparator, prop):
            return True
        if _is_false_flag(prop, expected) or _is_reset_value(prop, expected):
            return True

    if isinstance(expected, Mapping) and not prop.shape.is_map and not prop.is_free_form:
        return _has_only_defaults(comparator, prop, expected)
    return False


@trace_rule("Driftwarden does not read this property.", Verdict.NOT_CHECKED)
def _is_uncovered(comparator: ValueComparator, prop: PropertyContext) -> bool:
    # A captured value shows that AWS returns the field, even if the schema lacks it.
    return prop.is_unread or (prop.is_unknown_field and not comparator.baseline_read_from_aws)


@trace_rule("Another field determines this value, and AWS does not always return it.")
def _is_optional_in_response(prop: PropertyContext) -> bool:
    return prop.spec.may_be_omitted


@trace_rule(
    "AWS omits write-only properties, and Cloud Control may omit create-only and deprecated ones.",
    Verdict.NOT_CHECKED,
)
def _may_be_omitted(prop: PropertyContext) -> bool:
    if prop.never_read_back:
        return True
    proves_removal = prop.is_read_from_service and not is_within(prop.schema_path, prop.rules.immutable)
    return (prop.create_only or prop.deprecated) and not proves_removal


@trace_rule(
    "AWS ignores this property when it is combined with the template's other properties.", Verdict.NOT_CHECKED
)
def _is_ignored(comparator: ValueComparator, prop: PropertyContext) -> bool:
    is_ignored = prop.spec.ignored_if
    return is_ignored is not None and is_ignored(comparator.record.properties)


@trace_rule("AWS omits flags that are false.", Verdict.DEFAULT)
def _is_false_flag(prop: PropertyContext, expected: Any) -> bool:
    """Match a false flag, unless its default is true: a missing flag then means true."""
    if isinstance(expected, Mapping | list) or prop.is_free_form:
        return False
    disabled = expected is False or (
        prop.shape.json_types == ("boolean",) and str(expected).lower() == "false"
    )
    return disabled and prop.get_initial_value() not in (True, "true")


@trace_rule("AWS omits the declared value, which is the default or clears the setting.", Verdict.DEFAULT)
def _is_reset_value(prop: PropertyContext, expected: Any) -> bool:
    known = (prop.get_default(), prop.spec.reset_value)
    return any(
        value is not ABSENT and stringify_scalar(value) == stringify_scalar(expected) for value in known
    )


@trace_rule(
    "A required field cannot have been removed, so AWS omitted it from the response.", Verdict.NOT_CHECKED
)
def _is_required_scalar(comparator: ValueComparator, prop: PropertyContext, expected: Any) -> bool:
    """Return whether the recorded value `expected` is a scalar that the schema requires."""
    is_scalar = not isinstance(expected, Mapping | list)
    return (
        is_scalar and not comparator.baseline_read_from_aws and not prop.is_free_form and prop.shape.required
    )


@trace_rule("The object is disabled, or contains only defaults and write-only values.")
def _has_only_defaults(
    comparator: ValueComparator, prop: PropertyContext, expected: Mapping[str, Any]
) -> bool:
    if prop.spec.enabled_by_presence:
        return False
    if is_disabled(expected) and not prop.shape.required:
        return True
    for key, value in expected.items():
        child = prop.get_child(key)
        if isinstance(value, SecretText) or value is UNKNOWN:
            return False
        switched_off = value is False and key.endswith("Enabled")
        if not switched_off and not _is_equivalent_to_absent(comparator, child, value):
            return False
    return True
