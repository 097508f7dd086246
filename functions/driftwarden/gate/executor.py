"""Idempotent execution of an approved plan.

Time passes between a request and its approval, so the stack is scanned and planned again. A job, which is the
approved work on one resource, runs only if the fresh plan still has the same entry. Each result is stored at
once, so that a retry continues where the last attempt stopped.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from driftwarden.core.answer import Answer
from driftwarden.core.errors import GateError, PlanMismatch
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.property_paths import overlaps
from driftwarden.core.selector import SELECT_ALL
from driftwarden.gate.audit_store import AuditStore
from driftwarden.gate.documents import SHORT_ID_LENGTH, Decision, PlanDocument, ResourceResult
from driftwarden.gate.expiry import EndedFindings
from driftwarden.gate.plan_limits import limit_plan
from driftwarden.gate.revalidation import describe_plan_change, is_unchanged
from driftwarden.gate.rules import PlanEntry
from driftwarden.gate.scope import build_selector, limit_scan
from driftwarden.gate.stack_settings import RevertibleStack
from driftwarden.remediation.apply.evidence import check_reverted, list_stale_items
from driftwarden.remediation.apply.order import add_revert_dependencies, sort_by_dependency
from driftwarden.remediation.apply.revert import DEFAULT_CONCURRENCY, Reverter
from driftwarden.remediation.model.items import PlannedChange
from driftwarden.remediation.model.jobs import STATE_CHANGED_REASON, RevertJob, RevertResult, build_jobs
from driftwarden.remediation.model.plan import (
    PlanContent,
    PlannedResource,
    PlanScope,
    RefusalKind,
    RefusedResource,
)
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.safeguards.put_backs import PutBackTracker
from driftwarden.scan.stack import StackScanDetails


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanExecutor:
    """Executes one approved plan. Results are recorded under the `execution` ARN."""

    plan: PlanDocument
    decision: Decision
    audit_store: AuditStore
    stack: RevertibleStack
    execution: str
    has_requested_values: Callable[[PlanEntry], bool]
    """Tests whether the masked values of a fresh plan's entry are those of the approval request."""
    before_batch: Callable[[], None]
    """Called before each batch of resources. It raises to stop the revert."""

    def execute(self) -> list[ResourceResult]:
        """Revert the approved resources, storing each result as it completes.

        Resources that an earlier call finished are skipped, so the call is safe to retry after any error.

        Returns:
            The results of all approved resources, sorted by logical id.

        Raises:
            GateError: The plan is not approved, the execution was stopped, or the invocation is out of time.
            LockHeld: Another process holds the stack's lock.
            StateError: The stack's state could not be loaded.
            PublishError: A result could not be read or stored.
        """
        plan = self.plan
        decision = self.decision
        if (
            decision.decision != "approve"
            or decision.plan_id != plan.plan_id
            or decision.ref != plan.plan.ref
        ):
            raise GateError(f"Plan {plan.plan_id} was not approved. No action was taken.")

        previous_results = self.audit_store.get_results(decision)
        approved = [
            job for job in _build_jobs(plan.plan) if not _is_finished(previous_results, job.logical_id)
        ]
        if approved:
            self._execute_jobs(approved, previous_results)
        return sorted(self.audit_store.get_results(decision).values(), key=lambda result: result.logical_id)

    def _execute_jobs(self, approved: list[RevertJob], previous_results: dict[str, ResourceResult]) -> None:
        plan = self.plan
        if previous_results:
            self.stack.check_unlocked()
        self.stack.open_store().check_writable(self.stack.ref)

        scope = plan.plan.scope or PlanScope()
        scan = limit_scan(self.stack.scan(), scope)
        unlimited = self.stack.create_plan(scan)
        current = limit_plan(unlimited, scope)
        if current.account != plan.plan.account:
            raise PlanMismatch(
                f"Plan {plan.plan_id} is for account {plan.plan.account}, but the credentials are for "
                f"{current.account}. No action was taken."
            )
        ready = self._select_ready_jobs(approved, previous_results, current, scan)

        reverter = self.stack.create_reverter()
        reverter = replace(
            reverter,
            settings=replace(reverter.settings, only=scan.settings.only),
            put_backs=self._load_put_backs(scan),
            plan_id=plan.plan_id[:SHORT_ID_LENGTH],
        )
        # The reverter plans each resource again without `limit_plan`, so it needs the unlimited plan to
        # compare with. The jobs select the approved items from it.
        self._revert_in_batches(reverter, unlimited, _sort_jobs(ready, unlimited, scan))

    def _select_ready_jobs(
        self,
        approved: list[RevertJob],
        previous_results: dict[str, ResourceResult],
        current: PlanContent,
        scan: StackScanDetails,
    ) -> list[RevertJob]:
        """Return the work that still matches the fresh plan `current`. Store a result for each other job.

        The first case that applies decides:

        1. A finding ended after the request, so its drift may be a new edit: CHANGED.
        2. The fresh plan conflicts with the job: CHANGED, or FAILED if an earlier attempt began to write.
        3. An item is no longer planned, but the scan does not show its approved value: CHANGED.
        4. Nothing is left to write: REVERTED, or CHANGED if the stack's state has changed.
        5. Otherwise the rest of the job is ready.
        """
        plan = self.plan
        ended = self.audit_store.get_ended_findings(plan.plan)
        ready = []
        for job in approved:
            remaining, conflict = _revalidate_job(job, current, self.has_requested_values)
            # An earlier attempt may have ended findings by its own writes, so normally only the remaining
            # work is checked. If all findings ended before any attempt, the whole job has expired.
            unwritten = remaining
            if ended.is_expired and not previous_results:
                unwritten = job

            if reason := _describe_end(unwritten, ended):
                self._record(job, RevertStatus.CHANGED, reason)
                continue
            if conflict and job.logical_id in previous_results:
                self._record(
                    job,
                    RevertStatus.FAILED,
                    "an earlier attempt was interrupted while reverting this resource, which now matches "
                    "neither the plan nor the expected values; inspect it, then request a new revert",
                )
                continue
            if conflict:
                self._record(
                    job, RevertStatus.CHANGED, f"changed since approval: {conflict}; request a new revert"
                )
                continue

            already_reverted = _check_already_reverted(job, remaining, scan)
            if not already_reverted.is_yes:
                self._record(job, RevertStatus.CHANGED, already_reverted.reason)
            elif remaining is None and current.state != plan.plan.state:
                self._record(job, RevertStatus.CHANGED, STATE_CHANGED_REASON)
            elif remaining is None:
                self._record(
                    job, RevertStatus.REVERTED, "already has the expected values; no update was sent"
                )
            else:
                ready.append(remaining)
        return ready

    def _load_put_backs(self, scan: StackScanDetails) -> PutBackTracker:
        """Return a tracker that knows of the conflicts and of the results of earlier attempts."""
        put_backs = PutBackTracker(scan.scanner.context, self.plan.plan.list_items())
        for name, result in self.audit_store.get_results(self.decision).items():
            if result.status is not RevertStatus.STARTED:
                put_backs.record(name, result.status, [item.path_segments for item in result.remaining])
        return put_backs

    def _revert_in_batches(self, reverter: Reverter, current: PlanContent, jobs: list[RevertJob]) -> None:
        """Revert one batch at a time, so that a stop or a deadline takes effect between batches."""
        jobs_by_id = {job.logical_id: job for job in jobs}
        for start in range(0, len(jobs), DEFAULT_CONCURRENCY):
            batch = jobs[start : start + DEFAULT_CONCURRENCY]
            changes = {j.logical_id: [item.path for item in j.step.changes] for j in batch if j.step}
            removals = {j.logical_id: [item.path for item in j.removal.items] for j in batch if j.removal}
            self.before_batch()
            reverter.revert(
                current,
                only=build_selector(changes),
                removals=build_selector(removals),
                before_write=lambda logical_id: self._record_start(jobs_by_id[logical_id]),
                on_result=lambda result: self._record_finish(jobs_by_id[result.logical_id], result),
            )

    def _record(self, job: RevertJob, status: RevertStatus, reason: str) -> None:
        self.audit_store.put_final_result(self._build_result(job, status, reason))

    def _record_start(self, job: RevertJob) -> None:
        """Record that an update is about to be sent, unless an earlier attempt already did."""
        self.audit_store.put_initial_result(self._build_result(job, RevertStatus.STARTED, ""))

    def _record_finish(self, job: RevertJob, result: RevertResult) -> None:
        """Store the result that the reverter reported."""
        document = self._build_result(job, result.status, result.reason)
        remaining = [PlannedChange.from_finding(finding) for finding in result.remaining]
        paths = [finding.path for finding in result.remaining]
        is_partial = bool(paths) and not all(overlaps(item.path_segments, paths) for item in job.items)
        details = {"remaining": remaining, "is_partial": is_partial, "follow_ups": [*result.follow_ups]}
        self.audit_store.put_final_result(document.model_copy(update=details))

    def _build_result(self, job: RevertJob, status: RevertStatus, reason: str) -> ResourceResult:
        """Build a result document with a redacted reason."""
        return ResourceResult(
            **self.decision.run_fields,
            logical_id=job.logical_id,
            type=job.resource_type,
            status=status,
            reason=self.stack.redactor.redact_text(reason),
            remaining=[],
            at=format_timestamp(datetime.now(UTC)),
            execution=self.execution,
        )


