"""Revert one resource: read it again, check it against the plan, update it, and delete its added children.

For example, Alice changes the display name of an SNS topic and subscribes her address to it. The revert first
checks that the topic is still as the plan found it. It then restores the name with an update, and deletes the
subscription (a child resource) with a separate request.

Two kinds of selected item are skipped. An item is withheld if a stack update in progress may declare its
value. A removal is blocked if the value that it may have replaced could not be restored: a role keeps an
added policy if restoring its deleted policy has failed.
"""

from dataclasses import dataclass, replace

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import Outcome
from driftwarden.remediation.apply.child_removal import ChildRemover, RemovalClientFactory
from driftwarden.remediation.apply.live_checks import check_reverted
from driftwarden.remediation.apply.notes import (
    add_blocked,
    add_follow_ups,
    add_new_id_warning,
    add_withheld,
    find_withheld,
)
from driftwarden.remediation.apply.replanning import PlanNotApplicable, Replanner
from driftwarden.remediation.apply.writer import ResourceWriter
from driftwarden.remediation.model.items import PlanItem
from driftwarden.remediation.model.jobs import STATE_CHANGED_REASON, RevertJob, RevertResult
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.plan.policy_copies import select_copies
from driftwarden.remediation.plan.recreation import prepare_recreation
from driftwarden.remediation.plan.sparing import spare_as_in_items
from driftwarden.remediation.safeguards.put_backs import PutBackTracker
from driftwarden.remediation.write.dry_run import AccessCheck
from driftwarden.scan.resource.additions import Addition
from driftwarden.scan.resource.result import ComparedResource, EvaluatedResource
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import rescan_resource


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceReverter:
    """Applies the selected plan items of one resource."""

    scanner: ResourceScanner
    settings: ScanSettings
    writer: ResourceWriter
    get_removal_clients: RemovalClientFactory
    put_backs: PutBackTracker
    check_access: AccessCheck | None
    state_changed: bool
    """Whether the stack's state was written since the plan was made."""

    def revert(self, job: RevertJob) -> RevertResult:
        """Revert the job's items, and return the result after verifying them in AWS.

        Nothing is sent if the resource no longer matches the plan. Items that someone has already set back
        manually are skipped, and do not stop the other items unless the stack's state has changed too.
        """
        record = self.scanner.state.records.get(job.logical_id)
        if record is None:
            return job.build_result(RevertStatus.CHANGED, "the resource is no longer in the stack")
        scanned = prepare_recreation(rescan_resource(self.scanner, record, self.settings), self.scanner)
        if scanned.compared.live is None:
            return _build_unread_result(job, scanned)
        entries = filter(None, (job.step, job.removal))
        scanned = spare_as_in_items(scanned, (item for entry in entries for item in entry.writes))

        # A finding also disappears when it is suppressed, so check that these items have the planned values.
        unreported = _list_items_without_finding(job, scanned)
        answer = check_reverted(unreported, scanned)
        if answer.is_no:
            return job.build_result(RevertStatus.CHANGED, answer.reason)
        if not answer.is_yes:
            return job.build_result(RevertStatus.FAILED, answer.reason)

        # Items that someone has set back manually are dropped, so that they do not invalidate the plan. If
        # the state has changed, they are kept, because a stack update may be why their findings are gone.
        if len(unreported) < len(job.items) and not self.state_changed:
            job = job.drop_items({item.path_segments for item in unreported})
        return self._revert_sendable_items(job, scanned)

    def _revert_sendable_items(self, job: RevertJob, scanned: EvaluatedResource) -> RevertResult:
        """Revert the items that are safe to send, and explain the skipped items in the result."""
        withheld = find_withheld(job, scanned)
        blocked_before = self.put_backs.find_blocked(job.logical_id)
        sendable = replace(job, paths=job.paths.difference(withheld, blocked_before))
        if sendable.paths:
            selected = [item for item in scanned.differences if item.printed_path in sendable.paths]
            # IAM stores a copy of an inline policy in each role. Write only the selected copies.
            result = self._apply(sendable, select_copies(scanned, selected))
        else:
            result = job.build_result(RevertStatus.UNRESOLVABLE)

        result = add_follow_ups(result, sendable)
        result = add_new_id_warning(result, scanned)
        # The update itself may have failed to restore a value, which blocks more removals.
        blocked_after = self.put_backs.find_blocked(job.logical_id)
        result = add_blocked(result, scanned, blocked_after, skipped=job.paths - sendable.paths)
        return add_withheld(result, {format_path(path): reason for path, reason in withheld.items()})

    def _apply(self, job: RevertJob, scanned: EvaluatedResource) -> RevertResult:
        """Send one update with the changes and the removed values, and delete the added children."""
        try:
            work = Replanner(job, scanned, self.scanner, self.settings, self.check_access).plan()
        except PlanNotApplicable as error:
            return job.build_result(error.status, error.reason)
        finally:  # An unfinished search also makes the new plan differ, which a retry can mend.
            self.scanner.context.other_stacks.require_finished()

        if work.update is None:
            return self._finish_without_update(job, scanned, work.children)

        self.writer.before_write(job.logical_id)
        first = [child for child in work.children if child.precedes_update]
        removed = self._remove_children(scanned.compared, first, job.build_result(RevertStatus.REVERTED))
        written = self.writer.write(job, scanned, work.update, work.removed_paths)
        if removed.remaining:
            written = written.add_note(removed.status, removed.reason)
            written = replace(written, remaining=(*written.remaining, *removed.remaining))
        # Record now: if this update failed to restore a value, a child that may replace it must be kept.
        self.put_backs.record(written.logical_id, written.status, [item.path for item in written.remaining])
        blocked = self.put_backs.find_blocked(job.logical_id)
        later = (child for child in work.children if not child.precedes_update)
        removable = [child for child in later if child.difference.printed_path not in blocked]
        if first or removable:
            written = replace(written, was_refused=False)
        return self._remove_children(scanned.compared, removable, written)

    def _finish_without_update(
        self, job: RevertJob, scanned: EvaluatedResource, children: list[Addition]
    ) -> RevertResult:
        """Finish a job that updates no property: delete its added children, or say why nothing is sent."""
        if children:
            self.writer.before_write(job.logical_id)
            return self._remove_children(scanned.compared, children, job.build_result(RevertStatus.REVERTED))
        if self.state_changed:
            return job.build_result(RevertStatus.CHANGED, STATE_CHANGED_REASON)
        answer = check_reverted(job.items, scanned)
        if not answer.is_yes:
            return job.build_result(RevertStatus.CHANGED, answer.reason)
        return job.build_result(
            RevertStatus.REVERTED, "the resource already has the expected values, so nothing was sent"
        )

    def _remove_children(
        self, compared: ComparedResource, children: list[Addition], result: RevertResult
    ) -> RevertResult:
        if compared.children is None:
            return result
        remover = ChildRemover(
            read=compared.children.read,
            redact=compared.redact,
            get_clients=self.get_removal_clients,
            timeouts=self.writer.timeouts,
            pause=self.writer.pause,
            check_stack=self.writer.check_stack,
            advise=self.writer.advise,
        )
        return remover.remove_all(children, result)


def _build_unread_result(job: RevertJob, scanned: EvaluatedResource) -> RevertResult:
    if scanned.resource.outcome is Outcome.DELETED:
        reason = "the resource was deleted. Create a new plan, which shows how to recreate it"
        return job.build_result(RevertStatus.CHANGED, reason)
    return job.build_result(RevertStatus.FAILED, scanned.resource.reason or "the resource could not be read")


def _list_items_without_finding(job: RevertJob, scanned: EvaluatedResource) -> list[PlanItem]:
    reported = {finding.path for finding in scanned.findings if not finding.suppression}
    return [item for item in job.items if item.path_segments not in reported]
