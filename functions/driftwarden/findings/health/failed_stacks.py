"""Announces once that a CloudFormation stack has failed. Its recovery needs no message."""

from driftwarden.core.severity import SeverityLevel
from driftwarden.findings.model.history import FindingHistory
from driftwarden.reports.document import Notice, ScanReport


def track_failure(before: FindingHistory, after: FindingHistory, document: ScanReport) -> FindingHistory:
    """Return `after` with the stack's `failed_status`, and with a notice if that is new.

    A retry that ends in the same status is no news. The notice of a stack also covers its nested stacks.
    """
    origin = document.state
    if origin is None or document.during_deploy or origin.failed_status == before.failed_status:
        return after
    after = after.model_copy(update={"failed_status": origin.failed_status})
    has_failed_itself = origin.failed_stack == document.stack
    if not has_failed_itself:
        return after
    message = (
        f"The stack is {origin.failed_status}. Its remaining resources are still scanned, but findings "
        "cannot be accepted or reverted until you repair it in CloudFormation."
    )
    notice = Notice(kind="stackFailed", message=message, severity=SeverityLevel.MEDIUM)
    return after.add_notices([notice])
