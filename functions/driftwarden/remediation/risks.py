"""The warnings at the top of a revert plan."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from driftwarden.compare.severity.risks import classify_update
from driftwarden.core.model import ABSENT, Finding, ResourceState, SeverityLevel
from driftwarden.remediation.plan_models import (
    PlanContent,
    PlannedChange,
    PlannedRemoval,
    PlannedResource,
    PlanRisk,
    RemovableResource,
)


def assess_risks(
    steps: Iterable[PlannedResource],
    removals: Iterable[RemovableResource],
    records: Mapping[str, ResourceState],
) -> tuple[PlanRisk, ...]:
    """Apply the severity rules to every planned change and removal. Return the most severe risks first."""
    risks = [
        risk
        for step in steps
        for change in step.changes
        for risk in _assess_entry(records[step.logical_id], change)
    ]
    risks += [
        risk
        for removal in removals
        for item in removal.removable
        for risk in _assess_entry(records[removal.logical_id], item)
    ]
    # The order is part of the plan id, so it must be the same in every process.
    return tuple(
        sorted(set(risks), key=lambda r: (r.severity.rank, r.logical_id, r.path, r.removal, r.reason))
    )


def rate_plan(risks: Iterable[PlanRisk], findings: Iterable[Finding]) -> SeverityLevel | None:
    """Return the highest severity of a plan's risks and findings, or None if it has neither."""
    levels = [risk.severity for risk in risks]
    levels += (change.severity.level for f in findings for change in f.differences if change.severity)
    return min(levels, key=lambda level: level.rank, default=None)


def _assess_entry(record: ResourceState, entry: PlannedChange | PlannedRemoval) -> list[PlanRisk]:
    live, desired = (
        (entry.live, entry.recorded) if isinstance(entry, PlannedChange) else (entry.from_, ABSENT)
    )
    return [
        PlanRisk(
            logical_id=record.logical_id,
            path=entry.path,
            removal=isinstance(entry, PlannedRemoval),
            severity=severity.level,
            reason=severity.reason,
        )
        for severity in classify_update(record, entry.path_segments, live, desired)
    ]


def list_plan_warnings(plan: PlanContent, *, removals: bool = True) -> list[tuple[str, str]]:
    """Return (logical id, text) for each risk and then each other warning, optionally without removals."""
    warnings = [(risk.logical_id, _format_risk(risk)) for risk in plan.risks if removals or not risk.removal]
    warnings += [(step.logical_id, text) for step in plan.resources for text in step.warnings]
    if removals:
        warnings += [
            (removal.logical_id, f"if {item.path} is removed: {text}")
            for removal in plan.removals
            for item in removal.items
            for text in item.warnings
        ]
    return warnings


def _format_risk(risk: PlanRisk) -> str:
    action = "removed" if risk.removal else "reverted"
    return f"[{risk.severity.upper()}] if {risk.path} is {action}: {risk.reason}"