def check_approved(plan: PlanContent, scan: StackScanDetails) -> dict[str, Answer]:
    """Return by logical id whether a scan shows the planned values of all items."""
    return {job.logical_id: _check_already_reverted(job, None, scan) for job in _build_jobs(plan)}


def list_stale_paths(plan: PlanContent, scan: StackScanDetails) -> dict[str, list[str]]:
    """Return by logical id the unreverted paths, if all still have their value from before the revert."""
    results = {result.record.logical_id: result for result in scan.results}
    return {
        job.logical_id: [item.path for item in list_stale_items(job.items, results.get(job.logical_id))]
        for job in _build_jobs(plan)
    }


def _sort_jobs(jobs: list[RevertJob], plan: PlanContent, scan: StackScanDetails) -> list[RevertJob]:
    """Sort jobs in the order of the scan's whole plan, dependencies first."""
    updated = {step.logical_id for step in plan.resources}
    records = add_revert_dependencies(scan.scanner.context, updated, plan.put_backs)
    order = sort_by_dependency(updated | {entry.logical_id for entry in plan.removals}, records)
    return sorted(jobs, key=lambda job: order.index(job.logical_id))


def _describe_end(job: RevertJob | None, ended: EndedFindings) -> str:
    """Return which finding of a job ended after the request, or ""."""
    if job is None:
        return ""
    for item in job.items:
        if time := ended.times.get((job.logical_id, item.path)):
            name = item.path or job.logical_id
            return f"the finding on {name} ended at {time}; if the edit was made again, request a new revert"
    return ""


