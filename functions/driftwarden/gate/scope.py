"""Limit a scan to what a requester selected: findings (`scope.paths`), a construct, or a whole stack."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from driftwarden.core.construct_paths import contains_construct
from driftwarden.core.errors import UsageError
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.model.plan import PlanContent, PlanScope
from driftwarden.reports.description import describe_suppression
from driftwarden.scan.evaluate.evaluation import apply_selection
from driftwarden.scan.evaluate.finding_ids import select_findings
from driftwarden.scan.stack import StackScanDetails


def resolve_findings(ids: Sequence[str], scan: StackScanDetails) -> PlanScope:
    """Return the scope of a request for findings. Only the planner's own scan gives an id its meaning.

    Raises:
        UsageError: The scan has no such finding or several, or the finding is suppressed.
    """
    paths: dict[str, tuple[str, ...]] = {}
    for finding in select_findings(ids, scan.report.findings):
        if finding.suppression:
            cause = describe_suppression(finding.suppression)
            raise UsageError(f"The finding {finding.id} is not reverted, because it is {cause}.")
        paths[finding.logical_id] = (*paths.get(finding.logical_id, ()), format_path(finding.path))
    return PlanScope(paths=paths)


def describe_scope(plan: PlanContent) -> dict[str, Any]:
    """Return the fields, apart from the stack, of the `revert` input that requests a plan."""
    scope = plan.scope or PlanScope()
    ids = sorted(plan.get_finding_id(name, path) for name, paths in scope.paths.items() for path in paths)
    if ids:
        return {"findings": ids}
    if scope.construct_path:
        return {"removals": scope.removals, "constructPath": scope.construct_path}
    return {"removals": scope.removals}


def build_selector(selected: Mapping[str, Iterable[str]]) -> ResourceSelector | None:
    """Convert printed paths by logical id. Return None for none, because an empty selector matches all."""
    paths = {}
    for name, texts in selected.items():
        if parsed := tuple(map(parse_path, texts)):
            paths[name] = parsed
    if not paths:
        return None
    return ResourceSelector(paths=paths)


def limit_scan(scan: StackScanDetails, scope: PlanScope) -> StackScanDetails:
    """Select the requested findings as `--only` does, but keep what was read about the other resources.

    Raises:
        UsageError: The scope's construct has no resource.
    """
    if scope.construct_path:
        inside = [
            r for r in scan.results if contains_construct(scope.construct_path, r.record.construct_path)
        ]
        if not inside:
            raise UsageError(f"The stack has no resource in the construct {scope.construct_path}.")
        return replace(scan, results=tuple(inside))

    only = build_selector(scope.paths)
    if only is None:
        return scan

    results = []
    for result in scan.results:
        differences = tuple(apply_selection(only, result.record.logical_id, d) for d in result.differences)
        pairs = zip(result.findings, differences, strict=True)
        findings = tuple(replace(f, suppression=f.suppression or d.suppression) for f, d in pairs)
        results.append(replace(result, differences=differences, findings=findings))
    return replace(scan, settings=replace(scan.settings, only=only), results=tuple(results))
