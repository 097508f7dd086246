"""Look up template values while comparing against cdkd's capture.

A capture mixes declared values with AWS's defaults. The template tells them apart.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from itertools import islice
from typing import Any

from driftwarden.core.model import ABSENT, UNKNOWN, PropertyPath
from driftwarden.core.pairing import LIKELY_CANDIDATES, ListIndex
from driftwarden.core.property_paths import get_value, map_leaves
from driftwarden.core.unknown_values import UNKNOWN_PREFIX
from driftwarden.properties.rules.properties import WILDCARD, PropertyContext
from driftwarden.resources.schema.types import SchemaPath
from driftwarden.resources.spec.siblings import list_or_empty


@dataclass(frozen=True, slots=True)
class TemplateView:
    """The template's declaration of a resource or of one list element.

    `depth` is the length of the list's path, or 0 for a whole resource.
    """

    declared: Any
    depth: int = 0
    _indexes: dict[PropertyPath, ListIndex] = field(
        default_factory=dict, init=False, compare=False, repr=False
    )

    def get_value(self, prop: PropertyContext) -> Any:
        """Return the declared value of a property, or ABSENT. Does not descend into lists."""
        return get_value(self.declared, prop.path[self.depth :])

    def narrow_to_element(
        self, prop: PropertyContext, index: int, captured: Any, matches: Callable[[Any], bool]
    ) -> TemplateView:
        """Return a view of the declared list element that corresponds to a captured one.

        `matches` tests a declared element. The one at the same index is tried first, and then the most
        similar ones. If the next few of those have a second match, the view is empty.
        """
        declared = list_or_empty(self.get_value(prop))

        def is_candidate(item: Any) -> bool:
            shared_fields = _keep_captured_fields(captured, item)
            return bool(shared_fields) and matches(mark_unknown_values(shared_fields))

        if 0 <= index < len(declared) and is_candidate(declared[index]):
            return TemplateView(declared[index], len(prop.path))
        if prop.path not in self._indexes:
            self._indexes[prop.path] = ListIndex(declared)
        candidates = self._indexes[prop.path].iter_elements(captured)
        found = next(filter(is_candidate, candidates), ABSENT)
        if any(map(is_candidate, islice(candidates, LIKELY_CANDIDATES))):
            found = ABSENT
        return TemplateView(found, len(prop.path))


def _keep_captured_fields(captured: Any, declared: Any) -> Any:
    if isinstance(captured, Mapping) and isinstance(declared, Mapping):
        return {
            key: _keep_captured_fields(captured[key], value)
            for key, value in declared.items()
            if key in captured
        }
    if isinstance(captured, list) and isinstance(declared, list) and len(captured) == len(declared):
        return list(map(_keep_captured_fields, captured, declared))
    return declared


def is_declared(declared: Any, pattern: SchemaPath) -> bool:
    """Return whether the template declares any value at a schema path."""
    if not pattern or declared is ABSENT:
        return declared is not ABSENT
    if pattern[0] == WILDCARD:
        if isinstance(declared, Mapping):
            return any(is_declared(item, pattern[1:]) for item in declared.values())
        if isinstance(declared, list):
            return any(is_declared(item, pattern[1:]) for item in declared)
    return is_declared(get_value(declared, pattern[:1]), pattern[1:])


def mark_unknown_values(declared: Any) -> Any:
    """Return a copy of a template value with references, masks and unknown values replaced by UNKNOWN."""
    return map_leaves(declared, _mark_unknown)


def _mark_unknown(leaf: Any) -> Any:
    if not isinstance(leaf, str):
        return leaf
    if "{{resolve:" in leaf or leaf == "***" or UNKNOWN_PREFIX in leaf:
        return UNKNOWN
    return leaf
