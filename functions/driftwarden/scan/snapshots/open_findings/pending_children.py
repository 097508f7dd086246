"""Keeps one finding for an unmanaged child whose path changes when someone confirms it.

For example, someone adds an email subscription to an SNS topic. Its path is
`Subscriptions.PendingConfirmation` until the recipient confirms it, and then has the subscription's id. That
would close one finding and open another, so the child is recognized by the fields that stay the same. Several
unconfirmed (*pending*) subscriptions are numbered, so the paths of the others can change too.
"""

from collections.abc import Sequence

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import PropertyPath
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.value_hashes import hash_shown_value
from driftwarden.scan.resource.additions import Addition
from driftwarden.scan.resource.hashing import SecretHasher
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.snapshots.open_findings.live_values import hash_live_value
from driftwarden.secrets.text.references import MASK


def hash_lasting_fields(result: ComparedResource, addition: Addition, hasher: SecretHasher) -> str:
    """Hash the fields that identify an unmanaged child both before and after someone confirms it.

    For example, an SNS subscription gets a new path when its recipient confirms it, but keeps its endpoint.
    Returns "" if the fields contain a secret and there is no HMAC key.
    """
    names = addition.collection.lasting_fields
    values = [addition.listed.get(name) for name in names]
    if keyed_hash := hash_live_value(hasher, result.record, (addition.collection.name,), values):
        return keyed_hash

    shown = result.redact(addition.difference).live
    if not isinstance(shown, dict):
        return ""
    values = [shown.get(name) for name in names]
    if MASK in str(values):
        return ""
    return hash_shown_value(values)


def find_moved_findings(
    result: ComparedResource, findings: Sequence[TrackedFinding], hasher: SecretHasher
) -> dict[PropertyPath, TrackedFinding]:
    """Return the findings of unconfirmed children whose path has changed since, by their new path.

    For example, an SNS subscription gets its id when the recipient confirms it. It should keep its finding
    instead of opening a second.
    """
    pending = {
        seen.pending_hash: finding
        for finding in findings
        if (seen := finding.evidence.observation) and seen.pending_hash
    }
    if not pending or result.children is None:
        return {}

    moved = {}
    additions = [item for item in result.children.additions.values() if item.collection.lasting_fields]
    # A child that is still pending keeps its finding, even if a confirmed one has the same fields.
    for addition in sorted(additions, key=lambda item: not item.is_pending):
        finding = pending.pop(hash_lasting_fields(result, addition, hasher), None)
        if finding and finding.path != format_path(addition.difference.path):
            moved[addition.difference.path] = finding

    # A move must not overwrite a finding that stays at its path.
    while True:
        taken = {finding.path for finding in findings} - {finding.path for finding in moved.values()}
        allowed = {path: finding for path, finding in moved.items() if format_path(path) not in taken}
        if len(allowed) == len(moved):
            return moved
        moved = allowed
