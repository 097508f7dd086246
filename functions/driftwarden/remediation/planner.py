"""Build a revert plan from a scan. Reads no live resources. All values in a plan are redacted."""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any, Final

from driftwarden.compare import ComparisonContext, compare
from driftwarden.compare.controllers import apply_controllers
from driftwarden.compare.siblings.detached import drop_detached
from driftwarden.core.advice import RESTORE_BY_HAND
from driftwarden.core.errors import log_internal_error
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.ignored_values import keep_ignored
from driftwarden.core.model import (
    ABSENT,
    Change,
    ChangeKind,
    Finding,
    NotComparedCause,
    Outcome,
    Path,
    Properties,
)
from driftwarden.core.property_paths import is_within, overlaps
from driftwarden.remediation import preconditions
from driftwarden.remediation.desired import DesiredProperties, build_desired, replace_masks_with_unknown
from driftwarden.remediation.digest import compute_live_digest
from driftwarden.remediation.order import sort_by_dependency
from driftwarden.remediation.plan_models import (
    UNVERIFIED_WARNING,
    PlanContent,
    PlannedChange,
    PlannedResource,
    RefusalKind,
    RefusedResource,
    RemovableResource,
    StateObjectRef,
)
from driftwarden.remediation.preconditions import Blocker
from driftwarden.remediation.removal import plan_removal
from driftwarden.remediation.risks import assess_risks, rate_plan
from driftwarden.remediation.scope import list_written_paths, mask_path
from driftwarden.remediation.shared_resources import list_conflict_warnings
from driftwarden.reports.next_steps import format_deletion_advice
from driftwarden.scan.resource import ResourceScanner, ResourceScanResult
from driftwarden.scan.stack import StackScanDetails
from driftwarden.secrets import MASK, ResolvedBaseline, mask_changes
from driftwarden.secrets.mask import get_nested_value
from driftwarden.secrets.physical_ids import mask_physical_id

log = logging.getLogger(__name__)

