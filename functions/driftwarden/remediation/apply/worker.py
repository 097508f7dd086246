"""Revert one resource: read it again, check it against the plan, update it, and verify the result.

A job has a step (the changes that restore expected values), removals of undeclared values, or both. A plan
has only redacted values, so both are planned again from the new read, and must equal the approved ones.

Terms:
    desired: The properties after the revert. Its `drifted` names those that need a write.
    child: Something added to the resource that is deleted with a request of its own.
    dependent: A field that must change together with a reverted one.
    put-back: A change that restores something missing, such as a deleted policy.
    blocked: A removal is not sent, because the put-back of what it may replace has failed.
    withheld: A value is not sent, because a running deploy may declare it, or it has a mask or reference.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.core.advice import RESTORE_BY_HAND
from driftwarden.core.errors import (
    DriftwardenError,
    StateError,
    log_internal_error,
)
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import (
    OtherStacks,
    Outcome,
    Path,
    Properties,
    ResourceState,
)
from driftwarden.remediation.apply.evidence import check_reverted
from driftwarden.remediation.apply.sending import ConvergenceWaiter, send_update
from driftwarden.remediation.apply.verification import WriteVerifier
from driftwarden.remediation.model.jobs import (
    STATE_CHANGED_REASON,
    RevertJob,
    RevertResult,
)
from driftwarden.remediation.model.plan import (
    RefusalKind,
    RevertStatus,
)
from driftwarden.remediation.plan.child_removal import ChildRemover, RemovalClientFactory, select_removals
from driftwarden.remediation.plan.planner import plan_resource
from driftwarden.remediation.plan.policy_copies import select_copies
from driftwarden.remediation.plan.recreation import prepare_recreation
from driftwarden.remediation.plan.removal import plan_removal
from driftwarden.remediation.safeguards.put_backs import PutBackTracker
from driftwarden.remediation.safeguards.rules import SafeguardFinder
from driftwarden.remediation.safeguards.snapshot_values import is_from_snapshot
from driftwarden.remediation.write.dependents import CompleteUpdate, add_dependents
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.dry_run import AccessCheck
from driftwarden.remediation.write.scope import find_plan_mismatch
from driftwarden.remediation.write.update import RevertTimeouts, UpdateContext
from driftwarden.scan.resource.additions import Addition
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import rescan_resource
from driftwarden.secrets.resolve_baseline import unwrap_secrets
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
    refresh_other_stacks: Callable[[], OtherStacks]
    put_backs: PutBackTracker
    check_access: AccessCheck | None = None

    def run(self, job: RevertJob) -> RevertResult:
        """Revert one resource. An error becomes a FAILED result, so other resources continue."""
        return self._track_put_backs(self._try_revert(job))

    def _track_put_backs(self, result: RevertResult) -> RevertResult:
        self.put_backs.record(result.logical_id, result.status, [item.path for item in result.remaining])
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
        reported = {finding.path for finding in scanned.findings if not finding.suppression}
        unreported = (item for item in job.items if item.path_segments not in reported)
        answer = check_reverted(unreported, scanned)
        if answer.is_no:
            return job.build_result(RevertStatus.CHANGED, answer.reason)
        if not answer.is_yes:
            return job.build_result(RevertStatus.FAILED, answer.reason)

        withheld = _find_withheld(job, scanned)
        blocked = self.put_backs.find_blocked(job.logical_id)
        selected = job.paths
        job = replace(job, paths=selected.difference(withheld, blocked))
        if job.paths:
            result = self._apply(job, scanned)
        else:
            result = job.build_result(RevertStatus.UNRESOLVABLE)

        if result.status.is_applied:
            steps = (step for item in job.items for step in item.follow_ups)
            result = replace(result, follow_ups=tuple(sorted(set(steps))))
        result = self._add_blocked(result, scanned, selected - job.paths)
        return _add_withheld(result, {format_path(path): reason for path, reason in withheld.items()})

    def _add_blocked(
        self, result: RevertResult, scanned: ResourceScanResult, skipped: frozenset[Path]
    ) -> RevertResult:
        """Add the removals that were not sent, because their put-back failed."""
        reasons = self.put_backs.find_blocked(result.logical_id)
        remaining = result.remaining
        blocked = [finding for finding in scanned.findings if finding.path in reasons]
        unsent = [finding for finding in blocked if finding.path in skipped or finding.kind is Kind.ADDITION]
        for finding in (*remaining, *unsent):
            if finding.path in reasons:
                result = result.add_note(RevertStatus.FAILED, reasons[finding.path])
        return replace(result, remaining=(*remaining, *unsent))

    def _apply(self, job: RevertJob, scanned: ResourceScanResult) -> RevertResult:
        """Send one update with the changes and the removed values, and then delete the added children.

        Nothing is sent unless the update equals the selected plan entries. A helper that returns a
        `RevertResult` in place of the desired values ends the job. The CLI and the gate both end here.
        """
        selected = [item for item in scanned.differences if item.printed_path in job.paths]
        # A policy has a copy in each of its roles. Only those with a selected difference are written.
        scanned = select_copies(scanned, selected)
        desired = self._resolve_step(job, scanned)
        if isinstance(desired, RevertResult):
            return desired

        # The update may touch only the approved paths, which are `changed` and `removed`.
        changed: frozenset[Path] = frozenset()
        if job.step and desired.drifted:
            changed = job.paths & {change.path_segments for change in job.step.changes}
        desired, removed = self._apply_removals(job, scanned, desired)
        if isinstance(desired, RevertResult):
            return desired

        children = select_removals(job, scanned)
        if not desired.drifted:
            return self._finish_without_update(job, scanned, children)

        complete = add_dependents(job.resource_type, desired, scanned.live or {})
        mismatch = find_plan_mismatch(scanned, desired.values, changed | removed)
        mismatch = mismatch or complete.find_plan_mismatch(job.items)
        if mismatch:
            return job.build_result(
                RevertStatus.FAILED, f"{mismatch}; nothing was sent. Create a new plan, or {RESTORE_BY_HAND}"
            )

        # A put-back in this update can fail, so check again which children may be removed.
        result = self._track_put_backs(self._write(job, scanned, complete, removed))
        blocked = self.put_backs.find_blocked(job.logical_id)
        children = [child for child in children if child.difference.printed_path not in blocked]
        return self._remove_children(scanned, children, result)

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

    def _resolve_step(self, job: RevertJob, scanned: ResourceScanResult) -> DesiredProperties | RevertResult:
        """Return the desired values for the selected paths, or a result if the step no longer applies."""
        unchanged = DesiredProperties(values=dict(scanned.live or {}))
        if job.step is None:
            return unchanged
        planned, refusals = plan_resource(scanned, self.scanner, self.settings, None, self.check_access)
        if planned and not planned.step.matches(job.step):
            return job.build_result(
                RevertStatus.CHANGED, "the resource changed since planning; make a new plan"
            )
        # The whole step is as approved. If only a part of it is selected, plan that part alone.
        if planned and any(change.path_segments not in job.paths for change in job.step.changes):
            planned, refusals = plan_resource(
                scanned, self.scanner, self.settings, job.paths, self.check_access
            )
        if planned:
            return planned.desired
        if refusal := job.step.find_refusal(refusals):
            return job.build_result(_STATUS_BY_REFUSAL[refusal.kind], refusal.reason)
        return unchanged

    def _apply_removals(
        self, job: RevertJob, scanned: ResourceScanResult, desired: DesiredProperties
    ) -> tuple[DesiredProperties | RevertResult, frozenset[Path]]:
        """Return `desired` without the approved undeclared values, and their paths."""
        if job.removal is None:
            return desired, frozenset()
        names = (item.path_segments[0] for item in job.removal.removable)
        if scanned.children and any(name in scanned.children.failures for name in names):
            return job.build_result(RevertStatus.FAILED, scanned.resource.reason), frozenset()
        planned, _ = plan_resource(scanned, self.scanner, self.settings, None, self.check_access)
        step = None
        if planned:
            step = planned.step
        resolved = plan_removal(scanned, self.scanner, self.settings.only, step, self.check_access)
        if resolved is None:
            return desired, frozenset()
        if not resolved.removal.matches(job.removal):
            reason = "its undeclared values changed since planning; make a new plan"
            return job.build_result(RevertStatus.CHANGED, reason), frozenset()
        paths = [path for path in resolved.edits if path in job.paths]
        return resolved.apply(desired, paths), frozenset(paths)

    def _write(
        self,
        job: RevertJob,
        scanned: ResourceScanResult,
        complete: CompleteUpdate,
        removed: frozenset[Path],
    ) -> RevertResult:
        if scanned.read_context is None or scanned.live is None or scanned.resolved_baseline is None:
            return job.build_result(RevertStatus.FAILED, "it could not be read")
        desired = complete.desired
        target = replace(scanned.record, properties={**scanned.record.properties, **desired.values})
        clients = self.clients
        if self.get_write_clients:
            clients = self.get_write_clients(target, scanned.live)
        update = UpdateContext(
            scanned.read_context,
            clients=clients,
            desired=unwrap_secrets(desired.values),
            live=scanned.live,
            drifted=desired.drifted,
            omitted=complete.omitted,
            independent=self._list_independent(job, scanned),
            timeouts=self.timeouts,
            pause=self.pause,
            check_stack=self.check_stack,
        )

        self.before_write(job.logical_id)
        sent = send_update(job, update, scanned.resolved_baseline)
        if sent.status is RevertStatus.UPDATE_NOT_SUPPORTED:
            return sent

        verifier = WriteVerifier(
            record=scanned.record,
            baseline=scanned.resolved_baseline,
            context=self.scanner.context,
            before=scanned.live,
            desired=complete.expected,
            sent=update.drifted,
            dependents=complete.dependents,
            drifted=frozenset(item.path for item in scanned.differences),
            removed=frozenset(item.path for item in scanned.differences if item.printed_path in removed),
            from_snapshot=tuple(
                item
                for item in scanned.differences
                if item.printed_path in job.paths and is_from_snapshot(scanned, item)
            ),
        )
        waiter = ConvergenceWaiter(self.scanner, self.timeouts.verify_delays, self.pause)
        result = waiter.wait(job, verifier, sent, scanned.read_context.skipped_targets)
        return _add_withheld(result, update.withheld)

    def _list_independent(self, job: RevertJob, scanned: ResourceScanResult) -> frozenset[str]:
        """Return the lists that are safe to write even after another write has failed.

        They only lose elements which replace nothing and protect nothing.
        """
        safeguards = SafeguardFinder(scanned, self.scanner)
        selected = [item for item in scanned.differences if item.path and item.printed_path in job.paths]
        names = {str(item.path[0]) for item in selected}
        for item in selected:
            is_element = item.parent is not None
            # Only removals have an entry. An empty one waits for no put-back.
            replaces_nothing = self.put_backs.dependencies.get((job.logical_id, item.printed_path)) == []
            if not is_element or not replaces_nothing or safeguards.find(item):
                names.discard(str(item.path[0]))
        return frozenset(names)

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


_STATUS_BY_REFUSAL: Final = {
    RefusalKind.DELETED: RevertStatus.CHANGED,
    RefusalKind.NOT_COMPARED: RevertStatus.FAILED,
    RefusalKind.UPDATE_NOT_SUPPORTED: RevertStatus.UPDATE_NOT_SUPPORTED,
    RefusalKind.UNRESOLVABLE: RevertStatus.UNRESOLVABLE,
    RefusalKind.REFUSED: RevertStatus.CHANGED,
    RefusalKind.LEFT_ALONE: RevertStatus.CHANGED,
}
"""The status of a planned step that is refused at execution time."""


def _build_unread_result(job: RevertJob, scanned: ResourceScanResult) -> RevertResult:
    if scanned.resource.outcome is Outcome.DELETED:
        reason = "the resource was deleted; a new plan shows how to recreate it"
        return job.build_result(RevertStatus.CHANGED, reason)
    return job.build_result(RevertStatus.FAILED, scanned.resource.reason or "it could not be read")


def _find_withheld(job: RevertJob, scanned: ResourceScanResult) -> dict[Path, str]:
    """Return a reason for each selected item that a running deploy may declare."""
    return {
        item.printed_path: f"{format_path(item.printed_path)} was kept, because a running deploy may "
        f"declare it; retry afterwards. {item.is_foreign.reason}"
        for item in scanned.differences
        if item.is_foreign.awaits_deployment and item.printed_path in job.paths
    }


def _add_withheld(result: RevertResult, withheld: Mapping[str, str]) -> RevertResult:
    """Add the reasons for properties that were not sent to a result."""
    if not withheld:
        return result
    return result.add_note(RevertStatus.UNRESOLVABLE, "; ".join(dict.fromkeys(withheld.values())))
