"""Execute a revert plan: read each resource again, update it, and verify the result."""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Mapping
from dataclasses import field, replace
from typing import Final

from driftwarden.choice import EVERYTHING, Choice
from driftwarden.clients import Clients
from driftwarden.errors import (
    DriftwardenError,
    ReadError,
    StateUnreadable,
    UpdateFailed,
    UpdateNotSupported,
    noted,
)
from driftwarden.examine import Examination, Examiner
from driftwarden.frozen import dataclass
from driftwarden.model import (
    Change,
    Finding,
    Gone,
    Live,
    Outcome,
    Path,
    Properties,
    ReadResult,
    Record,
    StackState,
)
from driftwarden.read.api import read_into, reading_of
from driftwarden.read.limits import Limits
from driftwarden.remedy.desired import Desired
from driftwarden.remedy.order import side_by_side, waits_for
from driftwarden.remedy.plan import Wanted, plan_resource
from driftwarden.remedy.removal import removing_of
from driftwarden.remedy.scope import find_plan_mismatch, mask_path
from driftwarden.remedy.steps import (
    PlanContent,
    PlannedResource,
    Refusal,
    RefusedResource,
    RemovableResource,
    Status,
)
from driftwarden.remedy.update import Patience, Update
from driftwarden.remedy.verification import WriteVerifier
from driftwarden.remedy.writes import push
from driftwarden.resources.answers import ResourceGone
from driftwarden.scan import ScanSettings, examiner_of, under_rules
from driftwarden.secrets import Bound, LiveResolver, Redactor, without_values
from driftwarden.secrets.bind import in_the_clear
from driftwarden.state import LockOperation, StackLock, StateStore

CONCURRENCY: Final = 4

