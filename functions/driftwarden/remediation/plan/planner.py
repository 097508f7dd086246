"""Build a revert plan from a scan. All values in a plan are redacted."""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final, TypeAlias

from driftwarden.compare.controllers import apply_controllers
from driftwarden.core.advice import RESTORE_BY_HAND
from driftwarden.core.difference import Difference
from driftwarden.core.errors import GateError, log_internal_error
from driftwarden.core.findings import Kind, ResourceResult, Source
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, NotComparedCause, Outcome, Path
from driftwarden.core.property_paths import get_value, iter_strings, overlaps
from driftwarden.remediation.model.digest import compute_live_digest
from driftwarden.remediation.model.plan import (
    PlanContent,
    PlannedChange,
    PlannedResource,
    PlanRisk,
    RefusalKind,
    RefusedResource,
    RemovableResource,
    StateObjectRef,
    sort_by_severity,
)
from driftwarden.remediation.plan.items import ItemBuilder
from driftwarden.remediation.plan.policy_copies import find_copy_refusal, select_copies
from driftwarden.remediation.plan.recreation import prepare_recreation
from driftwarden.remediation.plan.removal import find_removal_blocker, find_standing_refusal, plan_removal
from driftwarden.remediation.plan.risks import sort_risks
from driftwarden.remediation.safeguards import preconditions
from driftwarden.remediation.safeguards.put_backs import PutBackTracker
from driftwarden.remediation.safeguards.shared_resources import list_conflict_warnings
from driftwarden.remediation.safeguards.snapshot_values import (
    describe_earlier_value,
    find_snapshot_refusal,
    is_from_snapshot,
)
from driftwarden.remediation.safeguards.target_values import choose_target
from driftwarden.remediation.write.dependents import add_dependents
from driftwarden.remediation.write.desired import DesiredProperties, add_expected_values, build_desired
from driftwarden.remediation.write.dry_run import AccessCheck, Blocker, DryRunner, exclude_properties
from driftwarden.remediation.write.scope import is_removal, is_requested, list_written_paths
from driftwarden.reports.next_steps import format_deletion_advice
from driftwarden.scan.resource.scanner import ResourceScanner, ResourceScanResult
from driftwarden.scan.stack import ScanSettings, StackScanDetails
from driftwarden.secrets import MASK, ResolvedBaseline
from driftwarden.secrets.mask import get_nested_value
from driftwarden.secrets.physical_ids import mask_physical_id

log = logging.getLogger(__name__)

