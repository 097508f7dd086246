"""Recognizes a stack update that is bad news whoever made the edit that it undid.

Normally only the loss of a person's harmless edit alerts (see `TrackedFinding.may_be_hotfix`). But if a job
rotates a key and an update writes the template's key back, a revoked or leaked key is live again. And if an
update removes an accepted `Deny`, access that the team has closed is open again.
"""

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import ABSENT
from driftwarden.core.unknown_values import has_masked
from driftwarden.findings.model.finding import ProvedClosure, TrackedFinding
from driftwarden.findings.model.parts import Loss
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.findings.tracking.value_parts import hash_statements
from driftwarden.secrets.output.changed_fields import list_changed_fields
from driftwarden.severity.credentials import is_exposed_credential
from driftwarden.severity.policies.elements import extract_statements, is_allow
from driftwarden.severity.policies.scope import find_uncovered


def replaces_credential(finding: Finding) -> bool:
    """Return whether an edit put a credential in place of another value, as a rotation does."""
    if not is_exposed_credential(finding.severity):
        return False
    return any(
        field.expected not in (ABSENT, "") and has_masked(field.live)
        for field in list_changed_fields(finding)
    )


def find_loss(finding: TrackedFinding, closure: ProvedClosure, scan: IndexedScan) -> Loss:
    """Return what was lost if a stack update closes an open or suppressed finding, or ""."""
    if not closure.is_undone_by_deploy:
        return ""
    if finding.value.replaces_credential:
        return "credential"
    if _removes_accepted_deny(finding, scan):
        return "deny"
    return ""


def _removes_accepted_deny(finding: TrackedFinding, scan: IndexedScan) -> bool:
    """Return whether the policy had an accepted `Deny` until the update, and the template lacks it.

    The acceptance can be of an earlier value, if someone has edited the policy again.
    """
    record = scan.inputs.records.get(finding.logical_id)
    if not (record and finding.value.denials):
        return False
    path = parse_path(finding.path)
    acceptances = [item for item in scan.inputs.acceptances.get(finding.logical_id, ()) if item.path == path]
    accepted = extract_statements([item.value for item in acceptances])
    denials = [item for item in accepted if not is_allow(item)]
    missing = find_uncovered(denials, extract_statements(record.properties))
    return not hash_statements(missing).isdisjoint(finding.value.denials)
