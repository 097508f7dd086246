"""Find the running or failed operation that affects a stack, in the stack itself or in an ancestor."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from driftwarden.state.cloudformation.description import StackDescription

_WAITING: Final = frozenset(
    {
        "UPDATE_COMPLETE_CLEANUP_IN_PROGRESS",
        "UPDATE_ROLLBACK_COMPLETE_CLEANUP_IN_PROGRESS",
        "UPDATE_ROLLBACK_IN_PROGRESS",
    }
)


def find_deploying(lineage: Sequence[StackDescription]) -> StackDescription | None:
    """Return the outermost stack with a running operation, given the stacks from the root down.

    If one nested stack fails, the others keep a status in `_WAITING` until the root is repaired
    (CloudFormation user guide, "Troubleshooting CloudFormation"). Nothing runs in them.
    """
    is_below_failure = False
    for stack in lineage:
        if stack.is_deploying and not (is_below_failure and stack.status in _WAITING):
            return stack
        if stack.has_failed:
            is_below_failure = True
    return None


def find_failed(lineage: Sequence[StackDescription]) -> StackDescription | None:
    """Return the outermost stack whose last operation failed, or None while an operation is running."""
    if find_deploying(lineage):
        return None
    return next((stack for stack in lineage if stack.has_failed), None)
