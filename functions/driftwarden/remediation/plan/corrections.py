"""Take undeclared values out of a resource's properties, to get the properties that a revert writes.

A correction is one such change to the properties in memory. For example, a `ValueRemoval` drops an added tag
from `Tags`, and a `ValueReplacement` sets an undeclared `DelaySeconds` back to 5. Corrections hold unredacted
values, so they are never stored in a plan.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from driftwarden.core.model import ABSENT, Properties, PropertyPath
from driftwarden.core.property_paths import get_value, replace_value
from driftwarden.properties.rules.elements import replace_element
from driftwarden.remediation.write.desired import DesiredProperties


@dataclass(frozen=True, slots=True)
class ValueRemoval:
    """A change to a resource's properties that takes away the undeclared value `removed` at `path`.

    A list or map loses only the elements in `removed`. Any other value is removed entirely.
    """

    path: PropertyPath
    removed: Any
    replacement: Any = ABSENT
    """The value to write if nothing remains."""
    defaults: Sequence[Any] = ()
    """The elements that replace removed attributes, which cannot be unset."""

    def apply(self, values: Properties) -> Properties:
        """Return a copy of the properties without the removed value."""
        if not isinstance(get_value(values, self.path[:-1]), Mapping):
            return values
        corrected: Properties = replace_value(
            values, self.path, self._remove_from(get_value(values, self.path))
        )
        return corrected

    def _remove_from(self, value: Any) -> Any:
        rest = _subtract(value, self.removed)
        if self.defaults:
            return [*rest, *self.defaults]
        if rest is not ABSENT and rest != []:
            return rest
        if self.replacement is ABSENT:
            return rest
        return self.replacement


@dataclass(frozen=True, slots=True)
class ValueReplacement:
    """Overwrites an undeclared value or attribute with its earlier or initial value."""

    resource_type: str
    path: PropertyPath
    value: Any

    def apply(self, values: Properties) -> Properties:
        """Return a copy of the properties with the new value."""
        return {**values, **replace_element(self.resource_type, values, self.path, self.value)}


def apply_corrections(
    desired: DesiredProperties, corrections: Sequence[ValueRemoval | ValueReplacement]
) -> DesiredProperties:
    """Return a copy of `desired` in which undeclared values are removed or reset, as `corrections` say.

    The affected top-level properties are added to `drifted`, so that the update writes them.
    """
    values: Properties = desired.values
    for correction in corrections:
        values = correction.apply(values)
    return replace(
        desired, values=dict(values), drifted=desired.drifted | {str(e.path[0]) for e in corrections}
    )


def _subtract(value: Any, removed: Any) -> Any:
    """Return `value` without `removed`. If nothing remains, return [] for a list and ABSENT otherwise."""
    if isinstance(value, list) and isinstance(removed, list):
        return [item for item in value if item not in removed]
    if not (isinstance(value, Mapping) and isinstance(removed, Mapping)) or value == removed:
        return ABSENT

    remaining = {}
    for key, item in value.items():
        rest = item
        if key in removed:
            rest = _subtract(item, removed[key])
            if rest == []:
                continue
        if rest is not ABSENT:
            remaining[key] = rest
    return remaining
