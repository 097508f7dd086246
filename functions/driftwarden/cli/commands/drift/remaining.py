"""Show the drift that remains after `drift --revert`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from driftwarden.cli.session import CommandSession
from driftwarden.core.exit_codes import is_incomplete
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.model.jobs import RevertResult
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.text.results import render_not_compared, render_remaining_drift
from driftwarden.scan.stack import StackScanDetails, scan_stacks


def print_remaining_drift(
    session: CommandSession, scanned: StackScanDetails, results: Sequence[RevertResult]
) -> None:
    """Rescan the resources that were updated or only partly selected, and print all open findings."""
    findings = scanned.report.findings
    settings = scanned.settings
    updated = {result.logical_id for result in results}
    partly_selected = {name for name, paths in settings.only.paths.items() if paths}
    stale = updated | partly_selected
    if stale:
        settings = replace(settings, only=ResourceSelector(paths=dict.fromkeys(stale, ())))
        (report,) = scan_stacks(
            [scanned.scanner.state], session.clients, settings=settings, redactor=session.redactor
        )
        findings = (*(finding for finding in findings if finding.logical_id not in stale), *report.findings)
        if any(map(is_incomplete, report.resources)):
            session.out.print_lines(render_not_compared(report))

    # AWS accepted these reverts, and may still apply them.
    pending = set()
    for result in results:
        if result.status is RevertStatus.UNCONFIRMED:
            pending |= {(result.logical_id, finding.path) for finding in result.remaining}
    remaining = [finding for finding in findings if (finding.logical_id, finding.path) not in pending]
    session.out.print_lines(render_remaining_drift(remaining))
