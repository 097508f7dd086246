"""Revert one resource: read it again, check it against the plan, update it, and verify the result."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.core.advice import RESTORE_BY_HAND
from driftwarden.core.errors import (
    DriftwardenError,
    ReadError,
    StateError,
    UpdateFailed,
    UpdateInProgress,
    UpdateNotSupported,
    log_internal_error,
)
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import (
    DeletedResource,
    LiveResource,
    OtherStacks,
    Outcome,
    Path,
    Properties,
    ResourceState,
)
from driftwarden.remediation.apply.evidence import check_reverted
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
from driftwarden.remediation.write.dry_run import AccessCheck, redact_update_text
from driftwarden.remediation.write.scope import find_plan_mismatch
from driftwarden.remediation.write.update import RevertTimeouts, UpdateContext
from driftwarden.remediation.write.writes import apply_update
from driftwarden.resources.spec.responses import ResourceDeletedError
from driftwarden.scan.read.api import create_read_context, run_read
from driftwarden.scan.resource.additions import Addition
from driftwarden.scan.resource.scanner import ResourceScanner, ResourceScanResult
from driftwarden.scan.stack import ScanSettings, rescan_resource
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
        return self._record(self._try_revert(job))

    def _record(self, result: RevertResult) -> RevertResult:
        self.put_backs.record(result.logical_id, result.status, [item.path for item in result.remaining])
        return result

    def _try_revert(self, job: RevertJob) -> RevertResult:
        try:
            if self.lock:
                self.lock.check(self.scanner.state.ref)
            return self._redact(self._report_overlap(self._revert_owned(job)))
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

    def _revert_owned(self, job: RevertJob) -> RevertResult:
        """Check ownership again, because the stack lock does not stop other stacks from deploying."""
        context = replace(self.scanner.context, other_stacks=self.refresh_other_stacks())
        return replace(self, scanner=replace(self.scanner, context=context))._revert_resource(job)

    def _revert_resource(self, job: RevertJob) -> RevertResult:
        record = self.scanner.state.records.get(job.logical_id)
        if record is None:
            return job.build_result(RevertStatus.CHANGED, "the resource is no longer in the stack")
        scanned = prepare_recreation(rescan_resource(self.scanner, record, self.settings), self.scanner)
        if scanned.read_context is None or scanned.live is None or scanned.resolved_baseline is None:
            status = (
                RevertStatus.CHANGED if scanned.resource.outcome is Outcome.DELETED else RevertStatus.FAILED
            )
            deleted_reason = "the resource was deleted; a new plan shows how to recreate it"
            return job.build_result(
                status,
                deleted_reason
                if status is RevertStatus.CHANGED
                else scanned.resource.reason or "it could not be read",
            )
        reported = {finding.path for finding in scanned.findings if not finding.suppression}
        unreported = (item for item in job.items if item.path_segments not in reported)
        if not (answer := check_reverted(unreported, scanned)).is_yes:
            return job.build_result(
                RevertStatus.CHANGED if answer.is_no else RevertStatus.FAILED, answer.reason
            )
        withheld, selected = _find_withheld(job, scanned), job.paths
        job = replace(job, paths=job.paths.difference(withheld, self.put_backs.find_blocked(job.logical_id)))
        result = self._apply(job, scanned) if job.paths else job.build_result(RevertStatus.UNRESOLVABLE)
        if result.status.is_applied:
            steps = (step for item in job.items for step in item.follow_ups)
            result = replace(result, follow_ups=tuple(sorted(set(steps))))
        result = self._add_blocked(result, scanned, selected - job.paths)
        return _add_withheld(result, {format_path(path): reason for path, reason in withheld.items()})

    def _add_blocked(
        self, result: RevertResult, scanned: ResourceScanResult, skipped: frozenset[Path]
    ) -> RevertResult:
        """Add the removals that were not sent, because their put-back failed."""
        reasons, remaining = self.put_backs.find_blocked(result.logical_id), result.remaining
        unsent = tuple(
            f
            for f in scanned.findings
            if f.path in reasons and (f.path in skipped or f.kind is Kind.ADDITION)
        )
        for finding in (*remaining, *unsent):
            if finding.path in reasons:
                result = result.add_note(RevertStatus.FAILED, reasons[finding.path])
        return replace(result, remaining=(*remaining, *unsent))

    def _apply(self, job: RevertJob, scanned: ResourceScanResult) -> RevertResult:
        """Write only if the update equals the selected plan entries. The CLI and the gate both end here."""
        selected = [item for item in scanned.differences if item.printed_path in job.paths]
        scanned = select_copies(scanned, selected)
        desired = self._resolve_step(job, scanned)
        if isinstance(desired, RevertResult):
            return desired
        entries = job.step.changes if job.step and desired.drifted else ()
        desired, removed = self._apply_removals(job, scanned, desired)
        if isinstance(desired, RevertResult):
            return desired
        children = select_removals(job, scanned)
        if not desired.drifted and children:
            self.before_write(job.logical_id)
            return self._remove_children(scanned, children, job.build_result(RevertStatus.REVERTED))
        if not desired.drifted:
            return self._build_unchanged_result(job, scanned)
        approved = {entry.path_segments for entry in entries if entry.path_segments in job.paths}
        complete = add_dependents(job.resource_type, desired, scanned.live or {})
        mismatch = find_plan_mismatch(scanned, desired.values, approved | removed)
        if mismatch := mismatch or complete.find_plan_mismatch(job.items):
            return job.build_result(
                RevertStatus.FAILED, f"{mismatch}; nothing was sent. Create a new plan, or {RESTORE_BY_HAND}"
            )
        result = self._record(self._write(job, scanned, complete, removed))
        blocked = self.put_backs.find_blocked(job.logical_id)
        children = [child for child in children if child.difference.printed_path not in blocked]
        return self._remove_children(scanned, children, result)

    def _build_unchanged_result(self, job: RevertJob, scanned: ResourceScanResult) -> RevertResult:
        if self.state_changed:
            return job.build_result(RevertStatus.CHANGED, STATE_CHANGED_REASON)
        if not (answer := check_reverted(job.items, scanned)).is_yes:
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
        if planned and any(change.path_segments not in job.paths for change in job.step.changes):
            planned, refusals = plan_resource(
                scanned, self.scanner, self.settings, job.paths, self.check_access
            )
        if refusal := None if planned else job.step.find_refusal(refusals):
            return job.build_result(_STATUS_BY_REFUSAL[refusal.kind], refusal.reason)
        return unchanged if planned is None else planned.desired

    def _apply_removals(
        self, job: RevertJob, scanned: ResourceScanResult, desired: DesiredProperties
    ) -> tuple[DesiredProperties | RevertResult, frozenset[Path]]:
        """Return `desired` without the approved undeclared values, and their paths."""
        if job.removal is None:
            return desired, frozenset()
        unlisted = scanned.children.failures if scanned.children else {}
        if any(item.path_segments[0] in unlisted for item in job.removal.removable):
            return job.build_result(RevertStatus.FAILED, scanned.resource.reason), frozenset()
        planned, _ = plan_resource(scanned, self.scanner, self.settings, None, self.check_access)
        resolved = plan_removal(
            scanned, self.scanner, self.settings.only, planned.step if planned else None, self.check_access
        )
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
        update = UpdateContext(
            scanned.read_context,
            clients=self.get_write_clients(target, scanned.live) if self.get_write_clients else self.clients,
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
        sent = job.build_result(RevertStatus.UNCONFIRMED)
        try:
            apply_update(update)
        except UpdateNotSupported as error:
            return job.build_result(
                RevertStatus.UPDATE_NOT_SUPPORTED,
                redact_update_text(str(error), update, scanned.resolved_baseline),
            )
        except UpdateInProgress as error:
            sent = replace(sent, reason=str(error), is_in_progress=True)
        except (UpdateFailed, ReadError) as error:
            sent = sent.add_note(
                RevertStatus.FAILED, redact_update_text(str(error), update, scanned.resolved_baseline)
            )
        except ResourceDeletedError:
            sent = sent.add_note(RevertStatus.FAILED, "the resource was deleted")
        if not (update.requests or update.withheld or sent.status is RevertStatus.FAILED):
            # Without a request there is nothing to wait for.
            reason = f"no request can make this change, so nothing was sent; {RESTORE_BY_HAND}"
            sent = job.build_result(RevertStatus.NOT_CONVERGED, reason)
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
        result = self._verify(job, verifier, sent, scanned.read_context.skipped_targets)
        return _add_withheld(result, update.withheld)

    def _list_independent(self, job: RevertJob, scanned: ResourceScanResult) -> frozenset[str]:
        """Return the lists that only lose elements which replace nothing and protect nothing."""
        safeguards = SafeguardFinder(scanned, self.scanner)
        selected = [item for item in scanned.differences if item.path and item.printed_path in job.paths]
        return frozenset(str(item.path[0]) for item in selected) - {
            str(item.path[0])
            for item in selected
            if item.parent is None
            or self.put_backs.dependencies.get((job.logical_id, item.printed_path)) != []
            or safeguards.find(item)
        }

    def _verify(
        self, job: RevertJob, verifier: WriteVerifier, sent: RevertResult, skipped_targets: frozenset[str]
    ) -> RevertResult:
        """Read the resource until it converges. If the write failed or its wait timed out, read it once."""
        access, records = self.scanner.access, self.scanner.state.records
        result = sent
        for delay in self.timeouts.verify_delays[: 1 if sent.reason else None]:
            self.pause(delay)
            read = create_read_context(verifier.record, access, records, verifier.baseline.template_values)
            read.skipped_targets = skipped_targets
            after = run_read(read)
            if isinstance(after, DeletedResource):
                # An attachment that was just put back may not be visible yet.
                deleted = job.build_result(RevertStatus.FAILED, "the resource was deleted")
                result = deleted if verifier.before else sent
            elif isinstance(after, LiveResource):
                check = verifier.verify(after.properties)
                if not check.remaining:
                    return job.build_result(RevertStatus.REVERTED, check.side_effects)
                status = RevertStatus.NOT_CONVERGED if check.is_contradicted else sent.status
                fallback = "AWS returns a value that was not sent" if check.is_contradicted else ""
                result = sent.add_note(status, check.side_effects or fallback)
                result = replace(result, remaining=check.remaining)
            elif result.status is RevertStatus.UNCONFIRMED:
                cause = getattr(after, "reason", "") or "AWS did not respond"
                result = sent.add_note(sent.status, f"it could not be read again: {cause}")
        return result

    def _redact(self, result: RevertResult) -> RevertResult:
        """Redact again, because a concurrent worker may have learned another secret."""
        redactor = self.scanner.resolver.redactor
        remaining = tuple(
            replace(
                f,
                path=redactor.redact_path(f.path),
                expected=redactor.redact(f.expected),
                live=redactor.redact(f.live),
            )
            for f in result.remaining
        )
        return replace(result, reason=redactor.redact_text(result.reason), remaining=remaining)


_STATUS_BY_REFUSAL: Final = {
    RefusalKind.DELETED: RevertStatus.CHANGED,
    RefusalKind.NOT_COMPARED: RevertStatus.FAILED,
    RefusalKind.UPDATE_NOT_SUPPORTED: RevertStatus.UPDATE_NOT_SUPPORTED,
    RefusalKind.UNRESOLVABLE: RevertStatus.UNRESOLVABLE,
    RefusalKind.REFUSED: RevertStatus.CHANGED,
    RefusalKind.LEFT_ALONE: RevertStatus.CHANGED,
}
"""The status of a planned step that is refused at execution time."""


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