def _check_already_reverted(job: RevertJob, remaining: RevertJob | None, scan: StackScanDetails) -> Answer:
    """Check the approved items that are not part of the remaining work."""
    result = next((r for r in scan.results if r.record.logical_id == job.logical_id), None)
    pending = set()
    if remaining:
        pending = {item.path for item in remaining.items}
    return check_reverted((item for item in job.items if item.path not in pending), result)


def _build_jobs(plan: PlanContent) -> list[RevertJob]:
    """Return one job per resource with all its items, because an approval covers the whole plan."""
    return build_jobs(plan, SELECT_ALL, SELECT_ALL)


def _revalidate_job(
    job: RevertJob, current: PlanContent, has_requested_values: Callable[[PlanEntry], bool]
) -> tuple[RevertJob | None, str]:
    """Compare a job with a fresh plan.

    Returns:
        `(remaining work, "")`, `(None, "")` if nothing is left to write, or `(None, reason)` for a conflict.
    """
    name = job.logical_id
    step = next((entry for entry in current.resources if entry.logical_id == name), None)
    removal = next((entry for entry in current.removals if entry.logical_id == name), None)

    refused = [entry for entry in current.refused if entry.logical_id == name]
    unreadable = [entry for entry in refused if entry.kind in (RefusalKind.NOT_COMPARED, RefusalKind.DELETED)]
    reasons = (_find_conflict(job.step, step, refused), _find_conflict(job.removal, removal, unreadable))
    if conflicts := [reason for reason in reasons if reason]:
        return None, " and ".join(dict.fromkeys(conflicts))

    for approved, fresh in ((job.step, step), (job.removal, removal)):
        if approved and fresh and not has_requested_values(fresh):
            return None, "a masked value changed, or the request has no hash of it"

    # What the fresh plan no longer lists needs no write.
    remaining = job
    if step is None:
        remaining = replace(remaining, step=None)
    if removal is None:
        remaining = replace(remaining, removal=None)
    if not remaining.items:
        return None, ""
    return remaining, ""


def _find_conflict(
    before: PlanEntry | None, current: PlanEntry | None, refused: Sequence[RefusedResource]
) -> str:
    """Describe the conflict, or return an empty string if the step is unchanged or already done."""
    if before is None:
        return ""
    if current is not None:
        if is_unchanged(before, current):
            return ""
        return describe_plan_change(before, current)

    if isinstance(before, PlannedResource):
        refusal = before.find_refusal(refused)
    else:
        refusal = next(iter(refused), None)
    if not refusal:
        return ""
    return refusal.reason


def _is_finished(previous_results: dict[str, ResourceResult], name: str) -> bool:
    return name in previous_results and previous_results[name].status is not RevertStatus.STARTED
