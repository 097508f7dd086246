"""Exit codes of drift detection, shared by the CLI, the scanner and alerts."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from driftwarden.model import Cause, Finding, Level, Outcome, StackReport

CLEAN: Final = 0
DRIFTED: Final = 1
"""A resource drifted or was deleted. A crash exits with the same code."""
INCOMPLETE: Final = 2
"""No drift was found, but a supported resource could not be compared."""


def detection_status(reports: Iterable[StackReport], fail_on: Level | None = None) -> int:
    """Compute the exit code of a scan.

    Args:
        reports: The stack reports.
        fail_on: If set, only findings of at least this severity count as drift, including undeclared values.

    Returns:
        CLEAN, DRIFTED or INCOMPLETE. Unresolved tokens are permanent, so they never cause INCOMPLETE.
    """
    incomplete = False
    for report in reports:
        for finding in report.findings:
            if _counts(finding, fail_on):
                return DRIFTED
            incomplete = incomplete or uncompared_cause(finding) not in (None, Cause.UNRESOLVED_TOKEN)
    return INCOMPLETE if incomplete else CLEAN


def joint_status(*statuses: int) -> int:
    """Combine exit codes; DRIFTED takes precedence over INCOMPLETE."""
    return next((status for status in (DRIFTED, INCOMPLETE) if status in statuses), CLEAN)


def _counts(finding: Finding, fail_on: Level | None) -> bool:
    drifted = finding.outcome in (Outcome.DRIFTED, Outcome.DELETED)
    if fail_on is None:
        return drifted
    # Unclassified drift counts, so that it cannot slip through a CI check.
    return finding.level.reaches(fail_on) if finding.level else drifted


def uncompared_cause(finding: Finding) -> Cause | None:
    """Return why a resource was not fully compared, or None if it was.

    A `notCompared` finding without a cause counts as a failed read, so it never looks clean.
    """
    if finding.cause is None and finding.outcome is Outcome.NOT_COMPARED:
        return Cause.READ_FAILED
    return finding.cause
