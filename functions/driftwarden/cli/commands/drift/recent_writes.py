"""Account for a deploy or a revert that may still be changing a scanned stack's resources."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime

from driftwarden.cli.session import CommandSession
from driftwarden.core.errors import StateError
from driftwarden.core.findings import StackReport
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import StackState
from driftwarden.reports.display import format_location
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import scan_stacks
from driftwarden.state.deploy_race import rescan_if_deployed


def recheck_after_deploy(
    state: StackState, report: StackReport, session: CommandSession, settings: ScanSettings
) -> StackReport:
    """Scan again if the stack was deployed meanwhile, and warn if a deploy may explain the findings."""

    def rescan(newer: StackState) -> StackReport:
        return scan_stacks(
            [newer],
            session.clients,
            settings=settings,
            redactor=session.redactor,
            rate_limiter=session.limits,
        )[0]

    _, report = rescan_if_deployed(state, report, session.store, rescan)
    if not report.during_deployment:
        return report
    warning = f"the differences may be caused by a deploy: {report.during_deployment}"
    return replace(report, warnings=(*report.warnings, warning))


def note_unconfirmed_reverts(report: StackReport, session: CommandSession) -> StackReport:
    """Add a warning for each finding whose revert was applied but not confirmed."""
    if not report.findings:
        return report
    try:
        reverts = session.store.control.load_unconfirmed(report.ref)
    except StateError as error:
        return replace(report, warnings=(*report.warnings, f"unconfirmed reverts were not checked: {error}"))
    now = format_timestamp(datetime.now(UTC))
    warnings = []
    for revert in reverts:
        finding = revert.find_remaining(report.findings)
        if finding is None:
            continue
        subject = f"the revert of {format_location(finding)} that AWS accepted at {revert.applied_at}"
        if now < revert.due_at:
            warnings.append(f"{subject} is not visible yet")
        else:
            warnings.append(f"{subject} did not take effect, or was undone")
    return replace(report, warnings=(*report.warnings, *warnings))
