"""Works out the `kind`, `severity`, `change` and `exitStatus` of an alert.

The outline has the alert's updates: its findings, problems and notices.
"""

from __future__ import annotations

from typing import Final, get_args

from driftwarden.core.exit_codes import CLEAN, DRIFTED, INCOMPLETE, combine_exit_codes
from driftwarden.core.severity import SeverityLevel
from driftwarden.findings.model.facts import Problem
from driftwarden.findings.model.finding import FindingState
from driftwarden.notifications.alert.model import AlertChange, AlertKind
from driftwarden.notifications.alert.outline import Outline, StackScan

_KINDS: Final[tuple[AlertKind, ...]] = get_args(AlertKind)
"""In order of precedence: an alert with updates of several kinds gets the first of these."""


def get_kind(outline: Outline) -> AlertKind:
    """Return the alert's `kind`. Only `resolved` says that its stacks have no open finding."""
    scan = outline.single_stack_scan
    if scan and scan.report.destroyed:
        return "destroyed"
    if scan and scan.report.error:
        return "failed"
    kinds = set()
    for update in outline.updates:
        if scan and update.change == "unchanged" and outline.is_unverified(update):
            kinds.add("incomplete")
        else:
            kinds.add(update.cause.kind)
    if kinds == {"ended"} and get_severity(outline) is None and get_exit_status(outline) == CLEAN:
        return "resolved"
    for kind in _KINDS:
        if kind in kinds:
            return kind
    return "notice"


def get_subject_tag(outline: Outline) -> str:
    """Return the word in brackets of the subject: the `kind`, in the words of the email.

    To a reader, `resolved` and `ended` are one outcome, and a rule ignores a finding.
    """
    kind = get_kind(outline)
    if kind == "resolved":
        return "ended"
    states = {update.cause.closed_state for update in outline.updates if update.cause.kind == "accepted"}
    if kind == "accepted" and states == {FindingState.IGNORED}:
        return FindingState.IGNORED.value
    return kind


def get_severity(outline: Outline) -> SeverityLevel | None:
    """Return the highest severity of what the alert is about, or None if all of that is over."""
    levels = {update.cause.level for update in outline.message.updates if not update.cause.is_all_clear}
    return min(levels, key=lambda level: level.rank, default=None)


def get_change(outline: Outline) -> AlertChange:
    """Return why the alert is sent. The precedence is new, changed, accepted, resolved and persisting."""
    changes = {update.change for update in outline.updates}
    has_accepted = any(update.cause.kind == "accepted" for update in outline.updates)
    if changes & {"new", "transient", "destroyed"}:
        return "new"
    # An acceptance can come as a notice, which must not make the alert `new`.
    if "notice" in changes and not has_accepted:
        return "new"
    if changes & {"changed", "raised"}:
        return "changed"
    if has_accepted:
        return "accepted"
    if "ended" in changes:
        return "resolved"
    return "persisting"


def get_exit_status(outline: Outline) -> int:
    """Return the combined exit status of the alert's stacks and open problems."""
    if outline.single_stack_scan:
        return _get_scan_status(outline.single_stack_scan)
    statuses = {update.exit_status for update in outline.updates}
    for update in outline.updates:
        problem = update.item
        if not isinstance(problem, Problem) or problem.ended_at or problem.kind == "undelivered":
            continue
        if problem.is_lost_watch:
            statuses.add(DRIFTED)
        else:
            statuses.add(INCOMPLETE)
    return combine_exit_codes(*statuses)


def _get_scan_status(scan: StackScan) -> int:
    """Combine the scan's exit status with that of the open findings that it did not check."""
    statuses: set[int] = {scan.report.exit_status}
    for finding in scan.history.open_findings:
        if not finding.assessment.is_drift:
            continue
        is_out_of_scope = not scan.report.covers(finding.logical_id)
        if is_out_of_scope and not finding.is_scan_health:
            statuses.add(DRIFTED)
        elif is_out_of_scope or finding.state is FindingState.UNKNOWN:
            statuses.add(INCOMPLETE)
    return combine_exit_codes(*statuses)
