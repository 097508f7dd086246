"""Refuse to write a value that must be unique while another resource has it.

For example, two listener rules have swapped their priorities. A revert writes one resource at a time, so AWS
would reject either write as a duplicate. Refusing it in the plan tells the user before the approval.
"""

from driftwarden.core.difference import Difference
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.siblings import mapping_or_empty, refers_to
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.resource.unique_values import find_parent_property, list_competitors


def find_taken_refusal(scanner: ResourceScanner, record: ResourceState, difference: Difference) -> str:
    """Return a refusal if the expected value must be unique and another resource has it, or else "".

    It reads the competing resources from AWS if the scan skipped them.
    """
    parent_property = find_parent_property(record, difference)
    if not parent_property:
        return ""

    stack = scanner.state.records.values()
    for other in list_competitors(record, difference, stack):
        if other not in scanner.unique_values:
            scanner.scan_resource(other)
    holder = scanner.unique_values.find_holder(record, difference, stack)
    holder = holder or _find_added_holder(scanner, record, difference, parent_property)
    if not holder:
        return ""
    return (
        f"{holder} has the expected {difference.path[0]}, which must be unique. Change that resource first. "
        "If the two resources have swapped their values, restore both manually"
    )


def _find_added_holder(
    scanner: ResourceScanner, record: ResourceState, difference: Difference, parent_property: str
) -> str:
    """Return the name of an unmanaged child of the same parent that has the value, or "".

    An example is a listener rule that someone added to the stack's listener.
    """
    parent_id = record.properties.get(parent_property)
    parent = next((item for item in scanner.state.records.values() if refers_to(parent_id, item)), None)
    children = parent and scanner.scan_resource(parent).children
    if not (parent and children):
        return ""
    for path, addition in children.additions.items():
        is_same_type = any(
            item.resource_type == record.resource_type for item in addition.collection.declared_by
        )
        value = mapping_or_empty(addition.listed).get(str(difference.path[0]))
        if is_same_type and str(value) == str(difference.expected):
            return f"the added {format_path(path)} of {parent.logical_id}"
    return ""
