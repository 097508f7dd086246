"""Recognize a declared value that AWS returns under another name or in a converted form.

For example, a template gives a database the identifier `Orders`, and RDS stores it as `orders`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.compare.canonical.transform import matches_transform
from driftwarden.compare.canonical.unordered import find_unmatched
from driftwarden.compare.rules import PropertyContext
from driftwarden.core.model import ABSENT, Properties


def is_physical_name(prop: PropertyContext, expected: str, actual: str, physical_id: str, stack: str) -> bool:
    """Return whether a live name is one that the deploy gave the resource.

    Two of these must hold: the property is create-only, the name is a part of the physical id, and the name
    is the declared one after `<stack>-`.
    """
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


def matches_normalized(
    prop: PropertyContext,
    normalize: Callable[[Properties], Any],
    parent: Properties,
    actual: Any,
    *,
    baseline_read_from_aws: bool,
) -> bool:
    """Return whether a live value is what `Prop.normalize` computes from the expected object `parent`.

    A missing value matches if the result is the default, unless the expected value was read from AWS,
    which shows that AWS returns it.
    """
    if actual is ABSENT:
        return not baseline_read_from_aws and prop.is_default(normalize(parent))
    if type(actual) is str:
        actual = actual.strip()
    return bool(normalize(parent) == actual)


def matches_schema_transform(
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
    if are_lists and expected and find_unmatched(expected, actual, _is_named_by) == ([], []):
        return expected
    return actual


def _is_named_by(block: Any, name: Any) -> bool:
    return isinstance(block, Mapping) and name in block.values()
