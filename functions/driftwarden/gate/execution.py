"""Idempotent execution of the approved part of a plan."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import datetime

from driftwarden.errors import GateError, PlanMismatch
from driftwarden.frozen import dataclass
from driftwarden.gate.archive import Archive, final
from driftwarden.gate.chosen import name_of, removals_of, steps_of
from driftwarden.gate.documents import (
    SCHEMA_VERSION,
    Chosen,
    Decision,
    PlanDocument,
    ResourceResult,
)
from driftwarden.gate.rules import Planned, unchanged, what_changed
from driftwarden.gate.watched import Watched
from driftwarden.remedy.revert import CONCURRENCY, RECORDED_ANEW, Result
from driftwarden.remedy.steps import (
    ChangeEntry,
    PlanContent,
    PlannedResource,
    Refusal,
    RefusedResource,
    RemovableResource,
    Status,
)
from driftwarden.wording.moments import timestamp


@dataclass(frozen=True, slots=True, kw_only=True)
class Executor:
    """Executes one approved plan. Results are recorded under the `execution` ARN."""

    archive: Archive
    watched: Watched
    execution: str
    clock: Callable[[], datetime]
    go_on: Callable[[], None]
    """Called before each batch of resources. It raises to stop the revert."""

    def __call__(self, plan: PlanDocument, decision: Decision) -> list[ResourceResult]:
        """Revert the approved resources, storing each result as it completes.

        Resources that an earlier call finished are skipped, so the call is safe to retry after any error.

        Returns:
            The results of all approved resources, sorted by logical id.

        Raises:
            GateError: The plan is not approved, the run was stopped, or the invocation is out of time.
            LockHeld: Another process holds the stack's lock.
            StateError: The stack's state could not be loaded.
            PublishError: A result could not be read or stored.
        """
        if (
            decision.decision != "approve"
            or decision.plan_id != plan.plan_id
            or decision.ref != plan.plan.ref
        ):
            raise GateError(f"Plan {plan.plan_id} was not approved. No action was taken.")
        known = self.archive.results(decision)
        approved = [task for task in _tasks(plan.plan, decision) if not _finished(known, task.logical_id)]
        if approved:
            self._work(plan, decision, approved, known)
        return sorted(self.archive.results(decision).values(), key=lambda result: result.logical_id)

    def _work(
        self, plan: PlanDocument, decision: Decision, approved: list[Task], known: dict[str, ResourceResult]
    ) -> None:
        if known:
            self.watched.check_unlocked()
        current = self.watched.plan()
        if current.account != plan.plan.account:
            raise PlanMismatch(
                f"Plan {plan.plan_id} is for account {plan.plan.account}, but the credentials are for "
                f"{current.account}. No action was taken."
            )
        record = _Recorder(self, decision)
        go = []
        for task in approved:
            left, why = _held_against(task, current)
            if why and task.logical_id in known:
                record(
                    task,
                    Status.FAILED,
                    "an earlier attempt was interrupted while reverting this resource, which now matches "
                    "neither the plan nor the baseline; inspect it, then request a new revert",
                )
            elif why:
                record(task, Status.CHANGED, f"changed since approval: {why}; request a new revert")
            elif left is None and current.state != plan.plan.state:
                record(task, Status.CHANGED, RECORDED_ANEW)
            elif left is None:
                record(task, Status.REVERTED, "already matches the baseline; no update was sent")
            else:
                go.append(left)
        self._push(current, decision, go, record)

    def _push(self, current: PlanContent, decision: Decision, tasks: list[Task], record: _Recorder) -> None:
        """Revert one batch at a time, so that a stop or a deadline takes effect between batches."""
        of = {task.logical_id: task for task in tasks}
        tasks = [of[name] for name in current.order if name in of]
        for start in range(0, len(tasks), CONCURRENCY):
            group = tasks[start : start + CONCURRENCY]
            self.go_on()
            self.watched.reverter().revert(
                current,
                only=steps_of(current, [one.pushed for one in group if one.pushed is not None]),
                removals=removals_of(current, [one.removed for one in group if one.removed is not None]),
                sending=lambda logical_id: record.started(of[logical_id]),
                told=lambda result: record.finished(of[result.logical_id], result),
            )


@dataclass(frozen=True, slots=True, kw_only=True)
class Task:
    """One resource's planned changes and removals, with the approved selection of each."""

    logical_id: str
    type: str
    pushed: Chosen | None = None
    step: PlannedResource | None = None
    removed: Chosen | None = None
    removal: RemovableResource | None = None


