"""Decides whether a finding can be accepted, and with which value.

An acceptance suppresses a finding while it has one live value, so it must record the value that the user saw.
"""

import shlex

from driftwarden.core.advice import UNREAD_VALUES, format_cli_command
from driftwarden.core.findings import Finding, Suppression, SuppressionKind
from driftwarden.core.formatting.timestamps import format_time
from driftwarden.core.severity import SeverityLevel
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.sealing import unseal_evidence
from driftwarden.findings.model.value_hashes import has_redacted_value
from driftwarden.remediation.accept import AcceptedValue, find_refusal
from driftwarden.responses.selection import SelectedFinding
from driftwarden.responses.session import ReviewSession
from driftwarden.wording.description import describe_suppression


class NotAcceptableError(Exception):
    """A finding cannot be accepted. The message says why, without final punctuation."""


def review_finding(session: ReviewSession, item: SelectedFinding) -> AcceptedValue:
    """Return what the finding's acceptance records. Raises NotAcceptableError."""
    finding = item.finding
    if finding is None and not item.path:
        raise NotAcceptableError("the finding is about a failed or incomplete scan, not about a value")
    if finding is None:
        raise _build_outdated_report_error(session, item)
    if finding.suppression:
        raise NotAcceptableError(_explain_suppression(session, item.id, finding.suppression))
    if not item.is_named and item.has_unfinished_deploy:
        raise NotAcceptableError(
            "an unfinished or failed stack update may have set this value. To accept it anyway, name the "
            "finding by its id"
        )
    if session.ignore_file:
        _check_rule_can_pin(item, finding)

    if item.state:
        value = AcceptedValue.from_scan(item.state, finding)
    else:
        value = _read_reported_value(session, item, finding)
    if reason := find_refusal(finding, value.value_hash):
        raise NotAcceptableError(reason)
    if not item.is_named and finding.severity.level is SeverityLevel.CRITICAL:
        raise NotAcceptableError(
            f"it is critical ({finding.severity.reason}). To accept it, name its id: {item.id}"
        )
    return value


def _explain_suppression(session: ReviewSession, finding_id: str, suppression: Suppression) -> str:
    text = f"it is already suppressed ({describe_suppression(suppression)})"
    if not suppression.is_exception:
        return text
    verb = "accept" if suppression.kind is SuppressionKind.ACCEPTANCE else "ignore"
    command = shlex.join(("driftwarden", verb, finding_id, "--withdraw", *session.scan_arguments))
    return f"{text}. To change the expiry or the reason, first run `{command}`"


def _check_rule_can_pin(item: SelectedFinding, finding: Finding) -> None:
    """A local rule has the value in plain text, and the file goes into git."""
    if finding.is_masked:
        raise NotAcceptableError(
            "its value is masked, so a rule in a local file could not tell it from a later value. Put a "
            "secret reference into the template, or use `ignore`, which suppresses later values too"
        )


def _read_reported_value(session: ReviewSession, item: SelectedFinding, finding: Finding) -> AcceptedValue:
    """Combine the value in the last report with the hashes in the finding history."""
    tracked = item.stored.tracked
    if tracked:
        tracked = unseal_evidence(tracked, session.load_key)
        if tracked.evidence.sealed:
            raise NotAcceptableError(f"its resource's hidden values could not be read. {UNREAD_VALUES}")
    report = item.stored.report
    if not (tracked and tracked.evidence.expectation and report and report.state):
        raise _build_outdated_report_error(session, item)
    declaration_hash = tracked.evidence.expectation.acceptance_scope
    # The user reviews the report's value, so it must be the one that the history has.
    if not (declaration_hash and has_redacted_value(tracked.live_hash, finding)):
        raise _build_outdated_report_error(session, item)
    # All masked values look alike, so without an alert the user cannot know that this is a new one.
    if finding.is_masked and _has_unsent_change(item.stored.history, tracked):
        raise NotAcceptableError(
            f"the masked value changed again at {format_time(tracked.timeline.since)}, and the alert about "
            "that change has not been sent yet. Wait for that alert, and review the change first"
        )
    value_hash = ""
    if tracked.evidence.observation:
        value_hash = tracked.evidence.observation.hash
    return AcceptedValue(finding, value_hash, declaration_hash, report.state.stack_arn)


def _has_unsent_change(history: FindingHistory | None, tracked: TrackedFinding) -> bool:
    """Return whether the finding has changed since its last alert."""
    if history is None:
        return False
    revisions = tracked.revisions
    sent = history.sent.alerts.get(revisions.id)
    if sent is None:
        return False
    return sent.revision < revisions.number or bool(revisions.pending_since)


def _build_outdated_report_error(session: ReviewSession, item: SelectedFinding) -> NotAcceptableError:
    command = format_cli_command(session.deployment_name, "scan", item.stack.name)
    return NotAcceptableError(
        f"the last scan report lacks the data that `accept` needs. Run `{command}` first"
    )
