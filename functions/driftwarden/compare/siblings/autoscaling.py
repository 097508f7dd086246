"""Autoscaled properties, which drift only when they leave their declared range."""

from __future__ import annotations

from typing import Any

from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.rules import get_type_rules
from driftwarden.core.model import ResourceState
from driftwarden.resources.schema import SchemaPath
from driftwarden.resources.spec.siblings import SiblingLookup


def is_in_scaling_range(
    record: ResourceState, context: ComparisonContext, pattern: SchemaPath, aws: Any
) -> bool:
    """Return whether a live number is within the range of a scaling resource in any stack."""
    get_ranges = get_type_rules(record.resource_type).autoscaled_by.get(pattern)
    if get_ranges is None or (value := _parse_number(aws)) is None:
        return False
    stacks: tuple[SiblingLookup, ...] = (context, context.other_stacks)
    for low, high in (limits for stack in stacks for limits in get_ranges(record, stack)):
        minimum, maximum = _parse_number(low), _parse_number(high)
        if minimum is not None and maximum is not None and minimum <= value <= maximum:
            return True
    return False


def get_autoscaled_paths(record: ResourceState, context: ComparisonContext) -> tuple[SchemaPath, ...]:
    """Return the paths of the resource's properties that a scaling resource in the stack controls."""
    return tuple(
        pattern
        for pattern, get_ranges in get_type_rules(record.resource_type).autoscaled_by.items()
        if next(get_ranges(record, context), None) is not None
    )


def _parse_number(value: Any) -> float | None:
    try:
        return None if isinstance(value, bool) else float(value)
    except (TypeError, ValueError):
        return None
