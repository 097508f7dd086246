"""Build a revert plan from a scan. Makes no AWS requests. All values in a plan are redacted."""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator
from typing import Any, Final

from driftwarden.compare import Context, compare
from driftwarden.errors import noted
from driftwarden.examine import Examination, Examiner
from driftwarden.frozen import dataclass
from driftwarden.model import Cause, Change, Finding, Outcome, Path, Properties, Record, StackState
from driftwarden.remedy import obstacles
from driftwarden.remedy.desired import Desired, desired_of, masks_unknown
from driftwarden.remedy.digest import live_digest
from driftwarden.remedy.obstacles import Obstacle
from driftwarden.remedy.order import ranked
from driftwarden.remedy.removal import removing_of
from driftwarden.remedy.scope import is_within, list_written_paths, mask_path, overlaps
from driftwarden.remedy.shared import warned
from driftwarden.remedy.steps import (
    ChangeEntry,
    PlanContent,
    PlannedResource,
    Refusal,
    RefusedResource,
    StateObject,
)
from driftwarden.scan import StackExamination
from driftwarden.secrets import Bound, conceal
from driftwarden.wording.paths import dotted

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Wanted:
    """A plan step with the values to write. Contains resolved secrets, so it is never stored.

    `refusals` covers the resource's drifted properties that the step excludes, grouped by kind.
    """

    step: PlannedResource
    desired: Desired
    refusals: tuple[RefusedResource, ...] = ()


def plan_stack(examined: StackExamination, others: Iterable[StackState] = ()) -> PlanContent:
    """Plan the revert of one stack.

    Args:
        stack_scan: The scan, including live properties.
        others: Other stacks, used to warn about shared resources.
    """
    examiner = examined.examiner
    findings = {finding.logical_id: finding for finding in examined.report.findings}
    decided = [
        plan_resource(one, examiner, findings.get(one.record.logical_id, one.finding))
        for one in examined.examinations
    ]
    removing = (
        removing_of(one, examiner, findings.get(one.record.logical_id, one.finding))
        for one in examined.examinations
    )
    steps = _sorted(one.step for one in decided if isinstance(one, Wanted))
    removals = _sorted(one.removal for one in removing if one is not None)
    unread = [
        _refused(finding, "", Refusal.NOT_COMPARED, finding.reason)
        for finding in examined.report.findings
        if finding.cause in (Cause.UNREADABLE_RECORD, Cause.UNREADABLE_MAP)
    ]
    return PlanContent(
        account=examiner.context.account_id or "",
        stack=examiner.state.ref.name,
        region=examiner.state.ref.region,
        state=StateObject.of(examiner.state.origin),
        resources=warned(steps, examiner.state, others),
        refused=_sorted([*_refusals(decided), *unread]),
        removals=removals,
    ).in_order(ranked({one.logical_id for one in (*steps, *removals)}, examiner.state.records))


def _refusals(decided: Iterable[Wanted | RefusedResource | None]) -> Iterator[RefusedResource]:
    for one in decided:
        if isinstance(one, Wanted):
            yield from one.refusals
        elif one is not None:
            yield one


def plan_resource(
    examination: Examination, examiner: Examiner, finding: Finding
) -> Wanted | RefusedResource | None:
    """Return the step or refusal for one resource, or None if it has not drifted.

    `finding` must have ignore rules and the selector applied. Its ignored changes are not reverted.
    """
    record, bound, live = examination.record, examination.bound, examination.live
    physical_id = examiner.resolver.redactor.redact_text(record.physical_id)
    if finding.outcome is Outcome.DELETED:
        return _refused(finding, physical_id, Refusal.DELETED, "the resource was deleted; deploy the stack")
    if finding.outcome is Outcome.NOT_COMPARED:
        return _refused(finding, physical_id, Refusal.NOT_COMPARED, finding.reason)
    if finding.outcome is not Outcome.DRIFTED or bound is None or live is None:
        return None
    if bound.cause is Cause.REFUSED:
        return _refused(finding, physical_id, Refusal.UNRESOLVABLE, bound.reason)
    try:
        return _Drifted(record, bound, live, examiner, finding, physical_id).decide()
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        # One malformed value must not block the revert of other resources.
        fault = noted(log, f"planning {record.logical_id} ({record.resource_type}) failed", error)
        reason = f"a value has an unexpected shape ({fault}); deploy the stack again"
        return _refused(finding, physical_id, Refusal.REFUSED, reason)