RECORDED_ANEW: Final = (
    "it matches the state and nothing was sent, but the state was written since the plan was made and "
    "may no longer have the planned values"
)
"""Reason for a resource that is no longer drifted, possibly because the drift was accepted meanwhile."""

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Result:
    """The redacted result for one resource. `remaining` lists the values that still differ."""

    logical_id: str
    resource_type: str
    status: Status
    reason: str = ""
    remaining: tuple[Change, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Job:
    """The step, the removal, or both for one resource.

    `only` selects paths of the step, and `removal_selector` paths of the removal.
    """

    logical_id: str
    resource_type: str
    step: PlannedResource | None = None
    only: Choice = EVERYTHING
    removal: RemovableResource | None = None
    consent: Choice | None = None


def _jobs(plan: PlanContent, only: Choice | None, removals: Choice | None) -> list[Job]:
    steps = {one.logical_id: one for one in plan.resources if only is not None and only.takes(one.logical_id)}
    going = {
        one.logical_id: one
        for one in plan.removals
        if removals is not None and any(removals.covers(one.logical_id, item.at) for item in one.removable)
    }
    return [
        Job(
            logical_id=name,
            resource_type=(steps.get(name) or going[name]).type,
            step=steps.get(name),
            only=only or EVERYTHING,
            removal=going.get(name),
            consent=removals,
        )
        for name in sorted(steps.keys() | going.keys())
    ]


@dataclass(frozen=True, slots=True, kw_only=True)
class Reverter:
    """Executes revert plans, updating up to `concurrency` resources at a time."""

    store: StateStore
    clients: Clients
    redactor: Redactor
    settings: ScanSettings
    concurrency: int = CONCURRENCY
    patience: Patience = field(default_factory=Patience)
    narrow: Callable[[Record, Properties], Clients] | None = None
    """Returns clients scoped to one resource, given its state and live properties. Default: `clients`."""

    def revert(
        self,
        plan: PlanContent,
        *,
        only: Choice | None = EVERYTHING,
        removals: Choice | None = None,
        sending: Callable[[str], None] = lambda logical_id: None,
        told: Callable[[Result], None] = lambda result: None,
    ) -> list[Result]:
        """Execute a plan while holding the stack lock.

        Resources are updated concurrently, dependencies first. A resource that changed since planning is
        skipped. An interrupt waits for in-flight requests and releases the lock.

        Args:
            plan: A plan created by this process.
            only: The changes to revert. None reverts nothing.
            removals: The undeclared values to remove. None removes nothing.
            before_write: Called in a worker thread with the logical id, before the resource's first write. If
                it raises, nothing is sent.
            on_result: Called in the calling thread as each resource finishes.

        Returns:
            One result per selected resource, sorted by logical id.

        Raises:
            LockHeld: Another process holds the lock.
            StateError: The state cannot be read.
        """
        jobs = _jobs(plan, only, removals)
        with self.store.lock(plan.ref, LockOperation.REVERT) as lock:
            read = self.store.load_document(plan.ref)
            if read.state.unreadable:
                raise StateUnreadable(unreadable_rows(read.state))
            stop = threading.Event()
            work = self._work(plan, read.state, lock, stop, sending)
            waits = waits_for([job.logical_id for job in jobs], read.state.records)
            results = side_by_side(
                {job.logical_id: job for job in jobs}, waits, work.one, stop, self.concurrency, told
            )
            return sorted(results, key=lambda result: result.logical_id)

    def _work(
        self,
        plan: PlanContent,
        state: StackState,
        lock: StackLock,
        stop: threading.Event,
        sending: Callable[[str], None],
    ) -> _Work:
        resolver = LiveResolver(self.clients, self.redactor)
        resolver.learn(state)
        examiner = examiner_of(state, self.clients, resolver, Limits(), self.settings)
        return _Work(
            examiner=examiner,
            settings=self.settings,
            clients=self.clients,
            narrow=self.narrow,
            lock=lock,
            patience=self.patience,
            pause=_pause(stop),
            sending=sending,
            recorded_anew=state.origin.etag != plan.state.etag,
        )


def unreadable_rows(state: StackState) -> str:
    """Return the error message for a state that has unreadable resource entries."""
    rows = ", ".join(row.logical_id for row in state.unreadable)
    return (
        f"The state of stack {state.ref.name} has entries that cannot be read ({rows}), so nothing was "
        "accepted or reverted. Restore an earlier version of the state object, or deploy the stack again."
    )


def _pause(stop: threading.Event) -> Callable[[float], None]:
    def pause(seconds: float) -> None:
        if stop.wait(seconds):
            raise UpdateFailed("interrupted before the update could be verified")

    return pause


@dataclass(frozen=True, slots=True, kw_only=True)
class _Work:
    """Reverts the resources of one stack. Thread-safe."""

    examiner: Examiner
    settings: ScanSettings
    clients: Clients
    narrow: Callable[[Record, Properties], Clients] | None
    lock: StackLock
    patience: Patience
    pause: Callable[[float], None]
    sending: Callable[[str], None]
    recorded_anew: bool

    def one(self, step: Job) -> Result:
        """Revert one resource. An error becomes a FAILED result, so other resources continue."""
        try:
            self.lock.check(self.examiner.state.ref)
            return self._redacted(self._one(step))
        except DriftwardenError as error:
            return self._redacted(_result(step, Status.FAILED, str(error)))
        except Exception as error:
            fault = noted(log, f"reverting {step.logical_id} ({step.resource_type}) failed", error)
            reason = f"internal error ({fault}); check the resource before you retry"
            return _result(step, Status.FAILED, reason)

    def _one(self, job: Job) -> Result:
        record = self.examiner.state.records.get(job.logical_id)
        if record is None:
            return _result(job, Status.CHANGED, "the resource is no longer in the state")
        found = self.examiner.look_into(record)
        finding = under_rules(found.finding, self.examiner.state, self.settings)
        if found.reading is None or found.live is None or found.bound is None:
            status = Status.CHANGED if finding.outcome is Outcome.DELETED else Status.FAILED
            gone = "the resource was deleted; deploy the stack"
            return _result(
                job, status, gone if status is Status.CHANGED else finding.reason or "it could not be read"
            )
        return self._apply(job, found, finding, found.bound, found.live)

    def _apply(
        self, job: Job, found: Examination, finding: Finding, bound: Bound, live: Properties
    ) -> Result:
        """Write only if the update equals the selected plan entries. The CLI and the gate both end here."""
        desired = self._drifted(job, found, finding)
        if isinstance(desired, Result):
            return desired
        entries = job.step.changes if job.step and desired.drifted else ()
        desired, removed = self._removing(job, found, finding, desired)
        if isinstance(desired, Result):
            return desired
        if not desired.drifted and self.recorded_anew:
            return _result(job, Status.CHANGED, RECORDED_ANEW)
        if not desired.drifted:
            return _result(job, Status.REVERTED, "it already matches the state; nothing was sent")
        approved = {entry.at for entry in entries if job.only.covers(job.logical_id, entry.at)}
        approved |= {mask_path(path, found.record, bound) for path in removed}
        if mismatch := find_plan_mismatch(found.record, bound, live, desired.values, approved):
            return _result(job, Status.FAILED, f"{mismatch}; nothing was sent. Create a new plan, or deploy")
        return self._write(job, found, desired, removed)

    def _drifted(self, job: Job, found: Examination, finding: Finding) -> Desired | Result:
        """Return the desired values for the selected paths, or a result if the step no longer applies."""
        nothing = Desired(values=dict(found.live or {}))
        if job.step is None:
            return nothing
        decided = plan_resource(found, self.examiner, finding)
        if isinstance(decided, Wanted) and not decided.step.is_still(job.step):
            return _result(job, Status.CHANGED, "the resource changed since planning; make a new plan")
        if isinstance(decided, Wanted) and job.only:
            decided = plan_resource(found, self.examiner, job.only.narrowed(finding))
        if isinstance(decided, RefusedResource):
            return _result(job, _BECOMES[decided.kind], decided.reason)
        return nothing if decided is None else decided.desired

    def _removing(
        self, job: Job, found: Examination, finding: Finding, desired: Desired
    ) -> tuple[Desired | Result, frozenset[Path]]:
        """Return `desired` without the approved undeclared values, and their paths."""
        if job.removal is None or job.consent is None:
            return desired, frozenset()
        removing = removing_of(found, self.examiner, finding)
        if removing is None:
            return desired, frozenset()
        if not removing.removal.is_still(job.removal):
            why = "its undeclared values changed since planning; make a new plan"
            return _result(job, Status.CHANGED, why), frozenset()
        paths = removing.chosen(job.consent)
        return removing.applied(desired, paths), frozenset(paths)

    def _write(self, job: Job, found: Examination, desired: Desired, removed: frozenset[Path]) -> Result:
        if found.reading is None or found.live is None or found.bound is None:
            return _result(job, Status.FAILED, "it could not be read")
        update = Update(
            found.reading,
            clients=self.narrow(found.record, found.live) if self.narrow else self.clients,
            desired=in_the_clear(desired.values),
            live=found.live,
            drifted=desired.drifted,
            patience=self.patience,
            pause=self.pause,
        )
        self.sending(job.logical_id)
        problem = ""
        try:
            push(update)
        except UpdateNotSupported as error:
            return _result(job, Status.UPDATE_NOT_SUPPORTED, _said(error, update, found.bound))
        except (UpdateFailed, ReadError) as error:
            problem = _said(error, update, found.bound)
        except ResourceGone:
            problem = "the resource was deleted"
        verifier = WriteVerifier(
            record=found.record,
            bound=found.bound,
            context=self.examiner.context,
            before=found.live,
            desired=desired.values,
            sent=update.drifted,
            removed=removed,
        )
        return _less(self._verify(job, verifier, problem), update.withheld)

    def _verify(self, job: Job, verifier: WriteVerifier, problem: str) -> Result:
        """Read the resource until it converges. After a failed write, read it once."""
        access, records = self.examiner.access, self.examiner.state.records
        result = _result(job, Status.FAILED, problem)
        for delay in self.patience.settling[: 1 if problem else None]:
            self.pause(delay)
            after = read_into(reading_of(verifier.record, access, records, verifier.bound.sent))
            if not isinstance(after, Live):
                unverified = f"it was written, but could not be read again: {_why_unread(after)}"
                result = _result(job, Status.FAILED, problem or unverified)
                continue
            remaining, side_effects = verifier.verify(after.properties)
            if not remaining:
                return _result(job, Status.REVERTED, side_effects)
            status = Status.FAILED if problem else Status.NOT_CONVERGED
            reason = "; ".join(filter(None, (problem, side_effects)))
            result = replace(_result(job, status, reason), remaining=remaining)
        return result

    def _redacted(self, result: Result) -> Result:
        redactor = self.examiner.resolver.redactor
        return replace(
            result,
            reason=redactor.redact_text(result.reason),
            remaining=tuple(
                Change(
                    path=redactor.redact_path(c.path),
                    state=redactor.redact(c.state),
                    aws=redactor.redact(c.aws),
                )
                for c in result.remaining
            ),
        )


_BECOMES: Final = {
    Refusal.DELETED: Status.CHANGED,
    Refusal.NOT_COMPARED: Status.FAILED,
    Refusal.UPDATE_NOT_SUPPORTED: Status.UPDATE_NOT_SUPPORTED,
    Refusal.UNRESOLVABLE: Status.UNRESOLVABLE,
    Refusal.REFUSED: Status.CHANGED,
    Refusal.LEFT_ALONE: Status.CHANGED,
}
"""The status of a planned step that is refused at execution time."""


def _less(result: Result, withheld: Mapping[str, str]) -> Result:
    """Add the reasons for properties that were not sent to a result."""
    if not withheld:
        return result
    why = "; ".join(dict.fromkeys([*filter(None, [result.reason]), *withheld.values()]))
    status = Status.FAILED if result.status is Status.FAILED else Status.UNRESOLVABLE
    return replace(result, status=status, reason=why)


def _said(error: DriftwardenError, update: Update, bound: Bound) -> str:
    """Return the error message without request values, which AWS may echo."""
    return without_values(str(error), update.desired, update.record, bound)


def _why_unread(result: ReadResult) -> str:
    if isinstance(result, Gone):
        return "the resource was deleted"
    return str(getattr(result, "reason", "")) or "AWS did not respond"


def _result(step: Job, status: Status, reason: str = "") -> Result:
    return Result(logical_id=step.logical_id, resource_type=step.resource_type, status=status, reason=reason)
