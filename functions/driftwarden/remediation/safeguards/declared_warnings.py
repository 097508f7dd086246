"""Find which of the warnings and refusals that a resource type declares apply to an update."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.resources.registry import get_declared_properties
from driftwarden.resources.schema import SchemaPath, get_schema
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.warnings import RevertWarning


def list_warnings(record: ResourceState, desired: DesiredProperties, live: Properties) -> tuple[str, ...]:
    """Return the warnings that the plan shows for this update.

    Args:
        record: The resource's state.
        desired: The properties that the revert would write.
        live: Properties read from AWS.

    Returns:
        One `path: text` string per side effect or possible replacement.
    """
    warnings = iter_applicable(record, lambda prop: prop.warn, desired, live, RevertWarning.is_triggered_by)
    declared = tuple(f"{path}: {text}" for path, text in warnings)
    conditional = [
        f"{format_path(pattern)}: AWS may not be able to change it without a replacement"
        for pattern in _get_conditional_create_only(record)
        if pattern[0] in desired.drifted and differs_at(desired.values, live, pattern)
    ]
    return (*declared, *conditional)


def list_data_losses(record: ResourceState, desired: DesiredProperties, live: Properties) -> tuple[str, ...]:
    """Return a description of each data loss that this update would cause."""
    return tuple(text for _, text in iter_applicable(record, _get_data_loss_warning, desired, live))


def _get_data_loss_warning(prop: Prop) -> str | RevertWarning:
    if isinstance(prop.warn, RevertWarning) and prop.warn.loses_data:
        return prop.warn
    return ""


def _meets_condition(warning: RevertWarning, target: Any, current: Any) -> bool:
    return warning.when(target, current)


def iter_applicable(
    record: ResourceState,
    get_warning: Callable[[Prop], str | RevertWarning],
    desired: DesiredProperties,
    live: Properties,
    applies: Callable[[RevertWarning, Any, Any], bool] = _meets_condition,
) -> Iterator[tuple[str, str]]:
    """Yield (dotted path, text) for each changed property whose warning applies to the change."""
    for path, prop in get_declared_properties(record.resource_type).items():
        warning = get_warning(prop)
        if not warning or path.partition(".")[0] not in desired.drifted:
            continue
        target = get_path(desired.values, path)
        current = get_path(live, path)
        if target is ABSENT:
            target = prop.reset_value
        if target == current:
            continue
        if isinstance(warning, str):
            yield path, warning
        elif applies(warning, target, current):
            yield path, warning.text


def _get_conditional_create_only(record: ResourceState) -> tuple[SchemaPath, ...]:
    schema = get_schema(record.resource_type)
    if not schema:
        return ()
    return schema.conditional_create_only


def differs_at(desired: Mapping[str, Any], live: Properties, pattern: SchemaPath) -> bool:
    """Compare at a schema path. Paths inside lists never differ, because `*` selects no element."""
    path = ".".join(pattern)
    return bool(get_path(desired, path) != get_path(live, path))
