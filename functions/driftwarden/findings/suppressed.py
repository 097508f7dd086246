"""Updates a history's list of the findings that an acceptance or an ignore rule hides."""

from dataclasses import replace

from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.core.formatting.paths import parse_path
from driftwarden.findings.conversion import convert_finding
from driftwarden.findings.evidence import ScanEvidence
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import (
    FindingState,
    Revisions,
    TrackedFinding,
)
from driftwarden.findings.transitions import (
    change_timeline,
    keep_evidence,
    start_attribution,
    stays_ignored,
)


def list_suppressed(before: FindingHistory, evidence: ScanEvidence) -> list[TrackedFinding]:
    """List the accepted and ignored findings, most severe first. One that was not checked stays listed."""
    document = evidence.document
    suppressed_before = {finding.key: finding for finding in before.suppressed}
    open_or_suppressed = {finding.key: finding for finding in before.open_findings} | suppressed_before

    findings = {}
    for key, finding in suppressed_before.items():
        if not evidence.was_path_compared(finding.logical_id, parse_path(finding.path)):
            findings[key] = finding

    for reported in document.findings:
        key = document.get_key(reported)
        # What this scan reported replaces an entry that was kept above.
        findings.pop(key, None)
        old = suppressed_before.get(key)
        # An exception is a person's acceptance or ignore rule.
        if reported.suppression and reported.suppression.is_exception:
            finding = _suppress(convert_finding(reported, document), reported.suppression, before)
            if key in open_or_suppressed:
                finding = _continue_suppressed(open_or_suppressed[key], finding)
            if old:
                # It was suppressed before, so its state has not changed in this scan.
                finding = change_timeline(finding, since=old.timeline.since)
            findings[key] = finding
        elif old and stays_ignored(old, convert_finding(reported, document), evidence):
            # The rules could not be loaded, so the last valid ones still decide.
            findings[key] = change_timeline(old, last_seen=document.finished_at)
    return sorted(findings.values(), key=lambda finding: finding.level.rank)


def _suppress(finding: TrackedFinding, suppression: Suppression, before: FindingHistory) -> TrackedFinding:
    """Return a reported finding as a new entry of `FindingHistory.suppressed`."""
    state = FindingState.ACCEPTED
    if suppression.kind is SuppressionKind.RULE:
        state = FindingState.IGNORED
    return replace(start_attribution(finding, before), state=state, revisions=Revisions())


def _continue_suppressed(previous: TrackedFinding, finding: TrackedFinding) -> TrackedFinding:
    """Return a suppressed finding with its earlier age, and with its author if the value is the same."""
    if previous.digest == finding.digest:
        finding = replace(finding, attribution=previous.attribution)
    finding = keep_evidence(finding, previous)
    return change_timeline(finding, first_seen=previous.timeline.first_seen)
