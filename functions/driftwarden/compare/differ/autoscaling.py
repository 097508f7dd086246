"""Autoscaled properties, which drift only when they leave their declared range."""

from collections.abc import Iterator
from typing import Any

from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.resources.schema.types import SchemaPath
from driftwarden.resources.spec.siblings import ChainedLookup, ScalingRange, SiblingLookup
from driftwarden.severity.values import parse_number


def is_in_scaling_range(
    record: ResourceState, context: ComparisonContext, schema_path: SchemaPath, actual: Any, element: Any
) -> bool:
    """Return whether a live number is within the range of a scaling resource in any stack.

    `element` is the list element that contains the number, if any.
    """
    if (value := parse_number(actual)) is None:
        return False

    # The resource's own stack comes first, so that the others are read only if needed.
    stacks: tuple[SiblingLookup, ...] = (context, ChainedLookup(context, context.other_stacks))
    for stack in stacks:
        for bounds in _find_ranges(record, stack, schema_path, element):
            minimum = parse_number(bounds.minimum)
            maximum = parse_number(bounds.maximum)
            if minimum is not None and maximum is not None and minimum <= value <= maximum:
                return True
    return False


def get_autoscaled_paths(record: ResourceState, context: ComparisonContext) -> tuple[SchemaPath, ...]:
    """Return the paths of the resource's properties that a scaling resource in the stack controls."""
    return tuple(
        schema_path
        for schema_path, get_ranges in get_type_rules(record.resource_type).autoscaled_by.items()
        if next(get_ranges(record, context), None) is not None
    )


def is_element_scaled(
    record: ResourceState, context: ComparisonContext, schema_path: SchemaPath, element: Any
) -> bool:
    """Return whether auto scaling controls a number in one list element, such as an index's capacity.

    Args:
        record: The resource's state.
        context: Supplies the scaling resources.
        schema_path: Schema path of the number, with `*` for the list index.
        element: The list element that contains the number.
    """
    return any(_find_ranges(record, context, schema_path, element))


def _find_ranges(
    record: ResourceState, context: SiblingLookup, schema_path: SchemaPath, element: Any
) -> Iterator[ScalingRange]:
    """Yield the ranges that apply to a number, given the list element that contains it."""
    get_ranges = get_type_rules(record.resource_type).autoscaled_by.get(schema_path)
    if get_ranges is None:
        return
    for bounds in get_ranges(record, context):
        if bounds.applies_to(element):
            yield bounds
