"""Accept drift by writing live values to the stack's state."""

from __future__ import annotations

import copy
from collections.abc import Callable, Iterator, Mapping
from dataclasses import field
from typing import Any

from driftwarden.compare.differ import Differ
from driftwarden.compare.siblings import unexplained
from driftwarden.errors import StateConflict, StateUnreadable
from driftwarden.examine import Examination, Examiner
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, Change, Finding, Outcome, StackRef, StateOrigin
from driftwarden.remedy.revert import unreadable_rows
from driftwarden.scan import StackExamination
from driftwarden.secrets import Bound, Redactor, conceal
from driftwarden.secrets.aliases import twins
from driftwarden.secrets.hidden import kept_out
from driftwarden.secrets.stencil import at
from driftwarden.state import LockOperation, StateStore
from driftwarden.wording.plain_json import plain


@dataclass(frozen=True, slots=True, kw_only=True)
class Edit:
    """One live value to accept. Only `redacted` is safe to print. An ABSENT `value` removes the key."""

    path: tuple[str, ...]
    shown: Change
    value: Any = field(repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class Acceptance:
    """The state edits for one resource.

    Attributes:
        replan: Reads the resource again and returns the edits that apply now.
        refused: Redacted changes that cannot be accepted, each with the reason.
    """

    logical_id: str
    resource_type: str
    edits: tuple[Edit, ...]
    anew: Callable[[], Acceptance] = field(repr=False, compare=False)
    refused: tuple[tuple[Change, str], ...] = ()

    @property
    def holds(self) -> bool:
        """Whether AWS still has the values that would be written."""
        if not self.edits:
            return True
        now = self.anew().edits
        return [(one.path, one.value) for one in now] == [(one.path, one.value) for one in self.edits]


@dataclass(frozen=True, slots=True, kw_only=True)
class AcceptPlan:
    """The state edits for one stack. `deleted` resources stay in the state."""

    ref: StackRef
    origin: StateOrigin
    acceptances: tuple[Acceptance, ...]
    deleted: tuple[Finding, ...]

    @property
    def edits(self) -> int:
        """The number of values to write."""
        return sum(len(one.edits) for one in self.acceptances)


def plan_accept(examined: StackExamination) -> AcceptPlan:
    """Plan the state edits for all drifted resources of a stack. Makes no AWS requests."""
    findings = {finding.logical_id: finding for finding in examined.report.findings}
    acceptances = [
        _acceptance(one, examined.examiner, findings[one.record.logical_id])
        for one in examined.examinations
        if findings[one.record.logical_id].outcome is Outcome.DRIFTED
    ]
    return AcceptPlan(
        ref=examined.report.ref,
        origin=examined.examiner.state.origin,
        acceptances=tuple(sorted(acceptances, key=lambda one: one.logical_id)),
        deleted=tuple(f for f in examined.report.findings if f.outcome is Outcome.DELETED),
    )


def accept(store: StateStore, plan: AcceptPlan, redactor: Redactor) -> StateOrigin:
    """Write the planned values to the state while holding the stack lock.

    Args:
        store: State store of the stack.
        plan: Result of `plan_accept`.
        redactor: The scan's redactor, used to keep resolved secrets out of the state.

    Returns:
        The location and ETag of the new state object.

    Raises:
        LockHeld: Another process holds the lock.
        StateConflict: The state or the live values changed since the scan.
        StateError: The state cannot be read or written.
    """
    with store.lock(plan.ref, LockOperation.ACCEPT) as lock:
        read = store.load_document(plan.ref)
        if read.state.unreadable:
            raise StateUnreadable(unreadable_rows(read.state))
        if read.state.origin.etag != plan.origin.etag:
            raise StateConflict(
                f"The state of stack {plan.ref.name} changed since it was scanned; nothing was written. "
                "Run the command again."
            )
        if moved := [one.logical_id for one in plan.acceptances if not one.holds]:
            raise StateConflict(
                f"{', '.join(moved)} of stack {plan.ref.name} changed in AWS since the scan; nothing was "
                "written. Run the command again."
            )
        document = copy.deepcopy(dict(read.document))
        for one in plan.acceptances:
            row = document["resources"][one.logical_id]
            observed = isinstance(row.get("observedProperties"), dict)
            bag = row["observedProperties"] if observed else row["properties"]
            for edit in one.edits:
                _apply(bag, edit)
        return store.save(read, document, lock=lock, redactor=redactor)


def _acceptance(one: Examination, examiner: Examiner, finding: Finding) -> Acceptance:
    edits: list[Edit] = []
    refused: list[tuple[Change, str]] = []
    for change, shown, bound in _differences(one, examiner, finding):
        path, value = _place(one, examiner, change)
        reason = _reason(bound, Change(path=path, aws=value), one)
        if reason:
            refused.append((shown, reason))
        else:
            edits.append(Edit(path=path, shown=shown, value=value))
    return Acceptance(
        logical_id=one.record.logical_id,
        resource_type=one.record.resource_type,
        edits=tuple(edits),
        anew=lambda: _acceptance(examiner.look_into(one.record), examiner, finding),
        refused=tuple(refused),
    )


def _differences(
    one: Examination, examiner: Examiner, finding: Finding
) -> Iterator[tuple[Change, Change, Bound]]:
    """Yield (raw change, redacted change, baseline) for each change that is not ignored."""
    if one.bound is None or one.live is None:
        return
    redactor = one.bound.redactor
    hidden = {each.change.path for each in finding.ignored}
    changes = examiner.compare(one.record, one.bound.values, one.live).changes
    for change, veiled in zip(changes, conceal(changes, one.bound, one.record), strict=True):
        if veiled.path not in hidden:
            yield change, redactor.redact_change(veiled), one.bound


def _place(one: Examination, examiner: Examiner, change: Change) -> tuple[tuple[str, ...], Any]:
    """Return the baseline path to edit and the live value to store there.

    A change can be inside a JSON string or below a missing key. The edit then replaces the nearest ancestor
    that the baseline can store.
    """
    path: tuple[str, ...] = ()
    bag: Any = one.record.baseline
    for step in change.path:
        if not isinstance(bag, Mapping) or not isinstance(step, str):
            break
        name = step if step in bag else next((k for k in bag if k.lower() == step.lower()), step)
        path = (*path, name)
        bag = bag.get(name, ABSENT)
    if len(path) == len(change.path):
        return path, _without_siblings(one, examiner, change)
    top = str(change.path[0])
    names = (top, *twins(one.record.resource_type, top))
    live: Any = next((one.live[name] for name in names if one.live and name in one.live), ABSENT)
    for step in change.path[1 : len(path)]:
        live = live.get(step, ABSENT) if isinstance(live, Mapping) else ABSENT
    return path, live


def _without_siblings(one: Examination, examiner: Examiner, change: Change) -> Any:
    if not isinstance(change.aws, list) or one.bound is None:
        return change.aws
    differ = Differ.of(one.record, one.bound.values, examiner.context)
    place = differ.root
    for step in change.path:
        place = place.member(str(step))
    return unexplained(one.record, examiner.context, place, change.state, change.aws, differ.covers)


def _reason(bound: Bound, change: Change, one: Examination) -> str:
    """Return why a live value must not be stored in the state, or ""."""
    held = at(one.record.baseline, change.path)
    if reason := kept_out(one.record, change.path, held, change.aws, bound.redactor):
        return reason
    (veiled,) = conceal([change], bound, one.record)
    if bound.redactor.redact(veiled.aws) != change.aws:
        return "the value in AWS may be a secret; put a reference into the template and deploy"
    return ""


def _apply(bag: dict[str, Any], edit: Edit) -> None:
    *above, last = edit.path
    for step in above:
        bag = bag[step]
    if edit.value is ABSENT:
        bag.pop(last, None)
    else:
        bag[last] = plain(edit.value)
