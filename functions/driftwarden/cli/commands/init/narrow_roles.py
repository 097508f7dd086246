"""Write the comments that show how to limit a table's roles to the resource types of its stacks.

The setting stays a comment, because a narrowed role cannot scan a type that a stack update adds later.
"""

import json
from collections.abc import Sequence
from typing import Final

from driftwarden.core.findings import StackReport
from driftwarden.core.model import StackState
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.schema.store import list_known_types
from driftwarden.resources.skipped import NESTED_STACK_TYPE, should_read

FLEET_COMMENT: Final = (
    "A fleet's roles cover all types. To narrow them, list each stack by name, with its resource types."
)
_TRADE_OFF: Final = (
    "Uncomment to limit the roles to these types, but then add each type that the stack gains later."
)
_UNKNOWN: Final = "No resource_types are suggested, because a part of this stack could not be read."


def suggest_resource_types(stacks: Sequence[StackState | StackReport]) -> list[str]:
    """Return the comments for a `[[stacks]]` table, without their `#`.

    Args:
        stacks: The stack and its nested stacks, which share a role. An unreadable stack is a report.
    """
    types: set[str] = set()
    for stack in stacks:
        if isinstance(stack, StackReport) or stack.unreadable:
            return [_UNKNOWN]
        types.update(record.resource_type for record in stack.records.values())
    if listed := sorted(filter(_needs_permissions, types)):
        return [_TRADE_OFF, f"resource_types = {json.dumps(listed)}"]
    return []


def _needs_permissions(resource_type: str) -> bool:
    """Return whether scans read the type, and Driftwarden knows which actions that takes."""
    if resource_type == NESTED_STACK_TYPE or not should_read(resource_type):
        return False
    return resource_type in list_known_types() or get_declaration(resource_type) is not None
