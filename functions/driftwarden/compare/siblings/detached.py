"""Remove from the baseline the undeclared attachments that cdkd captured and that no longer exist.

cdkd captures every rule or policy on a resource, including those of other stacks and those added by hand.
Restoring one that the stack does not declare would grant access that its owner revoked.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import reduce
from typing import Any

from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.rules import PropertyContext, get_type_rules
from driftwarden.compare.siblings.owned import remove_sibling_values
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.core.property_paths import get_value, overlaps, replace_value
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty


def drop_detached(
    record: ResourceState, baseline: Properties, live: Properties, context: ComparisonContext
) -> ResourceState:
    """Remove the captured rules and policies that the stack does not declare and AWS no longer has.

    Declared and accepted lists are left as they are.

    Args:
        record: The resource's state.
        baseline: Its observed properties with dynamic references resolved.
        live: Properties read from AWS.
        context: The stack, whose other resources may declare an element.

    Returns:
        A copy with reduced observed properties, or `record` itself if nothing was removed.
    """
    accepted = [acceptance.path for acceptance in record.acceptances]
    for path in get_type_rules(record.resource_type).detachable:
        captured, actual = (list_or_empty(get_value(side, path)) for side in (baseline, live))
        is_chosen = get_value(record.properties, path) is not ABSENT or overlaps(path, accepted)
        if is_chosen or all(item in actual for item in captured):
            continue
        differ = ResourceDiffer.from_record(record, baseline, context)
        prop = reduce(PropertyContext.get_child, path, differ.root)
        if detached := set(_find_detached(differ, prop, captured, actual)):
            kept = [item for i, item in enumerate(get_value(record.baseline, path)) if i not in detached]
            record = replace(record, observed=replace_value(record.baseline, path, kept))
    return record


def _find_detached(
    differ: ResourceDiffer, prop: PropertyContext, captured: list[Any], actual: list[Any]
) -> Iterator[int]:
    """Yield the indexes of the missing elements that neither a sibling declares nor AWS created."""
    initial = prop.rules.service_defaults.get(prop.pattern)
    defaults = list_or_empty(initial(differ.baseline) if callable(initial) else initial)
    unowned = remove_sibling_values(
        differ.record, differ.context, prop, [], captured, differ.matches_template
    )
    for index, item in enumerate(captured):
        if (
            item in unowned
            and not any(differ.matches_template(prop.element, default, item) for default in defaults)
            and not any(_is_same_element(differ, prop, item, other) for other in actual)
        ):
            yield index


def _is_same_element(differ: ResourceDiffer, prop: PropertyContext, captured: Any, actual: Any) -> bool:
    """Return whether two elements are the same attachment, even if it was edited.

    A revert must restore an edited element, not delete it as an addition.
    """
    if isinstance(kind := prop.declared_kind, KeyedList):
        return all(get_path(captured, key) == get_path(actual, key) for key in kind.key_fields)
    if isinstance(captured, Mapping) and isinstance(actual, Mapping):
        if "Id" in captured and captured["Id"] == actual.get("Id"):
            return True
        captured, actual = ({**item, "Description": ""} for item in (captured, actual))
    return differ.is_equivalent(prop.element, captured, actual)