class _Drifted:
    """Plans the revert of one drifted resource."""

    def __init__(
        self,
        record: Record,
        bound: Bound,
        live: Properties,
        examiner: Examiner,
        finding: Finding,
        physical_id: str,
    ) -> None:
        self.record = record
        self.bound = bound
        self.live = live
        self.context: Context = examiner.context
        self.finding = finding
        self.physical_id = physical_id
        self.ignored = frozenset(mask_path(entry.change.path, record, bound) for entry in finding.ignored)
        found = compare(record, masks_unknown(bound.values), live, self.context)
        self.changes = tuple(change for change in found.changes if not self._is_ignored(change.path))
        self.came_up = {change.path for change in found.appeared}
        named = bound.values.keys() | record.properties.keys()
        paths = [change.path for change in self.changes if change.path[0] in named]
        self.unrecorded = [change.path for change in self.changes if change.path[0] not in named]
        self.desired = desired_of(record, bound, live, self.context, paths, self.ignored)
        self.refused = self._refused()

    def decide(self) -> Wanted | RefusedResource | None:
        desired, refused = self.desired, self.refused
        if not self.changes and {change.path for change in self.finding.changes} <= self.came_up:
            return None  # Undeclared values are planned as removals.
        if not desired.drifted and not refused:
            return self._refuse(Refusal.LEFT_ALONE, self._why_nothing())
        if not desired.drifted:
            # Report one refusal with all reasons, under the kind with the highest priority.
            kinds = [kind for kind, _ in refused.values()]
            return self._refuse(min(kinds, key=_ORDER.index), _reasons(refused.values()))
        return Wanted(step=self._step(), desired=desired, refusals=tuple(self._left_out()))

    def _refused(self) -> dict[str, Obstacle]:
        """Reset blocked properties to their live values and return the blockers by name."""
        desired = self.desired
        found = {name: (Refusal.UNRESOLVABLE, reason) for name, reason in desired.refused.items()}
        found |= obstacles.obstacles(self.record, desired, self.live, self.context)
        for name in found.keys() & desired.drifted:
            if name in self.live:
                desired.values[name] = self.live[name]
            else:
                desired.values.pop(name, None)
        desired.drifted -= found.keys()
        return found

    def _left_out(self) -> Iterator[RefusedResource]:
        for kind in _ORDER:
            names = frozenset(name for name, obstacle in self.refused.items() if obstacle[0] is kind)
            if names:
                yield self._refuse(kind, _reasons(self.refused[name] for name in sorted(names)), names)

    def _step(self) -> PlannedResource:
        desired = self.desired
        written = list_written_paths(self.record, self.live, desired.values)
        return PlannedResource(
            logical_id=self.record.logical_id,
            type=self.record.resource_type,
            physical_id=self.physical_id,
            properties=tuple(sorted(desired.drifted)),
            changes=self._shown(change for change in self.changes if overlaps(change.path, written)),
            preserved=self._texts(desired.preserved),
            left_alone=self._texts(desired.left_alone),
            kept=self._texts(map(dotted, [*desired.kept, *self.unrecorded])),
            warnings=self._texts(obstacles.risks(self.record, desired, self.live)),
            live_digest=live_digest(self.record, self.bound, self.live, self.context),
        )

    def _why_nothing(self) -> str:
        if self.desired.left_alone:
            return (
                "only values that the template does not declare differ, and without an observed baseline "
                "they cannot be distinguished from AWS defaults; deploy the stack to record one"
            )
        if self.desired.kept:
            return "every drifted value is recorded as a mask or an unresolvable reference"
        return (
            "undeclared values are not removed by default; use --remove-undeclared, add them to the "
            "template and deploy, or accept them"
        )

    def _refuse(self, kind: Refusal, reason: str, keys: frozenset[str] | None = None) -> RefusedResource:
        refused = [change for change in self.changes if keys is None or change.path[0] in keys]
        changes = self._shown(refused) or _entries(self.finding.changes)
        left_alone = self._texts(self.desired.left_alone)
        return _refused(self.finding, self.physical_id, kind, self._text(reason), changes, left_alone)

    def _shown(self, changes: Iterable[Change]) -> tuple[ChangeEntry, ...]:
        return _entries(map(self.bound.redactor.redact_change, conceal(changes, self.bound, self.record)))

    def _is_ignored(self, path: Path) -> bool:
        return is_within(mask_path(path, self.record, self.bound), self.ignored)

    def _texts(self, texts: Iterable[str]) -> tuple[str, ...]:
        return tuple(map(self._text, texts))

    def _text(self, text: str) -> str:
        return self.bound.redactor.redact_text(text)


_ORDER: Final = (Refusal.UPDATE_NOT_SUPPORTED, Refusal.REFUSED, Refusal.UNRESOLVABLE)


def _reasons(found: Iterable[Obstacle]) -> str:
    return "; ".join(dict.fromkeys(reason for _, reason in found))


def _entries(changes: Iterable[Change]) -> tuple[ChangeEntry, ...]:
    return tuple(map(ChangeEntry.of, changes))


def _refused(
    finding: Finding,
    physical_id: str,
    kind: Refusal,
    reason: str,
    changes: tuple[ChangeEntry, ...] = (),
    left_alone: tuple[str, ...] = (),
) -> RefusedResource:
    return RefusedResource(
        logical_id=finding.logical_id,
        type=finding.resource_type,
        physical_id=physical_id,
        kind=kind,
        reason=reason,
        changes=changes,
        left_alone=left_alone,
    )


def _sorted(decided: Iterable[Any]) -> tuple[Any, ...]:
    return tuple(sorted(decided, key=lambda one: one.logical_id))
