"""Exit codes of drift detection, shared by the CLI, the scanner and alerts."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from driftwarden.core.model import Finding, NotComparedCause, Outcome, SeverityLevel, StackReport

CLEAN: Final = 0
DRIFTED: Final = 1
"""A resource drifted or was deleted. A crash exits with the same code."""
INCOMPLETE: Final = 2
"""No drift was found, but a supported resource could not be compared."""


def compute_exit_code(reports: Iterable[StackReport], fail_on: SeverityLevel | None = None) -> int:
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
            if _counts_as_drift(finding, fail_on):
                return DRIFTED
            incomplete = incomplete or get_not_compared_cause(finding) not in (
                None,
                NotComparedCause.UNRESOLVED_TOKEN,
            )
    return INCOMPLETE if incomplete else CLEAN


def combine_exit_codes(*statuses: int) -> int:
    """Combine exit codes; DRIFTED takes precedence over INCOMPLETE."""
    return next((status for status in (DRIFTED, INCOMPLETE) if status in statuses), CLEAN)


def _counts_as_drift(finding: Finding, fail_on: SeverityLevel | None) -> bool:
    drifted = finding.outcome in (Outcome.DRIFTED, Outcome.DELETED)
    if fail_on is None:
        return drifted
    # Unclassified drift counts, so that it cannot slip through a CI check.
    return finding.level.is_at_least(fail_on) if finding.level else drifted


def get_not_compared_cause(finding: Finding) -> NotComparedCause | None:
    """Return why a resource was not fully compared, or None if it was.

    A `notCompared` finding without a cause counts as a failed read, so it never looks clean.
    """
    if finding.cause is None and finding.outcome is Outcome.NOT_COMPARED:
        return NotComparedCause.READ_FAILED
    return finding.cause