_ACCEPTANCES_WARNING: Final = (
    "the accepted values could not be loaded, so this may revert a change that was accepted"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class ResolvedStep:
    """A plan step with the values to write. Contains resolved secrets, so it is never stored.

    `refusals` covers the resource's drifted properties that the step excludes, grouped by kind.
    """

    step: PlannedResource
    desired: DesiredProperties
    refusals: tuple[RefusedResource, ...] = ()


def plan_stack(stack_scan: StackScanDetails) -> PlanContent:
    """Plan the revert of one stack from the result of `scan_with_details`.

    Returns:
        The redacted updates, optional removals and refusals, each sorted by logical id, with their risks and
        execution order.
    """
    scanner = stack_scan.scanner
    findings = {finding.logical_id: finding for finding in stack_scan.report.findings}
    planned = [
        plan_resource(resource, scanner, findings.get(resource.record.logical_id, resource.finding))
        for resource in stack_scan.results
    ]
    resolved_removals = (
        plan_removal(resource, scanner, findings.get(resource.record.logical_id, resource.finding))
        for resource in stack_scan.results
    )
    steps = _sort_by_logical_id(resource.step for resource in planned if isinstance(resource, ResolvedStep))
    removals = _sort_by_logical_id(resource.removal for resource in resolved_removals if resource is not None)
    if scanner.state.acceptances_error:
        removals = tuple(map(_add_acceptances_warning, removals))
    unreadable = [
        _build_refusal(finding, "", RefusalKind.NOT_COMPARED, finding.reason)
        for finding in stack_scan.report.findings
        if finding.cause in (NotComparedCause.UNREADABLE_RECORD, NotComparedCause.UNREADABLE_MAP)
    ]
    risks = assess_risks(steps, removals, scanner.state.records)
    planned_ids = {resource.logical_id for resource in (*steps, *removals)}
    return PlanContent(
        account=scanner.context.account_id or "",
        stack=scanner.state.ref.name,
        region=scanner.state.ref.region,
        state=StateObjectRef.from_origin(scanner.state.origin),
        resources=steps,
        refused=_sort_by_logical_id(
            [*_collect_refusals(planned), *unreadable, *_refuse_snapshot_changes(stack_scan)]
        ),
        removals=removals,
        risks=risks,
        severity=rate_plan(risks, (findings[name] for name in planned_ids & findings.keys())),
    ).set_order(sort_by_dependency(planned_ids, scanner.state.records))


def _add_acceptances_warning(removal: RemovableResource) -> RemovableResource:
    items = tuple(
        item if item.cannot else item.model_copy(update={"warnings": (_ACCEPTANCES_WARNING, *item.warnings)})
        for item in removal.items
    )
    return removal.model_copy(update={"items": items})


def _refuse_snapshot_changes(stack_scan: StackScanDetails) -> Iterator[RefusedResource]:
    redactor = stack_scan.scanner.resolver.redactor
    reason = (
        "the state does not record the earlier value; restore it by hand, deploy a change to this property "
        "(new code, for a function), or accept it"
    )
    for result in stack_scan.results:
        changes = [change for change in result.finding.changes if change.path in result.snapshot_values]
        if changes:
            physical_id = redactor.redact_text(result.finding.physical_id)
            entries = _build_entries(map(redactor.redact_change, changes))
            yield _build_refusal(
                result.finding, physical_id, RefusalKind.UPDATE_NOT_SUPPORTED, reason, entries
            )


def _collect_refusals(planned: Iterable[ResolvedStep | RefusedResource | None]) -> Iterator[RefusedResource]:
    for resource in planned:
        if isinstance(resource, ResolvedStep):
            yield from resource.refusals
        elif resource is not None:
            yield resource


def plan_resource(
    scan_result: ResourceScanResult, scanner: ResourceScanner, finding: Finding
) -> ResolvedStep | RefusedResource | None:
    """Return the step or refusal for one resource, or None if it has not drifted.

    `finding` must have ignore rules and the selector applied. Its ignored changes are not reverted.
    """
    record, baseline, live = scan_result.record, scan_result.resolved_baseline, scan_result.live
    physical_id = scanner.resolver.redactor.redact_text(mask_physical_id(record, scanner.state.records))
    if finding.outcome is Outcome.DELETED:
        advice = format_deletion_advice(scanner.state.ref.name, record.resource_type)
        return _build_refusal(
            finding, physical_id, RefusalKind.DELETED, f"the resource was deleted. {advice}"
        )
    if finding.outcome is Outcome.NOT_COMPARED:
        return _build_refusal(finding, physical_id, RefusalKind.NOT_COMPARED, finding.reason)
    if finding.outcome is not Outcome.DRIFTED or baseline is None or live is None:
        return None
    if baseline.cause is NotComparedCause.REFUSED:
        return _build_refusal(finding, physical_id, RefusalKind.UNRESOLVABLE, baseline.reason)
    recorded = tuple(change for change in finding.changes if change.path not in scan_result.snapshot_values)
    finding = replace(finding, changes=recorded)
    try:
        return _ResourcePlanner(scan_result, baseline, live, scanner, finding, physical_id).plan()
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        # One malformed value must not block the revert of other resources.
        fault = log_internal_error(
            log, f"planning {record.logical_id} ({record.resource_type}) failed", error
        )
        reason = f"a value has an unexpected shape ({fault}); {RESTORE_BY_HAND}"
        return _build_refusal(finding, physical_id, RefusalKind.REFUSED, reason)


class _ResourcePlanner:
    """Plans the revert of one drifted resource."""

    def __init__(
        self,
        scan_result: ResourceScanResult,
        baseline: ResolvedBaseline,
        live: Properties,
        scanner: ResourceScanner,
        finding: Finding,
        physical_id: str,
    ) -> None:
        self.record = record = scan_result.record
        self.baseline = baseline
        self.live = live
        self.context: ComparisonContext = scanner.context
        self.acceptances_error = scanner.state.acceptances_error
        self.finding = finding
        self.physical_id = physical_id
        self.ignored = frozenset(mask_path(entry.change.path, record, baseline) for entry in finding.ignored)
        self.ignored |= scan_result.duplicate_paths
        comparison = compare(record, replace_masks_with_unknown(baseline.values), live, self.context)
        self.changes = tuple(change for change in comparison.changes if not self._is_ignored(change.path))
        self.undeclared_paths = {change.path for change in comparison.undeclared}
        _, expected = apply_controllers(record, baseline.values, live, self.context)
        recorded_keys = expected.keys() | record.properties.keys()
        paths = [change.path for change in self.changes if change.path[0] in recorded_keys]
        # A mask matches any value above, even the empty string that stands for a removed property.
        paths += [c.path for c in finding.changes if expected.get(str(c.path[0])) == MASK]
        self.unrecorded = [change.path for change in self.changes if change.path[0] not in recorded_keys]
        self.desired = build_desired(record, baseline, live, self.context, paths, self.ignored)
        self._keep_protected_values()
        self.refused = self._exclude_blocked()

    def plan(self) -> ResolvedStep | RefusedResource | None:
        desired, refused = self.desired, self.refused
        reported = {change.path for change in self.finding.changes if change.kind is not ChangeKind.ADDITION}
        if not self.changes and reported <= self.undeclared_paths:
            if any(change.aws is ABSENT for change in self.finding.changes):
                return self._refuse(
                    RefusalKind.LEFT_ALONE,
                    "an accepted addition was deleted; create it again or accept the deletion",
                )
            return None  # Undeclared values and additions are planned as removals.
        if reason := self._explain_lost_masks():
            return self._refuse(RefusalKind.UNRESOLVABLE, reason)
        if not desired.drifted and not refused:
            return self._refuse(RefusalKind.LEFT_ALONE, self._explain_empty_update())
        if not desired.drifted:
            # Report one refusal with all reasons, under the kind with the highest priority.
            kinds = [kind for kind, _ in refused.values()]
            return self._refuse(min(kinds, key=_REFUSAL_PRIORITY.index), _join_reasons(refused.values()))
        return ResolvedStep(
            step=self._build_step(), desired=desired, refusals=tuple(self._iter_property_refusals())
        )

    def _explain_lost_masks(self) -> str:
        """Return why a mask without a live value blocks the whole resource, as it does in cdkd, or ""."""
        return _join_reasons(
            self.refused[str(path[0])]
            for path in self.desired.unrecoverable
            if get_nested_value(self.baseline.display_values, path) == MASK
        )

    def _keep_protected_values(self) -> None:
        desired = self.desired
        for name in desired.drifted:
            reverted, live = desired.values.get(name, ABSENT), self.live.get(name, ABSENT)
            value = keep_ignored(reverted, live, (name,), self.finding.protected_paths)
            if value is not reverted:
                desired.values[name] = value
            if value == live:
                desired.drifted -= {name}

    def _exclude_blocked(self) -> dict[str, Blocker]:
        """Reset blocked properties to their live values and return the blockers by name."""
        desired = self.desired
        blockers = {name: (RefusalKind.UNRESOLVABLE, reason) for name, reason in desired.refused.items()}
        blockers |= preconditions.find_blockers(self.record, desired, self.live, self.context)
        blockers |= self._find_detached()
        for name in blockers.keys() & desired.drifted:
            if name in self.live:
                desired.values[name] = self.live[name]
            else:
                desired.values.pop(name, None)
        desired.drifted -= blockers.keys()
        return blockers

    def _find_detached(self) -> dict[str, Blocker]:
        """Find the lists in which a revert would restore an attachment that the stack never declared."""
        attached = drop_detached(self.record, self.baseline.values, self.live, self.context).baseline
        reason = (
            "would regain an element that cdkd captured but this stack does not declare; use --strict to "
            "revert only the other changes, or accept the removal"
        )
        return {
            name: (RefusalKind.REFUSED, f"{name} {reason}")
            for name in sorted(self.desired.drifted)
            if attached.get(name) != self.record.baseline.get(name)
        }

    def _iter_property_refusals(self) -> Iterator[RefusedResource]:
        for kind in _REFUSAL_PRIORITY:
            names = frozenset(name for name, blocker in self.refused.items() if blocker[0] is kind)
            if names:
                yield self._refuse(kind, _join_reasons(self.refused[name] for name in sorted(names)), names)

    def _build_step(self) -> PlannedResource:
        desired = self.desired
        written = list_written_paths(self.record, self.live, desired.values)
        return PlannedResource(
            logical_id=self.record.logical_id,
            type=self.record.resource_type,
            physical_id=self.physical_id,
            properties=tuple(sorted(desired.drifted)),
            changes=self._redact_changes(change for change in self.changes if overlaps(change.path, written)),
            preserved=self._redact_all(desired.preserved),
            left_alone=self._redact_all(desired.left_alone),
            kept=self._redact_all(map(format_path, [*desired.kept, *self.unrecorded])),
            warnings=self._redact_all(self._iter_warnings()),
            live_digest=compute_live_digest(self.record, self.baseline, self.live, self.context),
        )

    def _iter_warnings(self) -> Iterator[str]:
        if self.acceptances_error:
            yield _ACCEPTANCES_WARNING
        yield from preconditions.list_warnings(self.record, self.desired, self.live)
        for change in self.finding.changes:
            if change.kind is ChangeKind.TEMPLATE_MISMATCH and change.path[0] in self.desired.drifted:
                yield f"{format_path(change.path)}: template mismatch; a deploy left this value in place"
        yield from list_conflict_warnings(self.record, self.desired, self.context)
        for entry in self._redact_changes(c for c in self.changes if c.ownership_unverified):
            yield f"{entry.path}: {UNVERIFIED_WARNING}"

    def _explain_empty_update(self) -> str:
        if self.finding.protected_paths:
            return f"ignore rules protect {', '.join(map(format_path, self.finding.protected_paths))}"
        if self.desired.left_alone:
            return (
                "only values that the template does not declare differ, and without an observed baseline "
                "they cannot be distinguished from AWS defaults; `cdkd state refresh-observed` records one"
            )
        # Masks match any value in `self.changes`, so it is empty if only masks were reported as drift.
        if self.desired.kept or not self.changes:
            return "every drifted value is recorded as a mask or an unresolvable reference"
        return (
            "undeclared values are not removed by default; use --remove-undeclared, add them to the "
            "template and deploy, or accept them"
        )

    def _refuse(self, kind: RefusalKind, reason: str, keys: frozenset[str] | None = None) -> RefusedResource:
        refused = [change for change in self.changes if keys is None or change.path[0] in keys]
        changes = self._redact_changes(refused) or _build_entries(self.finding.changes)
        left_alone = self._redact_all(self.desired.left_alone)
        return _build_refusal(self.finding, self.physical_id, kind, self._redact(reason), changes, left_alone)

    def _redact_changes(self, changes: Iterable[Change]) -> tuple[PlannedChange, ...]:
        masked = map(self.baseline.redactor.redact_change, mask_changes(changes, self.baseline, self.record))
        protected = self.finding.protected_paths
        return _build_entries(
            replace(c, state=keep_ignored(c.state, c.aws, c.path, protected)) for c in masked
        )

    def _is_ignored(self, path: Path) -> bool:
        return is_within(mask_path(path, self.record, self.baseline), self.ignored)

    def _redact_all(self, texts: Iterable[str]) -> tuple[str, ...]:
        return tuple(map(self._redact, texts))

    def _redact(self, text: str) -> str:
        return self.baseline.redactor.redact_text(text)


_REFUSAL_PRIORITY: Final = (RefusalKind.UPDATE_NOT_SUPPORTED, RefusalKind.REFUSED, RefusalKind.UNRESOLVABLE)


def _join_reasons(blockers: Iterable[Blocker]) -> str:
    return "; ".join(dict.fromkeys(reason for _, reason in blockers))


def _build_entries(changes: Iterable[Change]) -> tuple[PlannedChange, ...]:
    return tuple(map(PlannedChange.from_change, changes))


def _build_refusal(
    finding: Finding,
    physical_id: str,
    kind: RefusalKind,
    reason: str,
    changes: tuple[PlannedChange, ...] = (),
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


def _sort_by_logical_id(planned: Iterable[Any]) -> tuple[Any, ...]:
    return tuple(sorted(planned, key=lambda resource: resource.logical_id))
