"""Get the value that the user reviews before accepting a finding.

An acceptance suppresses a finding while it has one live value, so it must record the value that the user saw.
"""

from __future__ import annotations

from typing import NamedTuple

from driftwarden.cli.lookup.findings import StoredFinding
from driftwarden.cli.lookup.rule_file import load_ignore_rules
from driftwarden.cli.lookup.scanner_data import add_snapshots
from driftwarden.cli.lookup.sources import switch_source
from driftwarden.cli.session import CommandSession
from driftwarden.core.advice import format_cli_command
from driftwarden.core.errors import StateError, UsageError
from driftwarden.core.findings import Finding
from driftwarden.core.model import StackId, StackRef
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.value_hashes import has_redacted_value
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.scan.evaluate.finding_ids import select_findings
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import scan_stacks
from driftwarden.state.acceptances import hash_scope


class ReviewedFinding(NamedTuple):
    """A finding, with what its acceptance records.

    Attributes:
        value_hash: The keyed hash of its live value, if it has one.
        declaration_hash: Of what the template declares at its path. The acceptance ends when it changes.
    """

    finding: Finding
    value_hash: str
    declaration_hash: str
    stack_arn: str


def load_for_review(
    session: CommandSession, reports: ReportBucket | None, stored: StoredFinding, finding_id: str
) -> ReviewedFinding:
    """Return a finding as a scanner reported it, or else scan for it. A responder cannot read resources.

    Raises:
        UsageError: There is no such finding, or its stored value may not be the current one.
    """
    is_suppressed = stored.finding is not None and bool(stored.finding.suppression)
    if stored.tracked and (stored.tracked.is_open or is_suppressed):
        return _read_reported_finding(session, stored, stored.tracked)
    return _scan_for_finding(open_stack_source(session, stored.stack), reports, stored.stack.ref, finding_id)


def open_stack_source(session: CommandSession, stack: StackId) -> CommandSession:
    """Return the session that loads a stack. Raises UsageError if it is in another account."""
    if stack.account != session.clients.account_id:
        raise UsageError(f"The stack is in account {stack.account}. Add --role-arn with a role there.")
    return switch_source(session, stack.source)


def _read_reported_finding(
    session: CommandSession, stored: StoredFinding, tracked: TrackedFinding
) -> ReviewedFinding:
    """Combine the values in the last report with the hashes in the finding history."""
    finding = stored.finding
    report = stored.report
    declaration_hash = ""
    if tracked.evidence.expectation:
        declaration_hash = tracked.evidence.expectation.acceptance_scope
    if not (finding and report and report.state):
        raise _build_outdated_report_error(session, stored.stack)
    # The user reviews the report's value, so it must be the one that the history has.
    if not (declaration_hash and has_redacted_value(tracked.live_hash, finding)):
        raise _build_outdated_report_error(session, stored.stack)
    # All masked values look alike, so without an alert the user cannot know that this is a new one.
    if finding.is_masked and _has_unsent_change(stored.history, tracked):
        raise UsageError(
            f"The masked value changed again at {tracked.timeline.since}, and no alert has said so yet. "
            "Nothing was accepted. Wait for that alert, and review it."
        )
    value_hash = ""
    if tracked.evidence.observation:
        value_hash = tracked.evidence.observation.hash
    return ReviewedFinding(finding, value_hash, declaration_hash, report.state.stack_arn)


def _has_unsent_change(history: FindingHistory | None, tracked: TrackedFinding) -> bool:
    """Return whether the finding has changed since its last alert."""
    if history is None:
        return False
    revisions = tracked.revisions
    sent = history.sent.alerts.get(revisions.id)
    if sent is None:
        return False
    return sent.revision < revisions.number or bool(revisions.pending_since)


def _build_outdated_report_error(session: CommandSession, stack: StackId) -> UsageError:
    command = format_cli_command(session.deployment.name, "scan", stack.name)
    return UsageError(f"The last report lacks what an acceptance needs. Run `{command}` first.")


def _scan_for_finding(
    source: CommandSession, reports: ReportBucket | None, ref: StackRef, finding_id: str
) -> ReviewedFinding:
    """Scan the stack with the caller's credentials, for a finding that no scanner has reported."""
    settings = ScanSettings(undeclared="drift", strict=True, ignore=load_ignore_rules(source))
    try:
        state = source.store.load(ref)
    except StateError as error:
        raise UsageError(f"No scanner reports this finding as open. {error}") from error
    settings = add_snapshots(source, settings, reports)
    (report,) = scan_stacks([state], source.clients, settings=settings, redactor=source.redactor)
    (finding,) = select_findings([finding_id], report.findings)
    declaration_hash = hash_scope(state.records[finding.logical_id], finding.path)
    return ReviewedFinding(finding, finding.value_hash, declaration_hash, state.origin.stack_arn)
