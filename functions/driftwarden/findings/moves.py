"""Carries a finding over when it gets another logical id, or when its path or value becomes masked."""

from __future__ import annotations

from dataclasses import replace

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.findings.evidence import has_redacted_value, identify_value
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import FindingState, Revisions, TrackedFinding
from driftwarden.findings.parts import (
    Closure,
)
from driftwarden.findings.revisions import restate_value
from driftwarden.reports.document import ScanReport
from driftwarden.secrets.references import MASK


def move_findings(history: FindingHistory, document: ScanReport) -> FindingHistory:
    """Return the history with each finding under the key and digest that the report has for it.

    A moved finding keeps its age and is not alerted again. Its old key is closed, for sinks and the log.
    """
    reported = {
        f.evidence.previous_key: f for f in document.findings if f.evidence and f.evidence.previous_key
    }
    # When masked paths are numbered anew, each number stays with its key.
    taken = {f.key for f in history.open_findings if MASK in f.path}
    reported = {
        key: f for key, f in reported.items() if (new := document.get_key(f)) == key or new not in taken
    }
    moved = {f.key: _move(f, reported[f.key], document) for f in history.findings if f.key in reported}
    findings = {
        f.key: _close(f, moved[f.key], document) if f.key in moved else f for f in history.findings
    } | {finding.key: finding for finding in moved.values()}
    suppressed = [_move(f, reported[f.key], document) if f.key in reported else f for f in history.suppressed]
    renamed = {
        old.fingerprint: new.fingerprint for old, new in zip(history.suppressed, suppressed, strict=True)
    }
    notices = [
        notice.model_copy(update={"fingerprint": renamed.get(notice.fingerprint, notice.fingerprint)})
        for notice in history.active_notices
    ]
    return history.model_copy(
        update={"findings": list(findings.values()), "suppressed": suppressed, "active_notices": notices}
    )


def _move(finding: TrackedFinding, reported: Finding, document: ScanReport) -> TrackedFinding:
    if (key := document.get_key(reported)) != finding.key:
        path = format_path(reported.path)
        finding = replace(finding, key=key, logical_id=reported.logical_id, path=path)
    proof = reported.evidence
    # A new key changes the hash of the same value.
    if not proof or not (
        proof.is_unchanged or (has_redacted_value(finding.digest, reported) and not proof.has_new_hash)
    ):
        return finding
    current = finding.revisions.current
    moved = replace(finding, digest=identify_value(reported))
    is_confirmed = current and current.digest == finding.digest
    if not is_confirmed:
        return moved
    return restate_value(moved, digest=moved.digest)


def _close(finding: TrackedFinding, moved: TrackedFinding, document: ScanReport) -> TrackedFinding:
    return replace(
        finding,
        state=FindingState.REMOVED,
        timeline=replace(finding.timeline, since=document.finished_at),
        closure=Closure(end_note=f"it continues on {moved.logical_id} under another id"),
        suppression=None,
        revisions=Revisions(),
    )
