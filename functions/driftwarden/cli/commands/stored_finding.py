"""Look up a finding by its id in the histories and reports that a deployment stores."""

from __future__ import annotations

from dataclasses import dataclass

from driftwarden.cli.commands.session import CommandSession
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import find_stack, is_finding_id
from driftwarden.core.findings import Finding
from driftwarden.core.model import StackId
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import TrackedFinding
from driftwarden.findings.store import load_history
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.keys import HISTORIES
from driftwarden.reports.storage.latest import load_latest_report, load_report_at
from driftwarden.reports.storage.s3 import ReportBucket


@dataclass(frozen=True, slots=True)
class StoredFinding:
    """What a deployment stored about a stack and one of its findings.

    Attributes:
        stack: The finding's stack.
        history: The stack's finding history, or None if it was not read.
        report: The report of the last scan that saw the finding, or else the stack's latest report.
        tracked: The finding's entry in the history. It may have ended, or be ignored or accepted.
    """

    stack: StackId
    history: FindingHistory | None = None
    report: ScanReport | None = None
    tracked: TrackedFinding | None = None

    @property
    def logical_id(self) -> str:
        """The finding's resource, or an empty string if the history does not have the finding."""
        return self.tracked.logical_id if self.tracked else ""

    @property
    def finding(self) -> Finding | None:
        """The finding in `report`. A failed or incomplete scan has none."""
        if not (self.history and self.tracked and self.report):
            return None
        finding_id = self.history.get_id(self.tracked)
        return next((item for item in self.report.findings if item.id == finding_id), None)

    @property
    def state_options(self) -> dict[str, str]:
        """The options of `switch_source` that select the cdkd state which the scanner read."""
        state = self.report.state if self.report else None
        if not (state and state.bucket):
            return {}
        return {"state_bucket": state.bucket, "state_prefix": state.key.rpartition(f"/{self.stack.name}/")[0]}


def require_stored_finding(session: CommandSession, bucket: ReportBucket, finding_id: str) -> StoredFinding:
    """Return the stored data of a finding in any account. Its `history` and `tracked` are set.

    Raises:
        UsageError: The argument is not an id, or no history has the finding.
        PublishError: The bucket could not be read.
    """
    if not is_finding_id(finding_id):
        raise UsageError(f"{finding_id} is not a finding id. `driftwarden status` lists the ids.")
    stack = find_stored_stack(bucket, finding_id)
    stored = load_stored_finding(session, bucket, stack, finding_id) if stack else None
    if stored is None or stored.tracked is None:
        raise UsageError(f"No stored finding has the id {finding_id}. `driftwarden status` lists the ids.")
    return stored


def find_stored_stack(bucket: ReportBucket, finding_id: str) -> StackId | None:
    """Return the stack of a finding id, if it has a history. Raises PublishError if the listing fails."""
    return find_stack([finding_id], bucket.list_stacks(HISTORIES))


def load_stored_finding(
    session: CommandSession, bucket: ReportBucket, stack: StackId, finding_id: str
) -> StoredFinding:
    """Load a stack's history and report, whether or not it has the finding.

    Raises:
        PublishError: The bucket could not be read.
    """
    stored = load_history(bucket, stack)
    if stored.error:
        session.out.warn(f"the finding history {stored.error}. It is shown as empty.")
    history = stored.record
    entries = (*history.open_findings, *history.suppressed, *history.findings)
    tracked = next((item for item in entries if history.get_id(item) == finding_id), None)
    # A partial scan does not replace the latest report, and that report omits an ended finding.
    report = load_latest_report(bucket, stack)
    if tracked and not (report and report.finished_at == tracked.last_seen):
        report = load_report_at(bucket, stack, tracked.last_seen) or report
    return StoredFinding(stack, history, report, tracked)