_UNRECORDED_REASON: Final = (
    "the earlier value is not recorded; restore it by hand, deploy a change to this property "
    "(new code, for a function), or accept it"
)
_ACCEPTANCES_WARNING: Final = (
    "the accepted values could not be loaded, so this may revert a change that was accepted"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class ResolvedStep:
    """A plan step with its risks and the values to write. Contains secrets, so it is never stored."""

    step: PlannedResource
    desired: DesiredProperties
    risks: Sequence[PlanRisk]


ResourcePlan: TypeAlias = tuple[ResolvedStep | None, list[RefusedResource]]
"""The update of one resource, if it needs one, and the refusals for what that excludes."""


def plan_stack(stack_scan: StackScanDetails, check_access: AccessCheck | None = None) -> PlanContent:
    """Plan the revert of one stack from the result of `scan_with_details`.

    The writers run without sending. What they refuse, or `check_access` denies, is refused in the plan.

    Returns:
        The redacted updates, optional removals and refusals, each sorted by severity, with their risks.

    Raises:
        GateError: The stack is part of a Driftwarden deployment.
    """
    scanner = stack_scan.scanner
    if scanner.state.origin.is_own:
        raise GateError(
            f"Driftwarden never reverts its own stacks, and {scanner.state.ref.name} is one. Instead, "
            f"{RESTORE_BY_HAND}."
        )
    steps: list[PlannedResource] = []
    removals: list[RemovableResource] = []
    risks: list[PlanRisk] = []
    refused = [
        _build_refusal(resource, "", RefusalKind.NOT_COMPARED, resource.reason)
        for resource in stack_scan.report.resources
        if resource.cause in (NotComparedCause.UNREADABLE_RECORD, NotComparedCause.UNREADABLE_MAP)
    ]
    for result in stack_scan.results:
        resolved, refusals = plan_resource(result, scanner, stack_scan.settings, check_access=check_access)
        refused += refusals
        if resolved:
            steps.append(resolved.step)
            risks += resolved.risks
        if removal := plan_removal(
            result, scanner, stack_scan.settings.only, resolved.step if resolved else None, check_access
        ):
            removals.append(removal.removal)
            risks += removal.risks
    plan = PlanContent(
        account=scanner.context.account_id or "",
        stack=scanner.state.ref.name,
        region=scanner.state.ref.region,
        source=scanner.state.ref.source,
        state=StateObjectRef.from_origin(scanner.state.origin),
        resources=sort_by_severity(steps),
        refused=sort_by_severity(refused),
        removals=sort_by_severity(removals),
        risks=sort_risks(risks),
    )
    plan.put_backs.update(PutBackTracker(scanner.context, plan.list_items(), plan.refused).dependencies)
    return plan


def plan_resource(
    result: ResourceScanResult,
    scanner: ResourceScanner,
    settings: ScanSettings,
    paths: Container[Path] | None = None,
    check_access: AccessCheck | None = None,
) -> ResourcePlan:
    """Plan the update of one resource. Removals are planned by `plan_removal`.

    Args:
        result: The evaluated scan result. Suppressed differences are not reverted.
        scanner: The scanner of the resource's stack.
        settings: The scan's settings, which decide what counts as drift.
        paths: Narrows the plan to the findings at these printed paths.
        check_access: Checks the requests against the role that will send them.
    """
    result = prepare_recreation(result, scanner)
    record, resource, baseline = result.record, result.resource, result.resolved_baseline
    physical_id = scanner.resolver.redactor.redact_text(mask_physical_id(record, scanner.state.records))
    refuse = partial(_build_refusal, resource, physical_id)
    if resource.outcome is Outcome.DELETED and baseline is None:
        advice = format_deletion_advice(scanner.state.ref, record.resource_type)
        return None, [refuse(RefusalKind.DELETED, f"the resource was deleted. {advice}")]
    builder = ItemBuilder(result, scanner, settings.only, settings.compare_snapshot)
    groups: defaultdict[Blocker | None, list[Difference]] = defaultdict(list)
    differences = (choose_target(result, scanner, item) for item in result.differences)
    for item, finding in zip(differences, result.findings, strict=True):
        is_selected = is_requested(finding, settings) and (paths is None or finding.path in paths)
        if is_selected and not (item.revertible and is_removal(item, record)):
            groups[_find_blocker(item, result, scanner, builder)].append(item)
    unblocked = groups.pop(None, [])
    for item in unblocked:
        if reason := find_copy_refusal(result, item, unblocked):
            groups[RefusalKind.REFUSED, reason].append(item)
        else:
            groups[None].append(item)
    result = select_copies(result, groups[None])
    baseline = result.resolved_baseline
    refusals = [
        refuse(*blocker, builder.build_refused(items)) for blocker, items in groups.items() if blocker
    ]
    if resource.outcome is Outcome.NOT_COMPARED:
        refusals.append(refuse(RefusalKind.NOT_COMPARED, resource.reason))
    if baseline is None or not groups[None]:
        return None, refusals
    if baseline.cause is NotComparedCause.REFUSED:
        return None, [refuse(RefusalKind.UNRESOLVABLE, baseline.reason), *refusals]
    try:
        planner = _ResourcePlanner(result, baseline, scanner, groups[None], physical_id, builder)
        step, blocked = planner.plan(DryRunner(result, check_access))
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        # One malformed value must not block the revert of other resources.
        fault = log_internal_error(
            log, f"planning {record.logical_id} ({record.resource_type}) failed", error
        )
        reason = f"a value has an unexpected shape ({fault}); {RESTORE_BY_HAND}"
        step, blocked = None, [refuse(RefusalKind.REFUSED, reason)]
    return step, [*blocked, *refusals]


def _find_blocker(
    difference: Difference, result: ResourceScanResult, scanner: ResourceScanner, builder: ItemBuilder
) -> Blocker | None:
    """Return why a difference cannot be reverted, whatever the resource's type."""
    if reason := find_standing_refusal(difference):
        return RefusalKind.REFUSED, reason
    if not difference.revertible:
        advice = (
            f" ({describe_earlier_value(result, difference)})" if difference.source is Source.SNAPSHOT else ""
        )
        return RefusalKind.UPDATE_NOT_SUPPORTED, _UNRECORDED_REASON + advice
    # An acceptance may have narrowed a grant.
    is_lossy = difference.expected is ABSENT or not difference.path
    reason = find_removal_blocker(result, scanner.state) if is_lossy else ""
    reason = reason or find_snapshot_refusal(result, scanner, difference)
    reason = reason or builder.deletions.find_refusal(result.record, difference) or builder.find_unattached()
    reason = reason or builder.find_undeployed_grant(difference)
    return (RefusalKind.REFUSED, reason) if reason else None


class _ResourcePlanner:
    """Plans the revert of the selected differences of one resource."""

    def __init__(
        self,
        result: ResourceScanResult,
        baseline: ResolvedBaseline,
        scanner: ResourceScanner,
        differences: Sequence[Difference],
        physical_id: str,
        builder: ItemBuilder,
    ) -> None:
        self.builder = builder
        self.result = result
        self.record = record = result.record
        self.baseline = baseline
        self.live = live = result.live or {}
        self.context = scanner.context
        self.acceptances_error = scanner.state.acceptances_error
        self.differences = differences
        self.physical_id = physical_id
        _, expected = apply_controllers(record, baseline.values, live, self.context)
        recorded_keys = expected.keys() | record.properties.keys()
        from_snapshot = [item for item in differences if is_from_snapshot(result, item)]
        own = [item for item in differences if item not in from_snapshot]
        self.is_recreation = result.resource.outcome is Outcome.DELETED
        if self.is_recreation:
            own = [Difference(path=(name,)) for name in record.properties]
        paths = [item.path for item in own if item.path[0] in recorded_keys]
        self.unrecorded = [item.printed_path for item in own if item.path[0] not in recorded_keys]
        targets = {"", *(item.target for item in differences)}
        ignored = frozenset(
            item.path for item in result.differences if item.suppression and item.target in targets
        )
        # A list that is selected by path loses its extra elements even without a capture.
        self.desired = build_desired(
            record,
            baseline,
            live,
            self.context,
            paths,
            ignored,
            strict=all(map(builder.is_named, differences)),
        )
        if from_snapshot:
            add_expected_values(self.desired, record, baseline, self.context, from_snapshot, ignored)
        self.refused = {name: (RefusalKind.UNRESOLVABLE, text) for name, text in self.desired.refused.items()}

    def plan(self, runner: DryRunner) -> ResourcePlan:
        if not self.is_recreation:
            self._exclude(preconditions.find_blockers(self.record, self.desired, self.live, self.context))
        if reason := self._explain_lost_masks():
            return None, [self._refuse(RefusalKind.UNRESOLVABLE, reason)]
        if not self.is_recreation:
            self._exclude(runner.find_blockers(self.desired))
        elif not self.refused and (blocker := runner.run(self.desired).blocker):
            self._exclude(dict.fromkeys(self.desired.drifted, blocker))
        if self.desired.drifted and not (self.is_recreation and self.refused):
            return self._build_step(runner.run(self.desired).warnings), list(self._iter_property_refusals())
        if not self.refused:
            return None, [self._refuse(RefusalKind.LEFT_ALONE, self._explain_empty_update())]
        # Report one refusal with all reasons, under the kind with the highest priority.
        kind = min((kind for kind, _ in self.refused.values()), key=_REFUSAL_PRIORITY.index)
        return None, [self._refuse(kind, _join_reasons(self.refused.values()))]

    def _explain_lost_masks(self) -> str:
        """Return why a mask without a live value blocks the whole resource, as it does in cdkd, or ""."""
        return _join_reasons(
            self.refused[str(path[0])]
            for path in self.desired.unrecoverable
            if get_nested_value(self.baseline.display_values, path) == MASK
        )

    def _exclude(self, blockers: dict[str, Blocker]) -> None:
        self.refused |= blockers
        self.desired = exclude_properties(self.desired, self.refused, self.live)

    def _iter_property_refusals(self) -> Iterator[RefusedResource]:
        for kind in _REFUSAL_PRIORITY:
            names = frozenset(name for name, blocker in self.refused.items() if blocker[0] is kind)
            if names:
                yield self._refuse(kind, _join_reasons(self.refused[name] for name in sorted(names)), names)

    def _build_step(self, warnings: Iterable[str]) -> ResolvedStep:
        desired = self.desired
        written = list_written_paths(self.record, self.live, desired.values)
        reverted = tuple(item for item in self.differences if overlaps(item.path, written))
        kept = [*map(self.baseline.redactor.redact_path, desired.kept), *self.unrecorded]
        complete = add_dependents(self.record.resource_type, desired, self.live)
        step = PlannedResource(
            logical_id=self.record.logical_id,
            type=self.record.resource_type,
            physical_id=self.physical_id,
            properties=tuple(sorted(desired.drifted | (complete.desired.drifted - complete.omitted))),
            changes=sort_by_severity(
                self.builder.build_change(
                    item, get_value(desired.values, item.path[:1]), complete.list_caused_by(item.path)
                )
                for item in reverted
            ),
            preserved=self._redact_all(desired.preserved),
            left_alone=self._redact_all(desired.left_alone),
            kept=self._redact_all(map(format_path, kept)),
            warnings=self._redact_all((*self._iter_warnings(reverted, complete.desired), *warnings)),
            live_digest=compute_live_digest(self.record, self.baseline, self.live, self.context),
        )
        return ResolvedStep(step=step, desired=desired, risks=self.builder.risks)

    def _iter_warnings(self, reverted: Iterable[Difference], complete: DesiredProperties) -> Iterator[str]:
        if self.acceptances_error:
            yield _ACCEPTANCES_WARNING
        if unread := ", ".join(sorted(self.builder.deletions.unread)):
            yield f"a value names {unread}, which could not be read and may no longer exist"
        if not self.is_recreation:
            yield from preconditions.list_warnings(self.record, complete, self.live)
        yield from list_conflict_warnings(self.record, self.desired, self.context)
        for item in reverted:
            path = format_path(item.printed_path) or self.record.logical_id
            if item.kind is Kind.TEMPLATE_MISMATCH:
                yield f"{path}: template mismatch; a deploy left this value in place"

    def _explain_empty_update(self) -> str:
        if self.desired.left_alone:
            return (
                "only values that the template does not declare differ, and without a snapshot or capture "
                "they cannot be distinguished from AWS defaults; remove them by hand or accept them"
            )
        if self.desired.kept or any(MASK in iter_strings(item.expected) for item in self.differences):
            return "every drifted value is recorded as a mask or an unresolvable reference"
        return (
            "undeclared values are not removed by default; use --remove-undeclared, add them to the "
            "template and deploy, or accept them"
        )

    def _refuse(self, kind: RefusalKind, reason: str, keys: frozenset[str] | None = None) -> RefusedResource:
        refused = [item for item in self.differences if keys is None or item.path[0] in keys]
        changes = self.builder.build_refused(refused)
        left_alone = self._redact_all(self.desired.left_alone)
        return _build_refusal(
            self.result.resource, self.physical_id, kind, self._redact(reason), changes, left_alone
        )

    def _redact_all(self, texts: Iterable[str]) -> tuple[str, ...]:
        return tuple(map(self._redact, texts))

    def _redact(self, text: str) -> str:
        return self.baseline.redactor.redact_text(text)


_REFUSAL_PRIORITY: Final = (RefusalKind.UPDATE_NOT_SUPPORTED, RefusalKind.REFUSED, RefusalKind.UNRESOLVABLE)


def _join_reasons(blockers: Iterable[Blocker]) -> str:
    return "; ".join(dict.fromkeys(reason for _, reason in blockers))


def _build_refusal(
    resource: ResourceResult,
    physical_id: str,
    kind: RefusalKind,
    reason: str,
    changes: tuple[PlannedChange, ...] = (),
    left_alone: tuple[str, ...] = (),
) -> RefusedResource:
    return RefusedResource(
        logical_id=resource.logical_id,
        type=resource.resource_type,
        physical_id=physical_id,
        kind=kind,
        reason=reason,
        changes=changes,
        left_alone=left_alone,
    )
