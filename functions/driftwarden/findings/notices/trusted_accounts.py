"""Builds the notice that an entry of `trusted_accounts` has kept a critical edit from the pager."""

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.severity import SeverityLevel
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.value_hashes import identify_value
from driftwarden.findings.tracking.moves import move_findings
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.wording.display import format_location


def build_trust_notices(history: FindingHistory, document: ScanReport) -> dict[str, Notice]:
    """Return a notice for each entry that lowers a new edit, by account. `history` precedes the scan."""
    history = move_findings(history, document)
    known = {finding.key: finding for finding in (*history.suppressed, *history.open_findings)}
    notices: dict[str, Notice] = {}
    for finding in document.findings:
        is_declared = finding.suppression and not finding.suppression.is_exception
        if is_declared or finding.severity.level is SeverityLevel.CRITICAL:
            continue
        for account in finding.lowered_by:
            if not _is_known(account, finding, known.get(document.get_key(finding))):
                notices.setdefault(account, _build_notice(account, finding, document))
    return notices


def _is_known(account: str, finding: Finding, previous: TrackedFinding | None) -> bool:
    """Return whether an earlier scan saw the account in this finding, as before a vendor's upgrade."""
    if previous is None:
        return False
    if previous.live_hash == identify_value(finding) or account in previous.assessment.lowered_by:
        return True
    return previous.level is SeverityLevel.CRITICAL and account in previous.value.other_accounts


def _build_notice(account: str, finding: Finding, document: ScanReport) -> Notice:
    message = (
        f"First use of trusted account {account}: a critical finding on {format_location(finding)} "
        f"in {document.stack_id.description} was lowered to {finding.severity.level} (id {finding.id}), "
        "because `trusted_accounts` in the rule file lists that account. Check that this access is intended. "
        "Later edits that are lowered for this account will not page anyone."
    )
    return Notice(
        kind="rulesChanged",
        message=to_json_value(message),
        severity=SeverityLevel.CRITICAL,
        fingerprint=f"trust {account} {format_timestamp(document.finished_at)}",
    )
