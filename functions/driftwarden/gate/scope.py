"""Limit a scan to what a requester selected: findings (`scope.paths`), a construct, or a whole stack."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from driftwarden.core.construct_paths import contains_construct
from driftwarden.core.errors import UsageError
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.model.plan import PlanContent, PlanScope
from driftwarden.remediation.plan.partners import CompletedRequest
from driftwarden.remediation.plan.selection import select_paths
from driftwarden.scan.evaluate.finding_ids import select_findings
from driftwarden.scan.stack import StackScanDetails
from driftwarden.wording.description import describe_suppression


def resolve_findings(ids: Sequence[str], scan: StackScanDetails) -> list[Finding]:
    """Return the requested findings. Only the planner's own scan gives an id its meaning.

    Raises:
        UsageError: The scan has no such finding or several, or the finding is suppressed.
    """
    findings = select_findings(ids, scan.report.findings)
    for finding in findings:
        if finding.suppression:
            cause = describe_suppression(finding.suppression)
            raise UsageError(
                f"The finding {finding.id} is not reverted, because it is {cause}. "
                f"`driftwarden explain {finding.id}` shows the details. If it is accepted or ignored, "
                "withdraw the acceptance or the ignore rule, and then request the revert again."
            )
    return findings


def build_scope(request: CompletedRequest) -> PlanScope:
    """Return the scope of a request for findings. The executor uses it as it is, and adds no partner."""
    selected = ResourceSelector().with_findings(request.findings)
    paths = {name: tuple(map(format_path, items)) for name, items in selected.paths.items()}
    if request.added:
        return PlanScope(paths=paths, added=tuple(finding.id for finding in request.added))
    return PlanScope(paths=paths)


def describe_scope(plan: PlanContent) -> dict[str, Any]:
    """Return the fields, apart from the stack, of the `revert` input that requests a plan."""
    scope = plan.scope or PlanScope()
    selected = {plan.get_finding_id(name, path) for name, paths in scope.paths.items() for path in paths}
    # A retry must judge a partner again, and its id would lift the guard for containment.
    ids = sorted(selected.difference(scope.added))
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
            raise UsageError(
                f"The stack has no resource in the construct {scope.construct_path}. "
                "Copy the path from the alert, or request finding ids."
            )
        return replace(scan, results=tuple(inside))

    only = build_selector(scope.paths)
    if only is None:
        return scan
    return select_paths(scan, only)
