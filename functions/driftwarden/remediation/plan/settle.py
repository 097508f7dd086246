"""Try the items that a revert will really send, and refuse those that fail without an item that stays out.

The planner offers an item if it is valid alone, or together with its resource's other items. Safeguards and
the user's selection then leave some of those out. For example, a key stays disabled, so AWS would reject the
revert of its rotation. That failure would also skip the write of the key's policy. So the rotation is refused
in the plan, and the policy is still restored.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Final, TypeAlias

from driftwarden.core.advice import join_reasons
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.grouping import group_by
from driftwarden.core.model import PropertyPath
from driftwarden.core.property_paths import overlaps
from driftwarden.remediation.model.items import ItemKey, PlanItem, PlannedRemoval, RefusalStep
from driftwarden.remediation.model.jobs import RevertJob
from driftwarden.remediation.model.plan import PlanContent, RefusalKind, sort_by_severity
from driftwarden.remediation.plan.corrections import apply_corrections
from driftwarden.remediation.plan.obstacles import ObstacleFinder
from driftwarden.remediation.plan.planner import plan_resource
from driftwarden.remediation.plan.removal import Corrections, list_corrections
from driftwarden.remediation.write.dependents import complete_update
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.dry_run import AccessCheck, Blocker, DryRunner
from driftwarden.scan.resource.result import EvaluatedResource
from driftwarden.scan.stack import StackScanDetails

_MAX_TRIED: Final = 10
"""How many of the items that stay out are tried, to name the one that a refused item needs."""

_Blockers: TypeAlias = dict[PropertyPath, Blocker]


def settle_plan(
    plan: PlanContent,
    scan: StackScanDetails,
    select: Callable[[PlanContent], Sequence[RevertJob]],
    check_access: AccessCheck | None = None,
) -> PlanContent:
    """Return the plan with a refusal for each selected item that cannot be sent with the other selected ones.

    Like `plan_stack`, it can quote AWS's errors. So call `scan.confirm_current` before you show the plan.

    Args:
        plan: A plan with its safeguards, from which no item was dropped yet.
        scan: The scan from which it was made.
        select: Returns what a revert sends of a plan. It is called again after a refusal, because that can
            hold back other items.
        check_access: Checks the requests against the role that will send them.
    """
    results = {result.record.logical_id: result for result in scan.results}
    items = group_by(plan.list_items(), lambda pair: pair[0])
    # The planner has tried all changes of a resource together, and all its removals, but not the two at once.
    mixed = {step.logical_id for step in plan.resources} & {entry.logical_id for entry in plan.removals}
    offered = {name: [item for _, item in pairs if _is_offered(item)] for name, pairs in items.items()}
    tried = {(name, _get_paths(own)) for name, own in offered.items() if name not in mixed}
    obstacles = ObstacleFinder(scan)

    while True:
        jobs = select(plan)
        refusals = obstacles.find_blockers(jobs)
        for job in jobs:
            name = job.logical_id
            if (name, job.paths) in tried:
                continue
            tried.add((name, job.paths))
            trial = _SelectionTrial(results[name], scan, check_access)
            for path, blocker in trial.explain_blockers(job.items, offered[name]).items():
                refusals[ItemKey(name, path)] = blocker
        if not refusals:
            return plan
        plan = _refuse_items(plan, refusals)


def _is_offered(item: PlanItem) -> bool:
    return not (isinstance(item, PlannedRemoval) and item.cannot)


def _get_paths(items: Sequence[PlanItem]) -> frozenset[PropertyPath]:
    return frozenset(item.path_segments for item in items)


class _SelectionTrial:
    """Tries selections of one resource's items in dry runs."""

    def __init__(
        self, result: EvaluatedResource, scan: StackScanDetails, check_access: AccessCheck | None
    ) -> None:
        self._result = result
        self._scan = scan
        self._check_access = check_access

    def explain_blockers(self, selected: Sequence[PlanItem], offered: Sequence[PlanItem]) -> _Blockers:
        """Return why each selected item fails, naming an `offered` item with which it would be sent."""
        blockers = self._find_blockers(selected)
        paths = _get_paths(selected)
        ids = {finding.path: finding.id for finding in self._result.findings}
        unexplained = set(blockers)
        for other in [item for item in offered if item.path_segments not in paths][:_MAX_TRIED]:
            if not unexplained:
                break
            advice = (
                f"this revert needs that of {other.path} (finding {ids[other.path_segments]}), which the "
                "plan leaves out. To undo both edits, select both findings"
            )
            for path in unexplained - self._find_blockers([*selected, other]).keys():
                reason = join_reasons([blockers[path].reason, advice])
                blockers[path] = Blocker(RefusalKind.REFUSED, reason, RefusalStep.IN_REASON)
                unexplained.remove(path)
        return blockers

    def _find_blockers(self, items: Sequence[PlanItem]) -> _Blockers:
        """Return the items that fail first. The others must be tried again without them."""
        result = self._result
        scan = self._scan
        paths = _get_paths(items)
        planned, refusals = plan_resource(result, scan.scanner, scan.settings, paths, self._check_access)
        refused: _Blockers = {
            change.path_segments: Blocker(refusal.kind, refusal.reason, refusal.next_step)
            for refusal in refusals
            for change in refusal.changes
            if change.path_segments in paths
        }
        if refused:
            return refused

        restored = DesiredProperties(values=dict(result.compared.live or {}))
        if planned:
            restored = planned.desired
        corrections = list_corrections(result, scan.scanner, scan.settings.only, paths)
        desired = apply_corrections(restored, list(corrections.values()))
        return self._find_failing_removals(restored, corrections, paths) or self._find_unshown(desired, items)

    def _find_failing_removals(
        self, restored: DesiredProperties, corrections: Corrections, selected: frozenset[PropertyPath]
    ) -> _Blockers:
        if not corrections:
            return {}
        runner = DryRunner(self._result, self._check_access, selected=selected)
        first = runner.run(apply_corrections(restored, list(corrections.values()))).blocker
        if first is None:
            return {}

        blockers = dict.fromkeys(corrections, first)
        # The second pass admits the removals that are valid only together with a later one.
        for path in (*corrections, *corrections):
            if path in blockers:
                desired = apply_corrections(restored, [corrections[path]])
                if blocker := runner.run(desired).blocker:
                    blockers[path] = blocker
                else:
                    restored = desired
                    del blockers[path]
        return blockers

    def _find_unshown(self, desired: DesiredProperties, items: Sequence[PlanItem]) -> _Blockers:
        """Find the items for which AWS needs a change that the plan does not show with any selected item."""
        shown = {dependent.path for item in items for dependent in item.dependents}
        paths = _get_paths(items)
        blockers: _Blockers = {}
        for dependent in complete_update(self._result, desired).dependents:
            if (name := format_path(dependent.path)) in shown:
                continue
            reason = f"the revert would also have to change {name}, because {dependent.reason}"
            for difference in self._result.differences:
                is_cause = any(overlaps(path, dependent.causes) for path in difference.property_paths)
                if is_cause and difference.printed_path in paths:
                    blockers[difference.printed_path] = Blocker(RefusalKind.REFUSED, reason)
        return blockers


def _refuse_items(plan: PlanContent, blockers: Mapping[ItemKey, Blocker]) -> PlanContent:
    def find(logical_id: str, item: PlanItem) -> Blocker | None:
        return blockers.get(ItemKey(logical_id, item.path_segments))

    def refuse_removal(logical_id: str, item: PlannedRemoval) -> PlannedRemoval:
        if blocker := find(logical_id, item):
            return item.model_copy(update={"cannot": blocker.reason, "next_step": blocker.next_step})
        return item

    refused = [
        step.refuse(item, *blocker)
        for step in plan.resources
        for item in step.changes
        if (blocker := find(step.logical_id, item))
    ]
    steps = (step.drop_changes(partial(find, step.logical_id)) for step in plan.resources)
    removals = (
        entry.model_copy(update={"items": tuple(refuse_removal(entry.logical_id, i) for i in entry.items)})
        for entry in plan.removals
    )
    fields = {
        "resources": sort_by_severity(step for step in steps if step.changes),
        "removals": tuple(removals),
        "refused": sort_by_severity([*plan.refused, *refused]),
    }
    return plan.model_copy(update=fields)
