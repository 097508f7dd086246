"""The per-resource jobs of a revert, and their results."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final, Self

from driftwarden.core.findings import Finding
from driftwarden.core.model import Path
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.model.plan import (
    PlanContent,
    PlanItem,
    PlannedResource,
    RemovableResource,
    RevertStatus,
)

STATE_CHANGED_REASON: Final = (
    "it matches the state and nothing was sent, but the state was written since the plan was made and "
    "may no longer have the planned values"
)
"""Reason for a resource that is no longer drifted, possibly because the drift was accepted meanwhile."""
_STATUS_ORDER: Final = tuple(RevertStatus)


@dataclass(frozen=True, slots=True, kw_only=True)
class RevertResult:
    """The redacted result for one resource.

    `remaining` lists the values that still differ. `follow_ups` are those of the applied plan items.
    `is_in_progress` means that AWS reported an update that had not finished.
    """

    logical_id: str
    resource_type: str
    status: RevertStatus
    reason: str = ""
    remaining: tuple[Finding, ...] = ()
    follow_ups: tuple[str, ...] = ()
    is_in_progress: bool = False

    def add_note(self, status: RevertStatus, text: str) -> Self:
        """Return the result with `text` added to its reason, and the worse of the two statuses."""
        worst = max(self.status, status, key=_STATUS_ORDER.index)
        return replace(self, status=worst, reason="; ".join(filter(None, (self.reason, text))))


@dataclass(frozen=True, slots=True, kw_only=True)
class RevertJob:
    """The step, the removal, or both for one resource.

    `paths` are the printed paths of their selected items.
    """

    logical_id: str
    resource_type: str
    step: PlannedResource | None = None
    removal: RemovableResource | None = None
    paths: frozenset[Path]

    @property
    def items(self) -> list[PlanItem]:
        """The selected changes and removals."""
        planned = [*(self.step.changes if self.step else ()), *(self.removal.items if self.removal else ())]
        return [item for item in planned if item.path_segments in self.paths]

    def build_result(self, status: RevertStatus, reason: str = "") -> RevertResult:
        """Build a result for this job's resource."""
        return RevertResult(
            logical_id=self.logical_id, resource_type=self.resource_type, status=status, reason=reason
        )


def build_jobs(
    plan: PlanContent, only: ResourceSelector | None, removals: ResourceSelector | None
) -> list[RevertJob]:
    """Return one job per selected resource, sorted by logical id. A None selector selects nothing."""
    steps = {step.logical_id: step for step in plan.resources}
    entries = {entry.logical_id: entry for entry in plan.removals}
    jobs = []
    for name in sorted(steps.keys() | entries.keys()):
        step, removal = steps.get(name), entries.get(name)
        changed = [item for item in step.changes if item.is_selected(name, only)] if step else []
        removed = [item for item in removal.removable if item.is_selected(name, removals)] if removal else []
        if changed or removed:
            jobs.append(
                RevertJob(
                    logical_id=name,
                    resource_type=(step or entries[name]).type,
                    step=step if changed else None,
                    removal=removal if removed else None,
                    paths=frozenset(item.path_segments for item in (*changed, *removed)),
                )
            )
    return jobs
