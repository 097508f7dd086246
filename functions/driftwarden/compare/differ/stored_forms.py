"""Recognize a declared value that AWS returns under another name or in a converted form.

For example, a template gives a database the identifier `Orders`, and RDS stores it as `orders`.
"""

from collections.abc import Mapping
from typing import Any

from driftwarden.compare.declared.template import TemplateView
from driftwarden.compare.values.equivalence import ValueComparator
from driftwarden.compare.values.string_rules import allows_version_prefix
from driftwarden.core.model import ABSENT, Properties
from driftwarden.core.pairing import match_in_any_order
from driftwarden.properties.canonical.text import is_version_prefix
from driftwarden.properties.canonical.transform import matches_transform
from driftwarden.properties.rules.explain import trace_rule
from driftwarden.properties.rules.properties import PropertyContext


@trace_rule("The name is the recorded physical name, or the declared name with the stack's prefix.")
def is_physical_name(comparator: ValueComparator, prop: PropertyContext, expected: Any, actual: Any) -> bool:
    """Return whether a live name is one that the deploy gave the resource.

    Two of these must hold: the property is create-only, the name is a part of the physical id, and the name
    is the declared one after `<stack>-`.
    """
    if comparator.baseline_read_from_aws or not (isinstance(expected, str) and isinstance(actual, str)):
        return False

    physical_id = comparator.record.physical_id
    stack = comparator.context.stack
    id_parts = {
        physical_id,
        *physical_id.split("|"),
        physical_id.rsplit("/", 1)[-1],
        physical_id.rsplit(":", 1)[-1],
    }
    if prop.create_only and actual in id_parts:
        return True
    if not stack or f"{stack}-{expected}".lower() != actual.lower():
        return False
    return prop.create_only or actual in id_parts


@trace_rule("AWS upgraded the version within the range that the template declares.")
def is_within_declared_version(
    comparator: ValueComparator, template: TemplateView, prop: PropertyContext, actual: Any
) -> bool:
    """Match an upgrade such as from 8.0.35 in the baseline to 8.0.36, if the template declares 8.0."""
    if not (comparator.baseline_read_from_aws and allows_version_prefix(prop)):
        return False
    declared = template.get_value(prop)
    return isinstance(declared, str) and isinstance(actual, str) and is_version_prefix(declared, actual)


@trace_rule("The live value is the service's normalized form of the declared value.")
def is_normalized_by_service(
    comparator: ValueComparator,
    prop: PropertyContext,
    parent: Properties,
    actual: Any,
    *,
    baseline: Properties,
) -> bool:
    """Return whether the spec, or else the schema, derives the live value from the expected `parent`."""
    normalize = prop.spec.normalize
    is_template = not comparator.baseline_read_from_aws
    if normalize is None:
        # A value that was read from AWS has already been transformed.
        return is_template and _matches_schema_transform(prop, parent, baseline, actual)
    if actual is ABSENT:
        # AWS may omit a default, but not one that it returned before.
        return is_template and prop.is_default(normalize(parent))
    if type(actual) is str:
        actual = actual.strip()
    return bool(normalize(parent) == actual)


def _matches_schema_transform(
    prop: PropertyContext, parent: Properties, baseline: Properties, actual: Any
) -> bool:
    """Return whether a live value is the result of a `propertyTransform` of the registry schema."""
    expressions = prop.rules.schema.transforms.get(prop.schema_path)
    if expressions is None:
        return False
    if isinstance(actual, bool) and isinstance(parent.get(prop.name), bool):
        return False
    if matches_transform(expressions, parent, actual):
        return True

    # Transforms are relative to the parent or to the root; the latter name the top-level property.
    root_expressions = [expression for expression in expressions if prop.schema_path[0] in expression]
    return matches_transform(root_expressions, baseline, actual)


def get_alternate_value(root: PropertyContext, key: str, expected: Any, live: Properties) -> Any:
    """Return the live value of a top-level property that AWS reports under another name, or ABSENT.

    Returns `expected` if AWS lists just the names of the objects in `expected`.
    """
    actual = live.get(root.rules.alternate_names.get(key, ""), ABSENT)
    are_lists = isinstance(expected, list) and isinstance(actual, list)
    if are_lists and expected and match_in_any_order(expected, actual, _is_named_by):
        return expected
    return actual


def _is_named_by(block: Any, name: Any) -> bool:
    return isinstance(block, Mapping) and name in block.values()
