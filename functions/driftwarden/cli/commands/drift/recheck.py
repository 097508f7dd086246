"""What `drift --revert` checks again after its prompt, as the approval gate does after an approval.

A prompt can stay open for a long time. Meanwhile, a linked resource can drift, and CloudTrail can show that a
missing value was removed by someone else than the author of the reverted edit.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Self

from driftwarden.cli.lookup.scanner_data import load_stack_history
from driftwarden.cli.lookup.scans import run_scan
from driftwarden.cli.session import CommandSession
from driftwarden.core.findings import Finding
from driftwarden.core.selector import SELECT_ALL
from driftwarden.gate.linked_drift import add_linked_hashes, find_linked_conflicts, has_marked_item
from driftwarden.remediation.model.jobs import RevertJob, RevertResult
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.plan.authors import EditAuthors
from driftwarden.remediation.plan.partners import hold_disproved_put_backs
from driftwarden.remediation.safeguards.put_backs import PutBackTracker
from driftwarden.scan.stack import StackScanDetails


@dataclass(frozen=True, slots=True)
class Recheck:
    """A plan with the linked drift that it was shown with. Nobody named the `unrequested` findings."""

    session: CommandSession
    scanned: StackScanDetails
    plan: PlanContent
    jobs: Sequence[RevertJob]
    unrequested: Sequence[Finding]

    def note_linked_drift(self) -> Self:
        """Return a copy that knows the drift of the linked resources. Call it before the prompt."""
        if not has_marked_item(self.jobs):
            return self
        whole = self.scanned
        if whole.settings.only:
            whole = self._scan_stack()
        return replace(self, plan=add_linked_hashes(self.plan, whole, self.jobs))

    def run(self) -> tuple[PutBackTracker, list[RevertResult]]:
        """Return the tracker for the revert, and a result for each job that must not be sent."""
        items = ((job.logical_id, item) for job in self.jobs for item in job.items)
        tracker = PutBackTracker(self.scanned.scanner.context, items, self.plan.refused)
        hold_disproved_put_backs(tracker, self.unrequested, open_authors(self.session, self.scanned).differ)
        if not has_marked_item(self.jobs):
            return tracker, []

        conflicts = find_linked_conflicts(self.plan, self._scan_stack(), self.jobs, applied=())
        stopped = [job for job in self.jobs if job.logical_id in conflicts]
        for job in stopped:
            tracker.record(job.logical_id, RevertStatus.CHANGED, remaining=())
        return tracker, [job.build_result(RevertStatus.CHANGED, conflicts[job.logical_id]) for job in stopped]

    def _scan_stack(self) -> StackScanDetails:
        settings = replace(self.scanned.settings, only=SELECT_ALL)
        return run_scan(self.session, [self.scanned.state], settings)[0]


def open_authors(session: CommandSession, scanned: StackScanDetails) -> EditAuthors:
    """Return the authors of a scan's findings, as CloudTrail shows them when they are first needed."""
    return EditAuthors(scanned, partial(load_stack_history, session, scanned.state.ref), session.redactor)
