"""JSON fields of gate notifications, truncated to fit in an SNS message."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from driftwarden.gate.documents import ResourceResult
from driftwarden.model import ABSENT
from driftwarden.remedy.steps import ChangeEntry, PlannedResource, RefusedResource, RemovableResource
from driftwarden.wording.excerpt import shorten
from driftwarden.wording.message_change import change_entry

NAME: Final = 255
PROSE: Final = 600
_LINES: Final = 10


def resource_entry(resource: PlannedResource) -> dict[str, Any]:
    """Build the entry for a resource that will be reverted."""
    return {
        **_head(resource),
        "physicalId": shorten(resource.physical_id, NAME),
        "changes": [_change(change) for change in resource.changes[:_LINES]],
        **_more(len(resource.changes) - _LINES),
        "warnings": _texts(resource.warnings),
        "stays": {
            "preserved": _texts(resource.preserved),
            "leftAlone": _texts(resource.left_alone),
            "kept": _texts(resource.kept),
        },
    }


def refused_entry(resource: RefusedResource) -> dict[str, Any]:
    """Build the entry for a resource that cannot be reverted."""
    return {**_head(resource), "kind": resource.kind.value, "reason": shorten(resource.reason, PROSE)}


def removal_entry(removal: RemovableResource) -> dict[str, Any]:
    """Build the entry that lists a resource's undeclared values and how each would be removed."""
    return {
        **_head(removal),
        "physicalId": shorten(removal.physical_id, NAME),
        "items": [
            {
                **change_entry(item.path, {"from": item.from_}, most=_LINES),
                "how": shorten(item.how, NAME),
                "cannot": shorten(item.cannot, PROSE),
            }
            for item in removal.items[:_LINES]
        ],
        **_more(len(removal.items) - _LINES),
    }


def result_entry(result: ResourceResult) -> dict[str, Any]:
    """Build the entry for a resource's revert result."""
    return {
        **_head(result),
        "status": result.status.value,
        "reason": shorten(result.reason, PROSE),
        "remaining": [_change(change) for change in result.remaining[:_LINES]],
    }


def _head(one: PlannedResource | RefusedResource | RemovableResource | ResourceResult) -> dict[str, str]:
    return {"logicalId": shorten(one.logical_id, NAME), "type": shorten(one.type, NAME)}


def _change(change: ChangeEntry) -> dict[str, Any]:
    sides = {"from": change.live, "to": change.recorded}
    held = {name: value for name, value in sides.items() if value is not ABSENT}
    return change_entry(change.path, held, most=_LINES)


def _texts(texts: Sequence[str]) -> list[str]:
    shown = [shorten(text, NAME) for text in texts[:_LINES]]
    return [*shown, f"and {len(texts) - _LINES:,} more"] if len(texts) > _LINES else shown


def _more(number: int) -> dict[str, int]:
    return {"changesMore": number} if number > 0 else {}


def maybe(text: str | None) -> str | None:
    """Truncate text to `MAX_NAME_LENGTH`, passing None through."""
    return None if text is None else shorten(text, NAME)


def omitted(limit: int, **totals: int) -> dict[str, int]:
    """Return the number of items beyond `limit` for each list that exceeds it."""
    return {name: total - limit for name, total in totals.items() if total > limit}


def counted(number: int, what: str) -> str:
    """Format a count with its noun, such as `1 resource` or `2 resources`."""
    return f"{number:,} {what}{'' if number == 1 else 's'}"
