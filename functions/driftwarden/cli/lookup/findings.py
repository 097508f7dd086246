"""Look up a finding in the histories and reports that a deployment stores, or else in this account."""

from __future__ import annotations

from dataclasses import dataclass

from driftwarden.cli.lookup.resources import find_resource_stack
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.session import CommandSession
from driftwarden.core.finding_ids import complete_id, find_stack, is_finding_id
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
    def id(self) -> str:
        """The finding's complete id, or an empty string if the history does not have the finding."""
        return self.history.get_id(self.tracked) if self.history and self.tracked else ""

    @property
    def finding(self) -> Finding | None:
        """The finding in `report`. A failed or incomplete scan has none."""
        findings = self.report.findings if self.report and self.tracked else ()
        return next((item for item in findings if item.id == self.id), None)

    @property
    def state_options(self) -> dict[str, str]:
        """The options of `switch_source` that select the cdkd state which the scanner read."""
        state = self.report.state if self.report else None
        if not (state and state.bucket):
            return {}
        return {"state_bucket": state.bucket, "state_prefix": state.key.rpartition(f"/{self.stack.name}/")[0]}


def find_finding(
    session: CommandSession, bucket: ReportBucket | None, target: str, resource: str = ""
) -> StoredFinding:
    """Return the stack of a finding or resource, with what `bucket` has. The finding may not be stored.

    An id is looked up in all watched accounts first. See `find_resource_stack` for the arguments and errors.

    Raises:
        PublishError: The bucket could not be read.
    """
    stack = find_stack([target], bucket.list_stacks(HISTORIES)) if bucket and is_finding_id(target) else None
    if stack is None:
        ref = find_resource_stack(StackSearch(session, [target, resource]), target, resource)
        stack = StackId.from_ref(ref, session.clients.account_id)
    if bucket is None:
        return StoredFinding(stack)
    stored = load_history(bucket, stack)
    if stored.error:
        session.out.warn(f"the finding history {stored.error}. It is shown as empty.")
    history = stored.record
    name = resource or target
    ids = [key for key in history.findings_by_id if is_finding_id(name) and key.startswith(name)]
    tracked = history.findings_by_id[complete_id(name, ids)] if ids else None
    # A partial scan does not replace the latest report, and that report omits an ended finding.
    report = load_latest_report(bucket, stack)
    if tracked and not (report and report.finished_at == tracked.last_seen):
        report = load_report_at(bucket, stack, tracked.last_seen) or report
    return StoredFinding(stack, history, report, tracked)
