"""Find which of a resource type's declared warnings, effects and data losses apply to one update.

Each type in `resources/services/` declares what changing a property can cause, often only in one direction.
For example, lowering a queue's `MessageRetentionPeriod` deletes older messages, and raising it does not. This
module evaluates those declarations against the live properties and those that the revert would write.
"""

from collections.abc import Iterator

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import Properties, ResourceState
from driftwarden.core.severity import SeverityLevel
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.item_write import ItemWrite
from driftwarden.resources.property_changes import (
    ANY_ELEMENT,
    PropertyChange,
    describe_data_losses,
    iter_changes,
)
from driftwarden.resources.registry import get_declared_properties
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.schema.types import SchemaPath
from driftwarden.resources.spec.warnings import UpdateWarning
from driftwarden.resources.writability import differs_at


def list_warnings(record: ResourceState, desired: DesiredProperties, live: Properties) -> list[UpdateWarning]:
    """Return the warnings that the resource type declares for the property changes of an update.

    Args:
        record: The resource's state.
        desired: The properties that the revert would write.
        live: Properties read from AWS.
    """
    warnings = []
    for change in _iter_changes(record, desired, live):
        if warning := change.select(change.prop.warn):
            path = tuple(change.path.partition(ANY_ELEMENT)[0].split("."))
            level = SeverityLevel.HIGH if warning.safeguard else None
            warnings.append(UpdateWarning(warning.text, path, level, warning.restates))
    return warnings


def list_replacement_warnings(write: ItemWrite) -> list[UpdateWarning]:
    """Return a warning for each change that may need a replacement, unless its type says how to write it.

    The source is `conditionalCreateOnlyProperties` in the CloudFormation registry schema. A revert only
    updates in place, so AWS may reject such a write.
    """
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
                f"AWS may reject the write, because some changes of {format_path(pattern)} require "
                "replacing the resource, which a revert never does"
            )
            warnings.append(UpdateWarning(text, pattern))
    return warnings


def list_effects(record: ResourceState, desired: DesiredProperties, live: Properties) -> tuple[str, ...]:
    """Return the minor side effects that the resource type declares for an update's property changes.

    A plan shows them as plain sentences, and not as warnings.
    """
    effects = (change.select(change.prop.effect) for change in _iter_changes(record, desired, live))
    return tuple(dict.fromkeys(effect.text for effect in effects if effect))


def list_data_losses(record: ResourceState, desired: DesiredProperties, live: Properties) -> tuple[str, ...]:
    """Return a description of each data loss that this update would cause."""
    return describe_data_losses(_iter_changes(record, desired, live))


def _iter_changes(
    record: ResourceState, desired: DesiredProperties, live: Properties
) -> Iterator[PropertyChange]:
    return iter_changes(record, desired.drifted, desired.values, live)


def _get_conditional_create_only(record: ResourceState) -> tuple[SchemaPath, ...]:
    schema = get_schema(record.resource_type)
    if not schema:
        return ()
    return schema.conditional_create_only
