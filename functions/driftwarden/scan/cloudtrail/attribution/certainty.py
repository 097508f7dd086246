"""Rates how well a CloudTrail record explains a finding.

- `exact`: It writes the live value, or adds the child that was found, such as an attached policy.
- `operation`: It makes that kind of change, but does not show the same value.
- `resource only`: It is only known to be a write to the same resource.
"""

from __future__ import annotations

from typing import Final

from driftwarden.core.finding_status import Certainty
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import iter_strings
from driftwarden.resources.registry import find_parent_type
from driftwarden.scan.cloudtrail.attribution.effects import (
    Effect,
    compare_written_value,
)
from driftwarden.scan.cloudtrail.attribution.operations import get_operation_name
from driftwarden.scan.cloudtrail.attribution.queries import (
    build_query,
)
from driftwarden.scan.cloudtrail.attribution.written_values import (
    find_written_value,
    get_declaration_or_empty,
)
from driftwarden.scan.cloudtrail.event_history import Record

_DELETE_VERBS: Final = ("Delete", "Terminate", "Remove", "Schedule")


def rate_write(record: Record, finding: Finding) -> Certainty:
    """Rate how well a write to a finding's resource explains the finding, for display."""
    if not finding.path:  # The finding is about the whole resource, such as its deletion.
        if get_operation_name(record).startswith(_DELETE_VERBS):
            return "operation"
        return "resource only"
    if _adds_child(record, finding):
        is_exact = str(finding.path[-1]) in iter_strings(
            [record.get("requestParameters"), record.get("responseElements")]
        )
    else:
        written = find_written_value(record, get_declaration_or_empty(finding.resource_type), finding.path)
        if written is ABSENT:
            return "resource only"
        query = build_query(finding.live, after="", seen_at="")  # Only the values are compared, not times.
        is_exact = compare_written_value(written, query) is Effect.SAME_VALUE
    if is_exact:
        return "exact"
    return "operation"


def _adds_child(record: Record, finding: Finding) -> bool:
    """Return whether a record adds to the child collection that a finding is in."""
    parent = find_parent_type(finding.resource_type)
    if parent is None or finding.kind is not Kind.ADDITION:
        return False
    operation = get_operation_name(record)
    # Such an operation sets many attributes, and only the policy is a child.
    if operation.endswith("Attributes") and "'Policy'" not in str(record.get("requestParameters")):
        return False
    return any(item.name == finding.path[0] and item.created_by == operation for item in parent.children)
