"""Add notes to a revert's result: which items were not sent and why, and which manual steps remain.

A revert can skip a selected item for safety, and the person who asked for it must learn that. For example,
Alice deletes a role's inline policy and attaches a managed policy in its place. If restoring the inline
policy fails, the managed policy stays attached so that the role keeps working, and the result says so.

An item is skipped in two cases:

1. It is blocked: it removes something that may be the replacement of a deleted value, and restoring that
   value (the "put-back") has failed. `PutBackTracker.find_blocked` has this reason, and two similar ones.
2. It is withheld: a stack update in progress may declare the value, or the request would contain a mask or an
   unresolved reference instead of the real value.
"""

from collections.abc import Mapping
from dataclasses import replace

from driftwarden.core.advice import join_reasons
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import Outcome, PropertyPath
from driftwarden.remediation.model.jobs import RevertJob, RevertResult
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.resources.registry import get_new_id_warning
from driftwarden.scan.resource.result import EvaluatedResource


def find_withheld(job: RevertJob, scanned: EvaluatedResource) -> dict[PropertyPath, str]:
    """Return the selected items to skip because a stack update in progress may be about to declare them.

    Returns:
        The message for each such item, by its redacted path.
    """
    return {
        item.printed_path: (
            f"{format_path(item.printed_path)} was kept, because a stack update that is in progress may "
            f"declare it. Revert again when that update has finished. {item.is_foreign.reason}"
        )
        for item in scanned.differences
        if item.is_foreign.awaits_deployment and item.printed_path in job.paths
    }


def add_withheld(result: RevertResult, withheld: Mapping[str, str]) -> RevertResult:
    """Return the result with a note on each property that was not sent, and at least UNRESOLVABLE.

    `withheld` maps each property that was not sent to its reason. If it is empty, the result is unchanged.
    """
    if not withheld:
        return result
    return result.add_note(RevertStatus.UNRESOLVABLE, join_reasons(dict.fromkeys(withheld.values())))


def add_blocked(
    result: RevertResult,
    scanned: EvaluatedResource,
    reasons: Mapping[PropertyPath, str],
    skipped: frozenset[PropertyPath],
) -> RevertResult:
    """Return the result with the removals that were skipped because a deleted value could not be restored.

    The value to remove may be the replacement of the deleted value, so removing it would leave the resource
    with neither. Each such removal stays in `remaining`, and makes the result FAILED.

    Args:
        result: The result of what was sent.
        scanned: The read from before the update.
        reasons: Why each removal is blocked, by redacted path.
        skipped: The redacted paths that were left out of the update.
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
    """Return the result with the manual steps that make the revert take effect, such as a database reboot.

    The steps are added only if AWS accepted all changes of the job.
    """
    if not result.status.is_applied:
        return result
    steps = {step for item in job.items for step in item.follow_ups}
    return replace(result, follow_ups=tuple(sorted(steps)))


def add_new_id_warning(result: RevertResult, scanned: EvaluatedResource) -> RevertResult:
    """Return the result with a warning if the revert recreated a deleted resource under a new physical id.

    For example, a restored security group rule gets a new id, while the stack still records the old id.
    """
    if not result.status.is_applied or scanned.resource.outcome is not Outcome.DELETED:
        return result
    warning = get_new_id_warning(result.resource_type)
    return replace(result, has_new_id=bool(warning)).add_note(result.status, warning)
