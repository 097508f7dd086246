"""What the status of a resource says about a failed operation on its stack.

Each function takes the resource's `StackResourceSummary`.
"""

from __future__ import annotations

from typing import Final

from driftwarden.state.cloudformation.api import Item
from driftwarden.state.cloudformation.description import StackDescription, is_stable_status

_UNDELETED: Final = frozenset({"DELETE_FAILED", "DELETE_SKIPPED"})
"""DELETE_SKIPPED is the status of a resource that its `DeletionPolicy` retains."""


def remains_in_stack(summary: Item, stack: StackDescription, *, is_in_template: bool) -> bool:
    """Return whether the resource may exist, and still belongs to the stack."""
    status = summary["ResourceStatus"]
    if not is_in_template:
        # An update has released the resource, or a rollback has undone its import.
        is_released = status.startswith("DELETE_") and stack.status != "DELETE_FAILED"
        if is_released or status == "IMPORT_ROLLBACK_COMPLETE":
            return False
    if status == "DELETE_COMPLETE":
        return False
    return is_stable_status(status) or bool(summary.get("PhysicalResourceId"))


def survived_deletion(summary: Item) -> bool:
    """Return whether the resource's deletion failed or was skipped."""
    return summary["ResourceStatus"] in _UNDELETED


def has_unfinished_write(summary: Item) -> bool:
    """Return whether a write to the resource failed or did not end. An import writes no properties."""
    status: str = summary["ResourceStatus"]
    return not (is_stable_status(status) or survived_deletion(summary) or status.startswith("IMPORT_"))


def may_have_been_written(summary: Item, stack: StackDescription) -> bool:
    """Return whether the failed operation updated the resource, or began to write it."""
    if has_unfinished_write(summary):
        return True
    if not stack.has_failed_update or summary["ResourceStatus"] == "CREATE_COMPLETE":
        return False
    started = stack.updated_at
    return bool(summary.get("LastUpdatedTimestamp", started) >= started)
