"""Keeps a hidden value's identity when the key of its hash changes, so that nothing is sent again.

An earlier release stored a plain hash, a scan may have lacked the key, or the key was deleted. Converting
such a hash needs the key and the live value, so it is no migration. Every record of what was sent or logged
about the value changes too.
"""

import json
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.findings import Finding
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.sealing import unseal_evidence
from driftwarden.findings.model.value_hashes import hash_shown_value
from driftwarden.reports.document import ScanReport

_SINK_DIGITS: Final = 12
"""A sink's fingerprint has only the start of a hash."""
_KEY_DIGITS: Final = 32
_HASH_DIGITS: Final = 32


def replace_old_hashes(history: FindingHistory, document: ScanReport) -> FindingHistory:
    """Return the history with the `live_hash` of each reported finding in place of an older form of it."""
    reported = {document.get_key(finding): finding for finding in document.findings if finding.live_hash}
    changes = {}
    for tracked in (*history.findings, *history.suppressed):
        finding = reported.get(tracked.key)
        old = tracked.live_hash[:_HASH_DIGITS]
        if finding is None or old == finding.live_hash:
            continue
        if old == hash_shown_value(finding.live) or _differs_only_by_key(tracked, finding):
            changes[tracked.key] = (old, finding.live_hash)
            if tracked.revisions.id:
                changes[tracked.revisions.id] = (old, finding.live_hash)
    if not changes:
        return history
    content = _replace(json.loads(history.to_json_bytes()), changes, None)
    return FindingHistory.parse(json.dumps(content).encode())


def keep_stored_hashes(document: ScanReport, history: FindingHistory) -> ScanReport:
    """Return the report of a scan that lacked the key, with each unchanged value's stored hash and id."""
    stored = {finding.key: finding for finding in history.list_live_findings()}
    findings = []
    for finding in document.findings:
        kept = finding
        tracked = stored.get(document.get_key(finding))
        lacks_key = finding.value_key and finding.value_key.is_temporary
        if lacks_key and tracked and _differs_only_by_key(tracked, finding):
            kept = replace(kept, id=history.get_id(tracked))
            if finding.live_hash:
                kept = replace(kept, live_hash=tracked.live_hash[:_HASH_DIGITS])
        findings.append(kept)
    return document.model_copy(update={"findings": findings})


def _differs_only_by_key(tracked: TrackedFinding, finding: Finding) -> bool:
    """Return whether another key hashed the stored value, and the snapshot's hash shows no change."""
    evidence = finding.evidence
    seen = tracked.evidence.observation
    if not (evidence and seen and tracked.live_hash):
        return False
    has_same_hash = not evidence.is_hash_inherited and evidence.observation.hash == seen.hash
    if not (evidence.is_unchanged or has_same_hash):
        return False
    return unseal_evidence(tracked, lambda: finding.value_key).evidence.lacks_fields


def _replace(value: Any, changes: Mapping[str, tuple[str, str]], change: tuple[str, str] | None) -> Any:
    """Each record about a finding has or starts with its key, or is stored under its key or revision id."""
    if isinstance(value, dict):
        change = changes.get(str(value.get("key")), change)
        return {name: _replace(item, changes, changes.get(name, change)) for name, item in value.items()}
    if isinstance(value, list):
        return [_replace(item, changes, change) for item in value]
    if isinstance(value, str) and (change := changes.get(value[:_KEY_DIGITS], change)):
        old, new = change
        return value.replace(old, new).replace(old[:_SINK_DIGITS], new[:_SINK_DIGITS])
    return value
