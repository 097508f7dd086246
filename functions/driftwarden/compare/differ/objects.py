"""Rules that apply to an object, tag map or policy as a whole, before its fields are compared."""

from collections.abc import Iterable, Iterator, Mapping
from datetime import date
from typing import Any

from driftwarden.compare.values.equivalence import ValueComparator
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Properties
from driftwarden.properties.canonical.equality import is_canonically_equal
from driftwarden.properties.rules.blocks import has_enabled_false, is_empty
from driftwarden.properties.rules.explain import Verdict, record_decision
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.schema.store import was_path_known


def flatten_api_fields(prop: PropertyContext, value: Mapping[str, Any]) -> Mapping[str, Any]:
    """Replace fields that only the service API has with their template equivalents.

    For example, S3 nests a lifecycle rule's conditions: `{Filter: {Prefix: logs}}` becomes `{Prefix: logs}`.
    """
    for key in sorted(value.keys() - prop.shape.properties.keys()):
        convert = prop.rules.field_converters.get((*prop.schema_path, key))
        if convert and isinstance(value[key], Mapping):
            other_fields = {name: item for name, item in value.items() if name != key}
            value = {**other_fields, **convert(value[key])}
    return value


def replace_deprecated_fields(prop: PropertyContext, expected: Properties, actual: Properties) -> Properties:
    """Replace deprecated template fields with the fields that the service returns instead.

    For example, `{Transition: x}` in a lifecycle rule becomes `{Transitions: [x]}`. A field stays if AWS
    still returns it. If the template also declares the replacement, the declared one wins.
    """
    deprecated = set()
    replacements: dict[str, Any] = {}
    for key, value in expected.items():
        convert = prop.rules.field_converters.get((*prop.schema_path, key))
        if convert and is_empty(actual.get(key)):
            deprecated.add(key)
            replacements.update(convert(value))

    if not deprecated:
        return expected
    return replacements | {key: value for key, value in expected.items() if key not in deprecated}


def is_new_field(prop: PropertyContext, name: str, schema_date: date) -> bool:
    """Return whether AWS may have introduced a field of the object `prop` after `schema_date`.

    A field is new if the schemas of that date lacked it. There are two exceptions: a key of a map or
    document, which the user chooses, and a field outside the schema that our own rules for the type describe.
    """
    path = (*prop.schema_path, prop.get_schema_name(name))
    has_fixed_fields = bool(prop.shape.properties) and not (prop.is_free_form or prop.aws_adds_no_keys)
    if not has_fixed_fields or was_path_known(prop.rules.schema.name, path, schema_date):
        return False
    is_known_api_field = path[-1] not in prop.shape.properties and path in prop.rules.property_specs
    return not is_known_api_field


def selects_other_variant(expected: Mapping[str, Any], actual: Mapping[str, Any]) -> bool:
    """Return whether two single-key objects select different variants, such as `Allow: {}` and `Block: {}`.

    Everywhere else, an empty object is equivalent to a missing one.
    """
    both = (*expected.values(), *actual.values())
    is_union = len(expected) == len(actual) == 1 and all(isinstance(value, Mapping) for value in both)
    return is_union and expected.keys() != actual.keys() and {} in both


def are_both_disabled(prop: PropertyContext, expected: Mapping[str, Any], actual: Mapping[str, Any]) -> bool:
    """Return whether both objects are disabled. AWS then returns their other fields inconsistently.

    This applies only if the expected object has no nested objects or lists.
    """
    is_flat = not any(isinstance(value, Mapping | list) for value in expected.values())
    # The flag can be named after its object: `SSESpecification` has `SSEEnabled`.
    own_flag = prop.name.removesuffix("Specification") + "Enabled"
    return is_flat and all(
        has_enabled_false(side) or side.get(own_flag) is False for side in (expected, actual)
    )


def diff_tag_maps(
    comparator: ValueComparator, prop: PropertyContext, expected: Properties, actual: Properties
) -> Iterator[Difference]:
    """Yield a difference for each user-defined tag that was added, changed or removed."""
    keys = comparator.get_user_tags(prop, {**expected, **actual}) or ()
    for key in _iter_differing_keys(prop, keys, expected, actual):
        yield _build_difference(prop, key, expected, actual)


def diff_policies(
    comparator: ValueComparator, prop: PropertyContext, expected: Properties, actual: Properties
) -> Iterator[Difference]:
    """Yield the fields of an IAM policy that differ in meaning, with their original values."""
    expected_policy, live_policy = comparator.normalize_policies(expected, actual)
    for key in _iter_differing_keys(prop, expected_policy | live_policy, expected_policy, live_policy):
        yield _build_difference(prop, key, expected, actual)


def _iter_differing_keys(
    prop: PropertyContext, keys: Iterable[str], expected: Properties, actual: Properties
) -> Iterator[str]:
    """Yield the keys whose values differ, and record the others for the `explain` command."""
    for key in keys:
        values = [expected.get(key, ABSENT), actual.get(key, ABSENT)]
        if is_canonically_equal(*values):
            record_decision(
                (*prop.path, key), values, Verdict.EXPLAINED, "The canonical forms of both values are equal."
            )
        else:
            yield key


def _build_difference(
    prop: PropertyContext, key: str, expected: Properties, actual: Properties
) -> Difference:
    return Difference(
        path=(*prop.path, key), expected=expected.get(key, ABSENT), live=actual.get(key, ABSENT)
    )
