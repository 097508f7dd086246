"""Exit codes of drift detection, shared by the CLI, the scanner and alerts.

A gap is acknowledged if, for example, an ignore rule covers it. Three tests tolerate different gaps:
- `is_fully_compared` tolerates none.
- `is_checked` tolerates values that AWS never returns, such as passwords. Summaries count with it.
- `is_incomplete` tolerates all but fixable gaps that are not acknowledged. It decides the exit code.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from driftwarden.core.findings import Gap, ResourceResult, StackReport, counts_as_drift
from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.core.property_paths import is_within
from driftwarden.core.severity import SeverityLevel

CLEAN: Final = 0
DRIFTED: Final = 1
"""A resource drifted or was deleted."""
FAILED: Final = 1
"""The stack could not be scanned. Drift and a crash exit with the same code."""
INCOMPLETE: Final = 2
"""No drift was found, but there is a gap that the user can clear, or the stack is empty or unsettled."""


def compute_exit_code(reports: Iterable[StackReport], fail_on: SeverityLevel | None = None) -> int:
    """Compute the exit code of a scan.

    Args:
        reports: The stack reports.
        fail_on: If set, only findings of at least this severity count as drift, whatever their kind.

    Returns:
        CLEAN, DRIFTED or INCOMPLETE (see `is_incomplete`).
    """
    incomplete = False
    for report in reports:
        policy = replace(report.policy, fail_on=fail_on or report.policy.fail_on)
        if any(counts_as_drift(finding, policy) for finding in report.findings):
            return DRIFTED
        if any(resource.lacks_state for resource in report.resources):
            return DRIFTED
        if report.is_unsettled or any(item.lacks_capture or is_incomplete(item) for item in report.resources):
            incomplete = True
    if incomplete:
        return INCOMPLETE
    return CLEAN


def is_incomplete(resource: ResourceResult) -> bool:
    """Return whether a resource has a gap that the user can clear and has not acknowledged.

    Only such a gap alerts or gives INCOMPLETE. A cause without fixable gaps concerns the whole resource.
    """
    if fixable := [gap for gap in resource.gaps if gap.fixable]:
        return not all(gap.acknowledged_by for gap in fixable)
    # No permission or retry helps with an unresolved token, so it does not make the scan incomplete.
    return get_not_compared_cause(resource) not in (None, NotComparedCause.UNRESOLVED_TOKEN)


def list_open_gaps(resource: ResourceResult) -> list[Gap]:
    """List the gaps that make a resource incomplete. One with an empty path is the whole resource."""
    if not is_incomplete(resource):
        return []
    gaps = [gap for gap in resource.gaps if gap.fixable and not gap.acknowledged_by]
    if gaps:
        return gaps
    whole = Gap(
        path=(), reason=resource.reason, fixable=True, fault=resource.fault, error_code=resource.error_code
    )
    return [whole]


def has_own_gap(resource: ResourceResult) -> bool:
    """Return whether a resource is incomplete for any reason other than a fault that stacks can share."""
    return not all(gap.fault for gap in list_open_gaps(resource))


def is_fully_compared(resource: ResourceResult) -> bool:
    """Return whether a resource was read and has no gap of any kind."""
    is_read = resource.outcome in (Outcome.CLEAN, Outcome.DRIFTED, Outcome.DELETED)
    return is_read and not (resource.cause or resource.gaps or resource.lacks_capture)


def is_checked(resource: ResourceResult) -> bool:
    """Return whether a resource counts as checked: everything that AWS can return was compared."""
    write_only = [gap.path for gap in resource.gaps if gap.write_only]
    gaps = tuple(gap for gap in resource.gaps if gap.fixable or not is_within(gap.path, write_only))
    return is_fully_compared(replace(resource, gaps=gaps))


def combine_exit_codes(*statuses: int) -> int:
    """Combine exit codes; DRIFTED and FAILED take precedence over INCOMPLETE."""
    if DRIFTED in statuses:
        return DRIFTED
    if INCOMPLETE in statuses:
        return INCOMPLETE
    return CLEAN


def get_not_compared_cause(resource: ResourceResult) -> NotComparedCause | None:
    """Return why a resource was not fully compared, or None if it was.

    A `notCompared` resource without a cause counts as a failed read, so it never looks clean.
    """
    if resource.cause is None and resource.outcome is Outcome.NOT_COMPARED:
        return NotComparedCause.READ_FAILED
    return resource.cause