def _tasks(plan: PlanContent, decision: Decision) -> list[Task]:
    pushed = {name_of(one): one for one in decision.resources}
    removed = {name_of(one): one for one in decision.removals}
    steps = {one.logical_id: one for one in plan.resources if one.logical_id in pushed}
    removals = {one.logical_id: one for one in plan.removals if one.logical_id in removed}
    return [
        Task(
            logical_id=name,
            type=(steps.get(name) or removals[name]).type,
            pushed=pushed.get(name),
            step=steps.get(name),
            removed=removed.get(name),
            removal=removals.get(name),
        )
        for name in sorted(steps.keys() | removals.keys())
    ]


def _held_against(task: Task, now: PlanContent) -> tuple[Task | None, str]:
    """Compare a task with a fresh plan. Return the remaining work and the conflict, if any."""
    name = task.logical_id
    step = next((one for one in now.resources if one.logical_id == name), None)
    removal = next((one for one in now.removals if one.logical_id == name), None)
    refused = [one for one in now.refused if one.logical_id == name]
    unseen = [one for one in refused if one.kind in (Refusal.NOT_COMPARED, Refusal.DELETED)]
    reasons = (_why_not(task.step, step, refused), _why_not(task.removal, removal, unseen))
    why = " and ".join(dict.fromkeys(filter(None, reasons)))
    left = replace(
        task,
        pushed=None if step is None else task.pushed,
        removed=None if removal is None else task.removed,
    )
    nothing = left.pushed is None and left.removed is None
    return (None if why or nothing else left), why


def _why_not(before: Planned | None, now: Planned | None, refused: Sequence[RefusedResource]) -> str:
    """Describe the conflict, or return an empty string if the step is unchanged or already done."""
    if before is None or (now is not None and unchanged(before, now)):
        return ""
    if now is None:
        return refused[0].reason if refused else ""
    return what_changed(before, now)


@dataclass(frozen=True, slots=True)
class _Recorder:
    """Stores the per-resource results of one decision."""

    executor: Executor
    decision: Decision

    def __call__(self, task: Task, status: Status, reason: str) -> None:
        self.executor.archive.finish(self.result(task, status, reason))

    def started(self, task: Task) -> None:
        """Record that an update is about to be sent, unless an earlier attempt already did."""
        self.executor.archive.start(self.result(task, Status.STARTED, ""))

    def finished(self, task: Task, result: Result) -> None:
        """Store the result that the reverter reported."""
        made = self.result(task, result.status, result.reason)
        remaining = [ChangeEntry.of(change) for change in result.remaining]
        self.executor.archive.finish(made.model_copy(update={"remaining": remaining}))

    def result(self, task: Task, status: Status, reason: str) -> ResourceResult:
        """Build a result document with a redacted reason."""
        return ResourceResult(
            schema_version=SCHEMA_VERSION,
            plan_id=self.decision.plan_id,
            number=self.decision.number,
            stack=self.decision.stack,
            region=self.decision.region,
            logical_id=task.logical_id,
            type=task.type,
            status=status,
            reason=self.executor.watched.redactor.redact_text(reason),
            remaining=[],
            at=timestamp(self.executor.clock()),
            execution=self.executor.execution,
        )


def _finished(known: dict[str, ResourceResult], name: str) -> bool:
    return name in known and final(known[name])
