"""Follows up on reverts that AWS accepted, but whose result was not visible yet when the revert finished.

For example, a revert restores a policy, but the API still returns the edited policy. If a later scan reads
the expected value, the finding counts as reverted. If the drift is still there after the revert's deadline, a
notice says that the revert had no effect.
"""

from __future__ import annotations

from dataclasses import replace

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.property_paths import overlaps
from driftwarden.core.unconfirmed import UnconfirmedRevert
from driftwarden.findings.model.finding import FindingState, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.reports.document import Notice
from driftwarden.wording.display import format_location


def check_reverts(history: FindingHistory, scan: IndexedScan) -> FindingHistory:
    """Check the reverts that AWS accepted, but whose result was not yet visible when they finished.

    A revert worked if the scan compared its path and found no drift. It failed if the drift is still there
    after its deadline. Each revert is judged only once, so that a later edit is not taken for a failed
    revert.

    Args:
        history: The history, already updated with the scan's findings.
        scan: The scan.

    Returns:
        A copy in which confirmed findings are closed as reverted, and overdue reverts have a notice.
    """
    document = scan.document
    reverts = scan.inputs.unconfirmed_reverts
    if not reverts:
        return history
    settled = {revert.id for revert in reverts}.intersection(history.settled_reverts)
    findings = history.findings
    notices = []
    for revert in reverts:
        if revert.id in settled or document.started_at < parse_timestamp(revert.applied_at):
            continue
        remaining = revert.find_remaining(document.findings)
        if remaining and parse_timestamp(revert.due_at) <= document.started_at:
            settled.add(revert.id)
            notices.append(_build_notice(revert, remaining))
        elif not remaining and scan.was_path_compared(revert.logical_id, revert.path):
            settled.add(revert.id)
            findings = [_credit_revert(finding, revert) for finding in findings]
    update = {"findings": findings, "settled_reverts": sorted(settled)}
    return history.add_notices(notices).model_copy(update=update)


def _credit_revert(finding: TrackedFinding, revert: UnconfirmedRevert) -> TrackedFinding:
    is_resolved = finding.state is FindingState.RESOLVED and finding.timeline.since >= parse_timestamp(
        revert.applied_at
    )
    is_same = finding.logical_id == revert.logical_id and overlaps(parse_path(finding.path), [revert.path])
    if is_resolved and is_same:
        return replace(finding, state=FindingState.REVERTED)
    return finding


def _build_notice(revert: UnconfirmedRevert, finding: Finding) -> Notice:
    return Notice(
        kind="revertIneffective",
        message=f"The revert of {format_location(finding)} did not take effect. AWS accepted the change at "
        f"{revert.applied_at}, but the live value still differs from the expected value. Check the "
        "resource before you request another revert.",
        severity=finding.severity.level,
        logical_id=finding.logical_id,
    )
