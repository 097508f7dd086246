"""Tells edits from what a failed CloudFormation operation left.

Suppose that an update raises a queue's timeout from 45 to 90, and fails before it reaches the queue. The
template says 90, but the queue's last event and the snapshot show that 45 is no edit, and that 60 is one.
Without either of them, a difference is reported as not compared (a gap) unless it is critical.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from driftwarden.compare.explain import Decision, Verdict
from driftwarden.core.findings import Gap
from driftwarden.core.model import NotComparedCause, Outcome, Path
from driftwarden.scan.resource.result import ResourceScanResult, build_uncompared_result
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.deployments import identify_resource
from driftwarden.scan.snapshots.document import ResourceSnapshot
from driftwarden.scan.snapshots.failure_origin import Origin, OriginFinder

_UNCERTAIN: Final = (
    "the failed operation may explain a difference, and no readable stack event shows what it deployed; "
    "repair the stack"
)
_RULE: Final = "CloudFormation left this value when the stack's last operation failed."


def exclude_failure_effects(
    scanner: ResourceScanner,
    result: ResourceScanResult,
    snapshot: ResourceSnapshot | None = None,
    open_paths: Sequence[Path] = (),
) -> ResourceScanResult:
    """Return the result without the differences that a failed operation explains, or may explain.

    Args:
        scanner: The scanner of the stack. A resource with differences is read again, at most twice.
        result: An unevaluated result. One that was already checked is returned as it is.
        snapshot: The resource's snapshot from earlier scans.
        open_paths: The paths of the resource's open findings. They never become gaps.
    """
    operation = scanner.state.failed_operation
    if operation is None or result.is_failure_checked or not result.differences:
        return result
    identity = identify_resource(result.record, scanner.state.origin)
    if not (snapshot and snapshot.deployment and snapshot.deployment.identity == identity):
        snapshot = None

    finder = OriginFinder(scanner, operation, result, snapshot, open_paths)
    edits = []
    gaps = list(result.resource.gaps)
    decisions = list(result.decisions)
    for item in result.differences:
        match finder.find_origin(item):
            case Origin.EDIT:
                edits.append(item)
            case Origin.UNKNOWN:
                gaps.append(Gap(path=result.mask_path(item), reason=_UNCERTAIN))
            case Origin.CLOUDFORMATION:
                decisions.append(Decision(item.path, Verdict.EXPLAINED, _RULE))

    resource = replace(result.resource, gaps=tuple(gaps))
    if resource.outcome is Outcome.DELETED and gaps:
        cause = NotComparedCause.UNRESOLVED_TOKEN
        resource = build_uncompared_result(result.record, cause, _UNCERTAIN).resource
    elif resource.outcome is Outcome.DELETED and not edits:
        resource = replace(resource, outcome=Outcome.CLEAN)
    return replace(
        result,
        resource=resource,
        differences=tuple(edits),
        decisions=tuple(decisions),
        is_failure_checked=True,
    )


def has_uncertain_values(result: ResourceScanResult) -> bool:
    """Return whether `exclude_failure_effects` turned a difference into a gap."""
    resource = result.resource
    return resource.reason == _UNCERTAIN or any(gap.reason == _UNCERTAIN for gap in resource.gaps)
