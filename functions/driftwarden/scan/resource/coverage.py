"""Records what the scan of one resource could not compare.

Each such value is a gap. It is fixable if, for example, a permission would make it readable.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from driftwarden.compare.coverage import is_editable
from driftwarden.core.findings import Gap, GapCause, ResourceResult
from driftwarden.core.model import NotComparedCause, Outcome, Properties, ReadFailure, ResourceState
from driftwarden.scan.read.context import ReadContext
from driftwarden.scan.resource.result import ResourceScanResult, build_uncompared_result
from driftwarden.scan.resource.withheld import is_withheld_read, list_denied_gaps, list_withheld_paths
from driftwarden.secrets import ResolvedBaseline


def merge_gaps(result: ResourceScanResult, gaps: Sequence[Gap]) -> ResourceScanResult:
    """Add gaps to a result. Of two gaps at one path, keep the fixable one."""
    fixable_last = sorted((*result.resource.gaps, *gaps), key=lambda gap: gap.fixable)
    by_path = {gap.path: gap for gap in fixable_last}
    return replace(result, resource=replace(result.resource, gaps=tuple(by_path.values())))


def summarize_coverage(
    record: ResourceState,
    resolved: ResolvedBaseline,
    live: Properties,
    read_context: ReadContext,
    unread: Sequence[Gap],
) -> ResourceResult:
    """Return a resource's gaps, and its outcome before the differences are evaluated."""
    denied = list_denied_gaps(live, read_context)
    rejected = [
        Gap(path=(name,), reason=str(error))
        for name, error in sorted(read_context.optional_failures.items())
        if error.is_permanent
    ]
    masked = [
        Gap(path=path, cause=GapCause.MASKED)
        for path in resolved.masked
        if is_editable(record.resource_type, path)
    ]

    cause = resolved.cause
    if denied:
        cause = NotComparedCause.REFUSED
    outcome = Outcome.CLEAN
    if cause is not None:
        outcome = Outcome.NOT_COMPARED
    reasons = [gap.reason for gap in denied]
    if resolved.reason:
        reasons.insert(0, resolved.reason)

    return ResourceResult(
        logical_id=record.logical_id,
        resource_type=record.resource_type,
        outcome=outcome,
        cause=cause,
        reason="; ".join(reasons),
        references_unresolved=resolved.cause is not None,
        withheld_paths=list_withheld_paths(live, read_context),
        unknown_paths=resolved.list_unknown_paths(),
        gaps=(*masked, *resolved.gaps, *denied, *rejected, *unread),
    )


def describe_failed_read(record: ResourceState, failure: ReadFailure) -> ResourceScanResult:
    """Return the result for a resource that could not be read."""
    result = build_uncompared_result(record, NotComparedCause.READ_FAILED, failure.reason)
    if is_withheld_read(failure, record.resource_type):
        whole_resource = ()
        return replace(result, resource=replace(result.resource, withheld_paths=(whole_resource,)))
    return result
