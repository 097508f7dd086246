"""Choose the value that replaces an undeclared one in a revert: its earlier or its initial value.

Without either, the value is removed, unless it holds data.
"""

from dataclasses import replace
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Kind
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.properties.rules.elements import get_element, get_property, replace_element
from driftwarden.resources.property_changes import describe_data_losses, iter_changes
from driftwarden.resources.registry import can_recreate, list_watched_names
from driftwarden.resources.spec.warnings import becomes_empty
from driftwarden.scan.resource.result import ComparedResource, ResourceMemory
from driftwarden.scan.resource.trusted_values import find_initial_value, is_trusted_value
from driftwarden.severity.values import parse_number


def may_restore(compared: ComparedResource, memory: ResourceMemory, difference: Difference) -> bool:
    """Return whether a revert may undo a deletion, or a change that only the snapshot shows.

    Such a change must be to a writable property, and its earlier value must be trusted.
    """
    record = compared.record
    path = difference.path
    if not path:  # The whole resource was deleted.
        return can_recreate(record)
    if path[0] in list_watched_names(record.resource_type):
        return False  # No write is declared for a watched field.
    prop = get_property(record.resource_type, path)
    is_setting = path[0] in prop.rules.schema.root.properties and not prop.read_only
    if not is_setting or path not in (change.path for change in memory.snapshot_changes):
        return False
    return is_trusted_value(record, compared.live or {}, difference, compared.differences)


def choose_undeclared_target(
    compared: ComparedResource, memory: ResourceMemory, item: Difference
) -> Difference:
    """Return an undeclared difference with the value to write as `expected`, or unchanged if it has none."""
    resource_type = compared.record.resource_type
    earlier = compared.live
    if get_element(resource_type, earlier, item.path) != item.live:
        return item  # Other resources declare the rest of the value.

    # Undo the changes since the snapshot, to get the earlier value.
    for change in memory.snapshot_changes:
        if overlaps(change.path, [item.path]):
            earlier = replace_element(resource_type, earlier, change.path, change.expected)
    value = get_element(resource_type, earlier, item.path)
    if value == item.live:
        return _choose_initial_value(compared, item)  # The snapshot has no earlier value.

    unset = get_property(resource_type, item.path).spec.unconfigured_values
    is_removed = becomes_empty(value, ABSENT) or value in (item.expected, *unset)
    if is_removed:
        return item
    return replace(item, expected=value, expected_from=ExpectedFrom.SNAPSHOT)


def has_replacement(target: Difference) -> bool:
    """Return whether an undeclared value is overwritten with its chosen target, not removed."""
    if target.keeps_statements:
        return True
    is_undeclared = target.kind is Kind.UNDECLARED and target.expected_from in (
        ExpectedFrom.SNAPSHOT,
        ExpectedFrom.NONE,
    )
    return is_undeclared and not becomes_empty(target.expected, ABSENT)


def _choose_initial_value(compared: ComparedResource, item: Difference) -> Difference:
    if item.expected is not ABSENT:
        return item
    initial = find_initial_value(compared.record, compared.live or {}, item.path)
    if initial in (ABSENT, item.live):
        return item
    return replace(item, expected=initial, expected_from=ExpectedFrom.NONE)


def find_held_data(
    record: ResourceState, name: str, removed: Any, desired: Properties, live: Properties
) -> str:
    """Return why an undeclared store of data, such as an index, is not removed from a property, or "".

    A number, such as a retention period, is not refused here. It must be selected by its path instead.
    """
    lost = describe_data_losses(iter_changes(record, [name], desired, live))
    if lost and parse_number(removed) is None:
        return f"the property holds data: {lost[0]}"
    return ""
