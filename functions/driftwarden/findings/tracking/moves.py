"""Carries a finding over when it gets another logical id, or when its path or value becomes masked.

A finding's key is derived from its logical id and path, and its hash from its redacted value. Both can
change while nothing changes in AWS, for example when a deploy turns a value into a secret. The scan
recognizes such a finding, and names the stored one in `evidence.previous_key`. If a list is now reported
by element, several findings name the same one.
"""

from __future__ import annotations

from dataclasses import replace

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.findings.model.finding import FindingState, Revisions, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.parts import Closure
from driftwarden.findings.model.sent import SentAlert, SentRecord
from driftwarden.findings.model.value_hashes import has_redacted_value, hash_shown_value, identify_value
from driftwarden.findings.tracking.revisions import restate_value
from driftwarden.reports.document import ScanReport
from driftwarden.secrets.text.references import MASK


def move_findings(history: FindingHistory, document: ScanReport) -> FindingHistory:
    """Return the history with each finding under the key and hash that the report has for it.

    A moved finding keeps its age and is not alerted again. Its old key is closed, for sinks and the log.
    """
    reported = _index_by_previous_key(history, document)

    findings = {finding.key: finding for finding in history.findings}
    moved = {}
    sent = history.sent
    for old in history.findings:
        if old.key not in reported:
            continue
        new, *others = (_move(old, finding, document) for finding in reported[old.key])
        moved[new.key] = new
        findings[old.key] = _close_moved(old, new.logical_id, document)
        for other in others:
            revisions = replace(other.revisions, id=hash_shown_value([other.key, old.revisions.id])[:12])
            moved[other.key] = replace(other, revisions=revisions)
            sent = _copy_last_alerts(sent, old.revisions.id, revisions.id)
    # A finding that kept its key replaces its closed copy.
    findings.update(moved)

    suppressed = []
    fingerprints = {}
    for old in history.suppressed:
        continued = [_move(old, finding, document) for finding in reported.get(old.key, ())] or [old]
        suppressed += continued
        fingerprints[old.fingerprint] = [new.fingerprint for new in continued]

    notices = []
    for notice in history.active_notices:
        for fingerprint in fingerprints.get(notice.fingerprint, [notice.fingerprint]):
            notices.append(notice.model_copy(update={"fingerprint": fingerprint}))

    update = {
        "findings": list(findings.values()),
        "suppressed": suppressed,
        "active_notices": notices,
        "sent": sent,
    }
    return history.model_copy(update=update)


def list_previously_suppressed(history: FindingHistory, document: ScanReport) -> list[TrackedFinding]:
    """Return the history's suppressed findings for the log. One that the report continues is closed."""
    reported = _index_by_previous_key(history, document)
    findings = []
    for old in history.suppressed:
        if old.key in reported:
            findings.append(_close_moved(old, reported[old.key][0].logical_id, document))
        else:
            findings.append(old)
    return findings


def _close_moved(finding: TrackedFinding, logical_id: str, document: ScanReport) -> TrackedFinding:
    """Close a finding whose revisions went to another key, so that this end causes no alert."""
    return replace(
        finding,
        state=FindingState.REMOVED,
        timeline=replace(finding.timeline, since=document.finished_at),
        closure=Closure(end_note=f"it continues on {logical_id} under another id"),
        suppression=None,
        revisions=Revisions(),
    )


def _copy_last_alerts(sent: SentRecord, source_id: str, target_id: str) -> SentRecord:
    """Record the alerts about one finding for another too. An incident stays with the first."""

    def copy(alerts: dict[str, SentAlert] | None) -> dict[str, SentAlert] | None:
        if alerts is None or source_id not in alerts:
            return alerts
        return alerts | {target_id: replace(alerts[source_id], incident="")}

    return sent.model_copy(
        update={"alerts": copy(sent.alerts), "urgent": copy(sent.urgent), "chat": copy(sent.chat)}
    )


def _index_by_previous_key(history: FindingHistory, document: ScanReport) -> dict[str, list[Finding]]:
    """Return the reported findings that continue a stored one, most severe first, by the stored one's key."""
    # Paths that look the same when masked are told apart by a number, which can shift between scans. A move
    # onto the key of such an open finding would overwrite it, so that move is dropped.
    masked_keys = {finding.key for finding in history.open_findings if MASK in finding.path}
    reported: dict[str, list[Finding]] = {}
    for finding in sorted(document.findings, key=lambda finding: finding.severity.level.rank):
        if finding.evidence is None or not finding.evidence.previous_key:
            continue
        key = document.get_key(finding)
        if key == finding.evidence.previous_key or key not in masked_keys:
            reported.setdefault(finding.evidence.previous_key, []).append(finding)
    return reported


def _move(finding: TrackedFinding, reported: Finding, document: ScanReport) -> TrackedFinding:
    key = document.get_key(reported)
    if key != finding.key:
        finding = replace(finding, key=key, logical_id=reported.logical_id, path=format_path(reported.path))
    if not _has_same_value(finding, reported):
        return finding

    moved = replace(finding, live_hash=identify_value(reported))
    current = finding.revisions.current
    if current and current.live_hash == finding.live_hash:
        return restate_value(moved, live_hash=moved.live_hash)
    return moved


def _has_same_value(finding: TrackedFinding, reported: Finding) -> bool:
    """Return whether the live value is unchanged, although a new key or mask may have changed its hash."""
    evidence = reported.evidence
    if evidence is None:
        return False
    if evidence.is_unchanged:
        return True
    # Two secrets look the same when redacted, so the hash of the real value must not have changed either.
    return has_redacted_value(finding.live_hash, reported) and not evidence.has_new_hash
