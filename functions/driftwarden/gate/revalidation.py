"""Compare approved work with a fresh plan."""

from __future__ import annotations

from typing import Any

from driftwarden.gate.rules import PlanEntry
from driftwarden.remediation.model.plan import PlannedResource


def is_unchanged(before: PlanEntry, current: PlanEntry) -> bool:
    """Return whether a plan entry is identical to the approved one."""
    return before.to_dict() == current.to_dict()


def describe_plan_change(before: PlanEntry, current: PlanEntry) -> str:
    """Describe how a plan entry differs from the approved one."""
    if not (isinstance(before, PlannedResource) and isinstance(current, PlannedResource)):
        return "its undeclared values changed"

    reasons = []
    if before.live_digest != current.live_digest:
        reasons.append("its live values changed")
    is_replaced = before.physical_id != current.physical_id
    if is_replaced or _get_baseline_values(before) != _get_baseline_values(current):
        reasons.append("its expected values or its physical id changed")
    return " and ".join(reasons) or "its planned update changed"


def _get_baseline_values(planned: PlannedResource) -> list[dict[str, Any]]:
    changes: list[dict[str, Any]] = planned.to_dict()["changes"]
    return [{name: change[name] for name in ("path", "to") if name in change} for change in changes]
