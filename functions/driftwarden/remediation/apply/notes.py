"""Explain in a revert's result what was not sent, and what is left to do by hand.

Terms:
    blocked: A removal is not sent, because restoring what it may replace (its put-back) has failed.
    withheld: A value is not sent, because a running deploy may declare it, or it has a mask or reference.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import Outcome, PropertyPath
from driftwarden.remediation.model.jobs import RevertJob, RevertResult
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.resources.registry import get_new_id_warning
from driftwarden.scan.resource.result import ResourceScanResult


def find_withheld(job: RevertJob, scanned: ResourceScanResult) -> dict[PropertyPath, str]:
    """Return a reason for each selected item that a running deploy may declare."""
    return {
        item.printed_path: (
            f"{format_path(item.printed_path)} was kept, because a stack update that is in progress may "
            f"declare it. Revert again when that update has finished. {item.is_foreign.reason}"
        )
        for item in scanned.differences
        if item.is_foreign.awaits_deployment and item.printed_path in job.paths
    }


def add_withheld(result: RevertResult, withheld: Mapping[str, str]) -> RevertResult:
    """Add the reasons for properties that were not sent to a result."""
    if not withheld:
        return result
    return result.add_note(RevertStatus.UNRESOLVABLE, "; ".join(dict.fromkeys(withheld.values())))


def add_blocked(
    result: RevertResult,
    scanned: ResourceScanResult,
    reasons: Mapping[PropertyPath, str],
    skipped: frozenset[PropertyPath],
) -> RevertResult:
    """Return the result with the removals that were not sent, because their put-back failed.

    Args:
        result: The result of what was sent.
        scanned: The read from before the update.
        reasons: Why each removal is blocked, by printed path.
        skipped: The printed paths that were left out of the update.
    """
    blocked = [finding for finding in scanned.findings if finding.path in reasons]
    # An added child is never part of the update, so verifying the update does not report it.
    unsent = [finding for finding in blocked if finding.path in skipped or finding.kind is Kind.ADDITION]
    remaining = (*result.remaining, *unsent)
    for finding in remaining:
        if finding.path in reasons:
            result = result.add_note(RevertStatus.FAILED, reasons[finding.path])
    return replace(result, remaining=remaining)


def add_follow_ups(result: RevertResult, job: RevertJob) -> RevertResult:
    """Return the result with the manual steps that the job's items need, if the job was applied."""
    if not result.status.is_applied:
        return result
    steps = {step for item in job.items for step in item.follow_ups}
    return replace(result, follow_ups=tuple(sorted(steps)))


def add_new_id_warning(result: RevertResult, scanned: ResourceScanResult) -> RevertResult:
    """Return the result with a warning if the resource was put back under a new physical id."""
    if not result.status.is_applied or scanned.resource.outcome is not Outcome.DELETED:
        return result
    warning = get_new_id_warning(result.resource_type)
    return replace(result, has_new_id=bool(warning)).add_note(result.status, warning)
