"""Keeps a failure of the snapshot or its key from hiding the second edit of a masked value.

Two secrets look the same when they are masked, so only their keyed hashes tell them apart. A scan that cannot
compare those takes the value for unchanged. Both functions get the history before and after such a scan.
"""

from dataclasses import replace

from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.value_hashes import has_keyed_hash
from driftwarden.findings.tracking.revisions import add_value, restate_value
from driftwarden.scan.snapshots.open_findings.live_values import get_stored_hash, is_comparable


def restore_hashes(before: FindingHistory, after: FindingHistory) -> FindingHistory:
    """Return `after` with the earlier hashes, if its scan used a new key that it could not store.

    For example, a denied snapshot looks like a missing one. Once it is readable, its own key is used again.
    """
    earlier = _find_rehashed(before, after)
    findings = []
    for finding in after.findings:
        old = earlier.get(finding.key)
        if old and get_stored_hash(old) and finding.evidence.observation:
            observation = replace(finding.evidence.observation, hash=get_stored_hash(old))
            findings.append(replace(finding, evidence=replace(finding.evidence, observation=observation)))
        else:
            findings.append(finding)
    return after.model_copy(update={"findings": findings})


def repeat_unchecked_values(before: FindingHistory, after: FindingHistory) -> FindingHistory:
    """Return `after` with a new revision for each masked value that a lasting failure left without a hash.

    Call it for a scan that could use the snapshot again. Nothing shows whether such a value was replaced.
    """
    rehashed = _find_rehashed(before, after)
    findings = []
    for finding in after.findings:
        if finding.key in rehashed and finding.revisions.current and has_keyed_hash(finding.live_hash):
            findings.append(restate_value(add_value(finding, finding), may_be_repeat=True))
        else:
            findings.append(finding)
    return after.model_copy(update={"findings": findings})


def _find_rehashed(before: FindingHistory, after: FindingHistory) -> dict[str, TrackedFinding]:
    """Return the earlier form of each open finding that has a hash of another key, and no new revision."""
    by_revision = {(old.revisions.id, old.revisions.number): old for old in before.open_findings}
    earlier = {}
    for finding in after.open_findings:
        old = by_revision.get((finding.revisions.id, finding.revisions.number))
        new_hash = get_stored_hash(finding)
        if old and new_hash and not is_comparable(new_hash, get_stored_hash(old)):
            earlier[finding.key] = old
    return earlier
