"""Look up template values while comparing against an observed baseline."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from driftwarden.compare.rules import WILDCARD, PropertyContext
from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.core.property_paths import get_value, map_leaves
from driftwarden.core.unknown_values import UNKNOWN_PREFIX
from driftwarden.resources.schema import SchemaPath


@dataclass(frozen=True, slots=True)
class TemplateView:
    """The template's declaration of a resource or of one list element.

    `depth` is the length of the list's path, or 0 for a whole resource.
    """

    declared: Any
    depth: int = 0

    def get_value(self, prop: PropertyContext) -> Any:
        """Return the declared value of a property, or ABSENT. Does not descend into lists."""
        return get_value(self.declared, prop.path[self.depth :])

    def narrow_to_element(
        self, prop: PropertyContext, index: int, observed: Any, matches: Callable[[Any], bool]
    ) -> TemplateView:
        """Return a view of the declared list element that corresponds to an observed one.

        `matches` tests each declared element. If several match, the one at the same index is used. If the
        match is still ambiguous, the view is empty.
        """
        declared = self.get_value(prop)
        candidates = [
            position
            for position, item in enumerate(declared if isinstance(declared, list) else ())
            if (shared_fields := _keep_observed_fields(observed, item))
            and matches(mark_unknown_values(shared_fields))
        ]
        position = index if index in candidates else candidates[0] if len(candidates) == 1 else None
        return TemplateView(ABSENT if position is None else declared[position], len(prop.path))


def _keep_observed_fields(observed: Any, declared: Any) -> Any:
    if isinstance(observed, Mapping) and isinstance(declared, Mapping):
        return {
            key: _keep_observed_fields(observed[key], value)
            for key, value in declared.items()
            if key in observed
        }
    if isinstance(observed, list) and isinstance(declared, list) and len(observed) == len(declared):
        return list(map(_keep_observed_fields, observed, declared))
    return declared


def is_declared(declared: Any, pattern: SchemaPath) -> bool:
    """Return whether the template declares any value at a schema path."""
    if not pattern or declared is ABSENT:
        return declared is not ABSENT
    if pattern[0] == WILDCARD and isinstance(declared, Mapping | list):
        items = declared.values() if isinstance(declared, Mapping) else declared
        return any(is_declared(item, pattern[1:]) for item in items)
    return is_declared(get_value(declared, pattern[:1]), pattern[1:])


def mark_unknown_values(declared: Any) -> Any:
    """Return a copy of a template value with references, masks and unknown values replaced by UNKNOWN."""
    return map_leaves(declared, _mark_unknown)


def _mark_unknown(leaf: Any) -> Any:
    hidden = isinstance(leaf, str) and ("{{resolve:" in leaf or leaf == "***" or UNKNOWN_PREFIX in leaf)
    return UNKNOWN if hidden else leaf
