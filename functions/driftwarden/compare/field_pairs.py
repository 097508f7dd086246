"""Choose which fields of an expected and a live object to compare, and pair them by name.

Every expected field is paired, with ABSENT if AWS lacks it. A field that is only live is paired if the
expected object is complete: it was read from AWS, or is a document to which AWS adds nothing.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, NamedTuple

from driftwarden.compare.explain import Verdict, trace_rule
from driftwarden.compare.objects import (
    are_both_disabled,
    flatten_api_fields,
    is_new_field,
    replace_deprecated_fields,
)
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.template import TemplateView
from driftwarden.compare.values import ValueComparator
from driftwarden.core.model import ABSENT, Properties, ResourceState


class FieldPair(NamedTuple):
    """The expected and the live value of one field."""

    prop: PropertyContext
    expected: Any
    actual: Any
    expected_parent: Properties


def pair_fields(
    comparator: ValueComparator,
    template: TemplateView,
    prop: PropertyContext,
    expected: Properties,
    actual: Properties,
) -> Iterator[FieldPair]:
    """Yield the expected fields, and then the added ones that count."""
    is_template = not comparator.baseline_read_from_aws
    live_fields = flatten_api_fields(prop, actual)
    expected_fields = flatten_api_fields(prop, expected)
    if is_template:
        expected_fields = replace_deprecated_fields(prop, expected_fields, live_fields)

    is_disabled = not prop.is_free_form and are_both_disabled(prop, expected_fields, live_fields)
    if is_disabled and is_template:
        # AWS may omit the declared settings of a disabled feature.
        expected_fields = {key: value for key, value in expected_fields.items() if key in live_fields}
    yield from _pair_expected_fields(comparator, prop, expected_fields, live_fields)

    is_complete = comparator.baseline_read_from_aws or prop.aws_adds_no_keys
    if is_complete and not is_disabled:
        for field in _pair_added_fields(prop, expected_fields, live_fields):
            if not _is_newer_than_baseline(field.prop, prop, comparator.record, template):
                yield field


def _pair_expected_fields(
    comparator: ValueComparator, prop: PropertyContext, expected: Properties, actual: Properties
) -> Iterator[FieldPair]:
    for key, value in expected.items():
        live_key = _get_live_key(prop, key, actual)
        child = prop.get_child(live_key)
        if comparator.baseline_read_from_aws and live_key != key and live_key not in actual:
            # Report a removed field under the spelling that AWS used, which a restored value has too.
            child = replace(child, path=(*prop.path, key))
        yield FieldPair(child, value, actual.get(live_key, ABSENT), expected_parent=expected)


def _pair_added_fields(
    prop: PropertyContext, expected: Properties, actual: Properties
) -> Iterator[FieldPair]:
    paired_keys = {_get_live_key(prop, key, actual) for key in expected}
    for key, value in actual.items():
        if key not in paired_keys:
            # The baseline may have the field under the schema's spelling.
            expected_value = expected.get(prop.get_schema_name(key), ABSENT)
            yield FieldPair(prop.get_child(key), expected_value, value, expected_parent=expected)


def _get_live_key(prop: PropertyContext, expected_key: str, actual: Properties) -> str:
    if expected_key in actual:
        return expected_key
    return prop.get_schema_name(expected_key)


@trace_rule("The field is newer than the snapshot or capture, so AWS may have added it.", Verdict.NOT_CHECKED)
def _is_newer_than_baseline(
    prop: PropertyContext, parent: PropertyContext, record: ResourceState, template: TemplateView
) -> bool:
    is_new = is_new_field(parent, str(prop.path[-1]), record.schema_date)
    return is_new and template.get_value(prop) is ABSENT
