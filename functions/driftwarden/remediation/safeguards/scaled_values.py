"""Detect a revert that would undo what autoscaling has set, such as the capacity of a DynamoDB index."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.schema import SchemaPath


def changes_scaled_value(
    desired: Mapping[str, Any], live: Properties, pattern: SchemaPath, is_scaled: Callable[[Any], bool]
) -> bool:
    """Return whether the revert changes an autoscaled value. `*` in `pattern` is a DynamoDB index."""
    target = dict(_iter_values(desired, pattern, ()))
    current = dict(_iter_values(live, pattern, ()))
    return any(
        target[location] != current[location]
        for location in target.keys() & current.keys()
        if "*" not in pattern or is_scaled({"IndexName": location[pattern.index("*")]})
    )


def _iter_values(
    value: Any, pattern: SchemaPath, location: tuple[Any, ...]
) -> Iterator[tuple[tuple[Any, ...], Any]]:
    """Yield (location, value) for each match of a schema path. List elements are keyed by IndexName."""
    if not pattern:
        yield location, value
    elif pattern[0] == "*":
        if not isinstance(value, list):
            return
        for item in value:
            name = None
            if isinstance(item, Mapping):
                name = item.get("IndexName")
            yield from _iter_values(item, pattern[1:], (*location, name))
    elif isinstance(value, Mapping) and value.get(pattern[0], ABSENT) is not ABSENT:
        yield from _iter_values(value[pattern[0]], pattern[1:], (*location, pattern[0]))
