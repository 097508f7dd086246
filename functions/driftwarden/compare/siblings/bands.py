"""Autoscaled properties, which drift only when they leave their declared range."""

from __future__ import annotations

from typing import Any

from driftwarden.compare.context import Context
from driftwarden.compare.rules import rules_of
from driftwarden.model import Record
from driftwarden.schema import SchemaPath


def in_band(record: Record, context: Context, pattern: SchemaPath, aws: Any) -> bool:
    """Return whether a live number is within the range of a scaling resource in the stack."""
    bands = rules_of(record.resource_type).moved_by.get(pattern)
    if bands is None or (value := _number(aws)) is None:
        return False
    for low, high in bands(record, context):
        lowest, highest = _number(low), _number(high)
        if lowest is not None and highest is not None and lowest <= value <= highest:
            return True
    return False


def moved(record: Record, context: Context) -> tuple[SchemaPath, ...]:
    """Return the paths of the resource's properties that a scaling resource in the stack controls."""
    return tuple(
        pattern
        for pattern, bands in rules_of(record.resource_type).moved_by.items()
        if next(bands(record, context), None) is not None
    )


def _number(value: Any) -> float | None:
    try:
        return None if isinstance(value, bool) else float(value)
    except (TypeError, ValueError):
        return None
