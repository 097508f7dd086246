"""Revert one resource: read it again, check it against the plan, update it, and verify the result.

The CLI and the gate both revert through this module. All its paths are redacted, as the plan prints them.

Terms:
    child: Something added to the resource that is deleted with a request of its own.
    put-back: A change that restores something missing, such as a deleted policy.
    blocked: A removal is not sent, because the put-back of what it may replace has failed.
    withheld: A value is not sent, because a running deploy may declare it, or it has a mask or reference.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import dataclass, replace

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError, StateError, log_internal_error
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import OtherStacks, Outcome, Properties, ResourceState
from driftwarden.remediation.apply.child_removal import ChildRemover, RemovalClientFactory
from driftwarden.remediation.apply.evidence import check_reverted
from driftwarden.remediation.apply.notes import add_blocked, add_follow_ups, add_withheld, find_withheld
from driftwarden.remediation.apply.replanning import PlanNotApplicable, Replanner
from driftwarden.remediation.apply.writer import ResourceWriter
from driftwarden.remediation.model.items import PlanItem
from driftwarden.remediation.model.jobs import STATE_CHANGED_REASON, RevertJob, RevertResult
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.plan.policy_copies import select_copies
from driftwarden.remediation.plan.recreation import prepare_recreation
from driftwarden.remediation.safeguards.put_backs import PutBackTracker
from driftwarden.remediation.write.dry_run import AccessCheck
from driftwarden.remediation.write.sender import RevertTimeouts
from driftwarden.scan.resource.additions import Addition
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import rescan_resource
from driftwarden.state import StackLock

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class RevertWorker:
    """Reverts the resources of one stack. Thread-safe."""

    scanner: ResourceScanner
    settings: ScanSettings
    clients: Clients
    get_write_clients: Callable[[ResourceState, Properties], Clients] | None
    get_removal_clients: RemovalClientFactory
    lock: StackLock | None
    check_stack: Callable[[], None]
    """Raises StateError if a deployment that the lock does not exclude has started."""
    timeouts: RevertTimeouts
    pause: Callable[[float], None]
    before_write: Callable[[str], None]
    state_changed: bool
    """Whether the stack's state was written since the plan was made."""
    refresh_other_stacks: Callable[[], OtherStacks]
    put_backs: PutBackTracker
    check_access: AccessCheck | None = None

    def run(self, job: RevertJob) -> RevertResult:
        """Revert one resource. An error becomes a FAILED result, so other resources continue."""
        result = self._try_revert(job)
        self._record_put_backs(result)  # The removals of later jobs may depend on this one.
        return result

    def _try_revert(self, job: RevertJob) -> RevertResult:
        try:
            if self.lock:
                self.lock.check(self.scanner.state.ref)
            result = self._revert_with_current_owners(job)
            return self._redact(self._report_overlap(result))
        except DriftwardenError as error:
            return self._redact(job.build_result(RevertStatus.FAILED, str(error)))
        except Exception as error:
            fault = log_internal_error(log, f"reverting {job.logical_id} ({job.resource_type}) failed", error)
            reason = f"internal error ({fault}); check the resource before you retry"
            return job.build_result(RevertStatus.FAILED, reason)

    def _report_overlap(self, result: RevertResult) -> RevertResult:
        try:
            self.check_stack()
        except StateError as error:
            overlap = f"a deploy may have overlapped this revert, so check the resource. {error}"
            return result.add_note(RevertStatus.FAILED, overlap)
        return result

    def _revert_with_current_owners(self, job: RevertJob) -> RevertResult:
        """Check ownership again, because the stack lock does not stop other stacks from deploying."""
        context = replace(self.scanner.context, other_stacks=self.refresh_other_stacks())
        worker = replace(self, scanner=replace(self.scanner, context=context))
        return worker._revert_resource(job)

    def _revert_resource(self, job: RevertJob) -> RevertResult:
        record = self.scanner.state.records.get(job.logical_id)
        if record is None:
            return job.build_result(RevertStatus.CHANGED, "the resource is no longer in the stack")
        scanned = prepare_recreation(rescan_resource(self.scanner, record, self.settings), self.scanner)
        if scanned.read_context is None or scanned.live is None or scanned.resolved_baseline is None:
            return _build_unread_result(job, scanned)

        # An item that is no longer a finding must really have its planned value.
        answer = check_reverted(_list_items_without_finding(job, scanned), scanned)
        if answer.is_no:
            return job.build_result(RevertStatus.CHANGED, answer.reason)
        if not answer.is_yes:
            return job.build_result(RevertStatus.FAILED, answer.reason)

        return self._revert_sendable_items(job, scanned)

    def _revert_sendable_items(self, job: RevertJob, scanned: ResourceScanResult) -> RevertResult:
        """Revert the items that are neither withheld nor blocked, and explain the others in the result."""
        withheld = find_withheld(job, scanned)
        blocked_before = self.put_backs.find_blocked(job.logical_id)
        sendable = replace(job, paths=job.paths.difference(withheld, blocked_before))
        if sendable.paths:
            selected = [item for item in scanned.differences if item.printed_path in sendable.paths]
            # A policy has a copy in each of its roles. Only those with a selected difference are written.
            result = self._apply(sendable, select_copies(scanned, selected))
        else:
            result = job.build_result(RevertStatus.UNRESOLVABLE)

        result = add_follow_ups(result, sendable)
        # The update itself may have failed to put something back, which blocks more removals.
        blocked_after = self.put_backs.find_blocked(job.logical_id)
        result = add_blocked(result, scanned, blocked_after, skipped=job.paths - sendable.paths)
        return add_withheld(result, {format_path(path): reason for path, reason in withheld.items()})

    def _apply(self, job: RevertJob, scanned: ResourceScanResult) -> RevertResult:
        """Send one update with the changes and the removed values, and then delete the added children."""
        try:
            work = Replanner(job, scanned, self.scanner, self.settings, self.check_access).plan()
        except PlanNotApplicable as error:
            return job.build_result(error.status, error.reason)

        if work.update is None:
            return self._finish_without_update(job, scanned, work.children)

        written = self._create_writer().write(job, scanned, work.update, work.removed_paths)
        # Record now, because a put-back that failed in this update blocks the removal of children.
        self._record_put_backs(written)
        blocked = self.put_backs.find_blocked(job.logical_id)
        removable = [child for child in work.children if child.difference.printed_path not in blocked]
        return self._remove_children(scanned, removable, written)

    def _record_put_backs(self, result: RevertResult) -> None:
        self.put_backs.record(result.logical_id, result.status, [item.path for item in result.remaining])

    def _create_writer(self) -> ResourceWriter:
        return ResourceWriter(
            scanner=self.scanner,
            clients=self.clients,
            get_write_clients=self.get_write_clients,
            timeouts=self.timeouts,
            pause=self.pause,
            check_stack=self.check_stack,
            before_write=self.before_write,
            put_backs=self.put_backs,
        )

    def _finish_without_update(
        self, job: RevertJob, scanned: ResourceScanResult, children: list[Addition]
    ) -> RevertResult:
        """No property needs a write. Delete the added children, or else say why nothing was sent."""
        if children:
            self.before_write(job.logical_id)
            return self._remove_children(scanned, children, job.build_result(RevertStatus.REVERTED))
        if self.state_changed:
            return job.build_result(RevertStatus.CHANGED, STATE_CHANGED_REASON)
        answer = check_reverted(job.items, scanned)
        if not answer.is_yes:
            return job.build_result(RevertStatus.CHANGED, answer.reason)
        return job.build_result(RevertStatus.REVERTED, "it already has the expected values; nothing was sent")

    def _remove_children(
        self, scanned: ResourceScanResult, children: list[Addition], result: RevertResult
    ) -> RevertResult:
        if scanned.children is None:
            return result
        remover = ChildRemover(
            read=scanned.children.read,
            redact=scanned.redact,
            get_clients=self.get_removal_clients,
            timeouts=self.timeouts,
            pause=self.pause,
            check_stack=self.check_stack,
        )
        return remover.remove_all(children, result)

    def _redact(self, result: RevertResult) -> RevertResult:
        """Redact again, because a concurrent worker may have learned another secret."""
        redactor = self.scanner.resolver.redactor
        remaining = []
        for finding in result.remaining:
            path = redactor.redact_path(finding.path)
            expected = redactor.redact(finding.expected)
            live = redactor.redact(finding.live)
            remaining.append(replace(finding, path=path, expected=expected, live=live))
        return replace(result, reason=redactor.redact_text(result.reason), remaining=tuple(remaining))


def _build_unread_result(job: RevertJob, scanned: ResourceScanResult) -> RevertResult:
    if scanned.resource.outcome is Outcome.DELETED:
        reason = "the resource was deleted; a new plan shows how to recreate it"
        return job.build_result(RevertStatus.CHANGED, reason)
    return job.build_result(RevertStatus.FAILED, scanned.resource.reason or "it could not be read")


def _list_items_without_finding(job: RevertJob, scanned: ResourceScanResult) -> list[PlanItem]:
    reported = {finding.path for finding in scanned.findings if not finding.suppression}
    return [item for item in job.items if item.path_segments not in reported]
