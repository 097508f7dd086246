"""Find which of the warnings, effects and refusals that a resource type declares apply to an update."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.keyed_lists import pair_by_name
from driftwarden.core.model import ABSENT, Properties, ResourceState, SeverityLevel
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.item_write import ItemWrite
from driftwarden.resources.registry import get_declared_properties
from driftwarden.resources.schema import SchemaPath, get_schema
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.warnings import (
    DeclaredWarning,
    RevertWarning,
    UpdateWarning,
    list_cases,
    select_case,
)
from driftwarden.resources.writability import differs_at

_ANY_ELEMENT: Final = ".*."


@dataclass(frozen=True, slots=True, repr=False)
class _PropertyChange:
    """The declared property at a dotted `path` goes from `current` to `target`."""

    path: str
    prop: Prop
    target: Any
    current: Any

    def select(self, declared: DeclaredWarning) -> RevertWarning | None:
        """Return a declared warning or effect if it applies to this change."""
        return select_case(declared, self.target, self.current)


def list_warnings(record: ResourceState, desired: DesiredProperties, live: Properties) -> list[UpdateWarning]:
    """Return a warning for each side effect of an update.

    Args:
        record: The resource's state.
        desired: The properties that the revert would write.
        live: Properties read from AWS.
    """
    warnings = []
    for change in _iter_changes(record, desired, live):
        if warning := change.select(change.prop.warn):
            path = tuple(change.path.partition(_ANY_ELEMENT)[0].split("."))
            level = SeverityLevel.HIGH if warning.safeguard else None
            warnings.append(UpdateWarning(warning.text, path, level, warning.restates))
    return warnings


def list_replacement_warnings(write: ItemWrite) -> list[UpdateWarning]:
    """Return a warning for each changed property that the registry schema cannot always update in place."""
    declared = get_declared_properties(write.record.resource_type)
    names = write.after.drifted - {
        dependent.path[0] for dependent in write.dependents if len(dependent.path) == 1
    }
    warnings = []
    for pattern in _get_conditional_create_only(write.record):
        prop = declared.get(pattern[0])
        if prop and (prop.writes or prop.warn):
            continue  # The type knows how the property is updated in place.
        if pattern[0] in names and differs_at(write.after.values, write.live, pattern):
            text = (
                f"AWS may reject the write, because some changes of {format_path(pattern)} need a "
                "replacement, which a revert never makes"
            )
            warnings.append(UpdateWarning(text, pattern))
    return warnings


def list_effects(record: ResourceState, desired: DesiredProperties, live: Properties) -> tuple[str, ...]:
    """Return the consequences of this update that need no warning."""
    effects = (change.select(change.prop.effect) for change in _iter_changes(record, desired, live))
    return tuple(dict.fromkeys(effect.text for effect in effects if effect))


def list_data_losses(record: ResourceState, desired: DesiredProperties, live: Properties) -> tuple[str, ...]:
    """Return a description of each data loss that this update would cause."""
    losses = []
    for change in _iter_changes(record, desired, live):
        for warning in list_cases(change.prop.warn):
            if warning.loses_data and warning.when(change.target, change.current):
                losses.append(warning.text)
    return tuple(losses)


def _iter_changes(
    record: ResourceState, desired: DesiredProperties, live: Properties
) -> Iterator[_PropertyChange]:
    for path, prop in get_declared_properties(record.resource_type).items():
        if path.partition(".")[0] not in desired.drifted or not (prop.warn or prop.effect or prop.refuse):
            continue
        for written, current in _iter_values(desired.values, live, path):
            target = prop.reset_value if written is ABSENT else written
            if target != current:
                yield _PropertyChange(path, prop, target, current)


def _iter_values(desired: Any, live: Any, path: str) -> Iterator[tuple[Any, Any]]:
    """Yield the desired and the live value at a dotted path. `*` stands for each live element, by name."""
    list_path, _, field = path.partition(_ANY_ELEMENT)
    target = get_path(desired, list_path)
    current = get_path(live, list_path)
    if not field:
        yield target, current
        return
    for before, after in pair_by_name(list_or_empty(current), list_or_empty(target)):
        yield from _iter_values(after, before, field)


def _get_conditional_create_only(record: ResourceState) -> tuple[SchemaPath, ...]:
    schema = get_schema(record.resource_type)
    if not schema:
        return ()
    return schema.conditional_create_only
