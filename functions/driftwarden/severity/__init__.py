"""Assign a severity to each change and deleted resource. This package makes no AWS calls."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date

from driftwarden.ignore import FileRule
from driftwarden.model import Outcome, Record, StackReport

__all__ = ["judged"]


def judged(
    report: StackReport, records: Mapping[str, Record], custom: Sequence[FileRule], today: date
) -> StackReport:
    """Return a copy of the report with severities assigned.

    Args:
        report: The stack's scan results.
        records: The stack's resources by logical id.
        overrides: Entries of the user's rules file. Its severity rules override the built-in ones.
        today: The date used to check whether an override has expired.
    """
    if all(f.outcome in (Outcome.CLEAN, Outcome.SKIPPED) and not f.appeared for f in report.findings):
        return report
    # Imported lazily because there are many rules and most scans find no drift.
    from driftwarden.severity.custom import overridden
    from driftwarden.severity.judge import judged_findings

    return overridden(replace(report, findings=judged_findings(report.findings, records)), custom, today)
