"""Find the value that AWS sets on creation if a template omits a property.

It comes from the type's declaration, so a revert can trust it, unlike a value from a snapshot.
"""

from __future__ import annotations

from typing import Any

from driftwarden.compare.rules.elements import get_element, get_property, has_pairs
from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Kind
from driftwarden.core.model import ABSENT, UNKNOWN, PropertyPath
from driftwarden.core.property_paths import get_value, iter_nodes, replace_value
from driftwarden.scan.resource.result import ResourceScanResult


def is_initial(difference: Difference) -> bool:
    """Return whether the planner expects AWS's initial value, because no baseline has another."""
    is_undeclared = difference.kind is Kind.UNDECLARED and difference.expected_from is ExpectedFrom.NONE
    return is_undeclared and difference.expected is not ABSENT


def find_initial_value(result: ResourceScanResult, path: PropertyPath) -> Any:
    """Return the value at a path that AWS sets when it creates the resource, or ABSENT if it is not known."""
    record = result.record
    for length in range(len(path), 0, -1):
        parent = path[:length]
        prop = get_property(record.resource_type, parent)
        # An initial value describes an object that the template omits entirely, so skip a declared one.
        # Key-value pairs are independent of each other, so theirs always applies.
        is_omitted = get_value(record.properties, parent) is ABSENT or has_pairs(prop)
        if is_omitted and prop.spec.initial_value is not ABSENT:
            initial = replace_value({}, parent, prop.get_initial_value(resource=result.live or {}))
            value = get_element(record.resource_type, initial, path)
            if UNKNOWN in iter_nodes(value):
                return ABSENT
            return value
    return ABSENT
