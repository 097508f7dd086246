"""Plan the removal of undeclared values.

A value that is missing from the baseline may still be needed, so removals are a separate part of the plan and
require explicit approval.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.elements import get_property, has_elements, replace_element
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.severity.values import parse_number
from driftwarden.core.advice import REPLACE_LEAKED_KEY, RESTORE_BY_HAND
from driftwarden.core.difference import Difference
from driftwarden.core.errors import log_internal_error
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.keyed_lists import get_element_name, index_entries
from driftwarden.core.model import ABSENT, Path, Properties, ResourceState, StackState
from driftwarden.core.property_paths import get_value, is_within, replace_value
from driftwarden.core.selector import SELECT_ALL, ResourceSelector
from driftwarden.remediation.model.digest import compute_live_digest
from driftwarden.remediation.model.plan import (
    PlannedResource,
    PlanRisk,
    RefusalKind,
    RemovableResource,
    RemovalMethod,
    sort_by_severity,
)
from driftwarden.remediation.plan.child_removal import plan_child_removal
from driftwarden.remediation.plan.items import ItemBuilder
from driftwarden.remediation.safeguards.preconditions import find_blockers, list_data_losses, list_warnings
from driftwarden.remediation.safeguards.snapshot_values import find_snapshot_refusal, is_initial
from driftwarden.remediation.safeguards.target_values import choose_target, has_replacement
from driftwarden.remediation.write.dependents import Dependent, add_dependents
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.dry_run import AccessCheck, DryRun, DryRunner
from driftwarden.remediation.write.scope import is_removal
from driftwarden.remediation.write.update import is_unset
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.tags import is_aws_managed_tag, is_tag_property
from driftwarden.scan.resource.scanner import ResourceScanner, ResourceScanResult
from driftwarden.secrets import ResolvedBaseline
from driftwarden.secrets.mask import get_nested_value
from driftwarden.secrets.physical_ids import mask_physical_id

log = logging.getLogger(__name__)

_SERVICE_SID_PREFIXES: Final = ("AWSLogDelivery", "AWSCloudTrail", "AWSConfigBucket", "AWSConsole-")
"""Sid prefixes of the statements that log delivery, CloudTrail, Config and the console add to policies.

Source: the CloudWatch Logs, CloudTrail and Config user guides.
"""

_UNKNOWN_ACCEPTANCES_REASON: Final = "the accepted values could not be loaded, and this may be one of them"


@dataclass(frozen=True, slots=True, kw_only=True)
class ResolvedRemoval:
    """A planned removal with its risks, and its unredacted edits by printed path. Never stored."""

    removal: RemovableResource
    edits: Mapping[Path, _RemovalEdit | _ValueEdit] = field(repr=False)
    risks: Sequence[PlanRisk]

    def apply(self, desired: DesiredProperties, paths: Iterable[Path]) -> DesiredProperties:
        """Return a copy of `desired` without the undeclared values at `paths`."""
        return _apply_edits(desired, [self.edits[path] for path in paths])


def plan_removal(
    result: ResourceScanResult,
    scanner: ResourceScanner,
    only: ResourceSelector = SELECT_ALL,
    step: PlannedResource | None = None,
    check_access: AccessCheck | None = None,
) -> ResolvedRemoval | None:
    """Plan the removals for one resource. Return None if it has no unsuppressed, undeclared values.

    A value that the resource's `step` already shows as a dependent change is not listed again.
    """
    shown = [parse_path(item.path) for change in (step.changes if step else ()) for item in change.dependents]
    differences = [item for item in _iter_undeclared(result, scanner) if not is_within(item.path, shown)]
    if not differences or result.resolved_baseline is None or result.read_context is None:
        return None
    builder = ItemBuilder(result, scanner, only)
    runner = DryRunner(result, check_access)
    return _RemovalPlanner(result, result.resolved_baseline, scanner, runner).plan(differences, builder)


def _iter_undeclared(result: ResourceScanResult, scanner: ResourceScanner) -> Iterator[Difference]:
    """Yield the differences to remove."""
    for item in (choose_target(result, scanner, d) for d in result.differences if not d.suppression):
        if item.revertible and is_removal(item, result.record):
            yield item


@dataclass(frozen=True, slots=True)
class _RemovalEdit:
    """Removes elements from a list or map, or any other value entirely."""

    path: Path
    removed: Any
    replacement: Any = ABSENT
    defaults: Sequence[Any] = ()
    """The elements that replace removed attributes, which cannot be unset."""

    def apply(self, values: Properties) -> Properties:
        if not isinstance(get_value(values, self.path[:-1]), Mapping):
            return values
        edited: Properties = replace_value(values, self.path, self._remove_from(get_value(values, self.path)))
        return edited

    def _remove_from(self, value: Any) -> Any:
        rest = _subtract(value, self.removed)
        if self.defaults:
            return [*rest, *self.defaults]
        if rest is not ABSENT and rest != []:
            return rest
        return rest if self.replacement is ABSENT else self.replacement


@dataclass(frozen=True, slots=True)
class _ValueEdit:
    """Overwrites an undeclared value or attribute."""

    resource_type: str
    path: Path
    value: Any

    def apply(self, values: Properties) -> Properties:
        return {**values, **replace_element(self.resource_type, values, self.path, self.value)}


def _apply_edits(desired: DesiredProperties, edits: Sequence[_RemovalEdit | _ValueEdit]) -> DesiredProperties:
    values: Properties = desired.values
    for edit in edits:
        values = edit.apply(values)
    return replace(desired, values=dict(values), drifted=desired.drifted | {str(e.path[0]) for e in edits})


def _subtract(value: Any, removed: Any) -> Any:
    """Return `value` without `removed`. If nothing remains, return [] for a list and ABSENT otherwise."""
    if isinstance(value, list) and isinstance(removed, list):
        return [item for item in value if item not in removed]
    if not (isinstance(value, Mapping) and isinstance(removed, Mapping)) or value == removed:
        return ABSENT
    remaining = {
        key: _subtract(item, removed[key]) if key in removed else item for key, item in value.items()
    }
    return {
        key: item
        for key, item in remaining.items()
        if item is not ABSENT and (key not in removed or item != [])
    }


def find_standing_refusal(difference: Difference) -> str:
    """Return why no revert of this stack undoes a difference, or ""."""
    if difference.severity and difference.severity.is_leaked_key:
        return REPLACE_LEAKED_KEY
    return difference.owner_stack and f"stack {difference.owner_stack} declares it; revert that stack"


def find_removal_blocker(result: ResourceScanResult, state: StackState) -> str:
    """Return why unusable stored objects prevent removals from a resource, or ""."""
    return _UNKNOWN_ACCEPTANCES_REASON if state.acceptances_error else result.removal_blocker


class _RemovalPlanner:
    """Plans the removal of one resource's undeclared values."""

    def __init__(
        self,
        result: ResourceScanResult,
        baseline: ResolvedBaseline,
        scanner: ResourceScanner,
        runner: DryRunner,
    ) -> None:
        self.runner = runner
        self.result = result
        self.record = result.record
        self.baseline = baseline
        self.live = result.live or {}
        self.scanner = scanner
        self.context = scanner.context
        self.blocker = find_removal_blocker(result, scanner.state)
        self.edits: dict[Path, _RemovalEdit | _ValueEdit] = {}
        self.dependents: dict[Path, Sequence[Dependent]] = {}

    def plan(self, differences: Sequence[Difference], builder: ItemBuilder) -> ResolvedRemoval:
        methods: dict[Path, RemovalMethod] = {
            item.printed_path: self._choose_method(item, builder) for item in differences
        }
        methods |= self._refuse_combinations([path for path in self.edits if not methods[path].cannot])
        items = sort_by_severity(
            builder.build_removal(
                item, methods[item.printed_path], self.dependents.get(item.printed_path, ())
            )
            for item in differences
        )
        removal = RemovableResource(
            logical_id=self.record.logical_id,
            type=self.record.resource_type,
            physical_id=self.baseline.redactor.redact_text(
                mask_physical_id(self.record, self.context.siblings)
            ),
            items=items,
            live_digest=compute_live_digest(self.record, self.baseline, self.live, self.context),
        )
        return ResolvedRemoval(removal=removal, edits=self.edits, risks=builder.risks)

    def _refuse_combinations(self, paths: Sequence[Path]) -> dict[Path, RemovalMethod]:
        """Keep the values that can be removed alone but not with the others, such as the last egress rule."""
        refused = {}
        while len(paths) > 1 and (blocker := self._simulate(*(self.edits[p] for p in paths))[1].blocker):
            *paths, last = paths
            refused[last] = RemovalMethod(cannot=f"together with the other removals, {blocker[1]}")
        return refused

    def _choose_method(self, difference: Difference, builder: ItemBuilder) -> RemovalMethod:
        if reason := find_standing_refusal(difference):
            return RemovalMethod(cannot=reason)
        target = difference if has_replacement(difference) else replace(difference, expected=ABSENT)
        reason = self.blocker or find_snapshot_refusal(self.result, self.scanner, target)
        reason = reason or builder.deletions.find_refusal(self.record, target)
        if reason := reason or builder.find_undeployed_grant(target):
            return RemovalMethod(cannot=reason)
        try:
            if difference.kind is Kind.ADDITION and self.result.children:
                return plan_child_removal(
                    self.result.children.additions[difference.path], self.result.children.read, self.runner
                )
            if has_replacement(difference):
                return self._plan_replacement(difference)
            return self._plan_edit(_wrap_element(difference, self.record.resource_type))
        except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
            # One malformed value must not block the removal of others.
            name = f"{self.record.logical_id} ({self.record.resource_type})"
            fault = log_internal_error(log, f"planning removals of {name} failed", error)
            return RemovalMethod(cannot=f"a value has an unexpected shape ({fault}); remove it by hand")

    def _plan_replacement(self, target: Difference) -> RemovalMethod:
        edit = _ValueEdit(self.record.resource_type, target.path, target.expected)
        trial, run = self._simulate(edit)
        if reason := self._find_held_data(target, trial):
            run = DryRun(blocker=(RefusalKind.REFUSED, reason))
        how = "set to AWS's initial value" if is_initial(target) else "set to its earlier value"
        return self._register(target, edit, trial, run, how)

    def _plan_edit(self, change: Difference) -> RemovalMethod:
        prop = get_property(self.record.resource_type, change.path)
        removed = _drop_service_tags(change.live, self.record) if is_tag_property(prop.name) else change.live
        edit = _RemovalEdit(change.path, removed)
        if prop.declared_kind is ComparisonKind.ATTRIBUTES:
            initial = index_entries(prop.get_default(resource=self.live))
            edit = replace(edit, defaults=[initial[key] for key in index_entries(removed) if key in initial])
            if not edit.defaults:
                return RemovalMethod(cannot=f"the attribute's default is unknown; {RESTORE_BY_HAND}")
        trial, run = self._simulate(edit)
        default = prop.get_default(self._get_live_parent(change.path))
        if run.blocker and default is not ABSENT:
            fallback = _RemovalEdit(change.path, removed, default)
            fallback_trial, fallback_run = self._simulate(fallback)
            if not fallback_run.blocker:
                edit, trial, run = fallback, fallback_trial, fallback_run
        if reason := self._find_refusal_reason(prop, change, removed, trial):
            run = DryRun(blocker=(RefusalKind.REFUSED, reason))
        how = " and ".join(run.operations).replace("UpdateResource", "a Cloud Control update")
        if edit.defaults or edit.replacement is not ABSENT:
            how = f"set to the documented default, {to_json_value(edit.defaults or edit.replacement)!r}"
        return self._register(change, edit, trial, run, how)

    def _register(
        self,
        change: Difference,
        edit: _RemovalEdit | _ValueEdit,
        trial: DesiredProperties,
        run: DryRun,
        how: str,
    ) -> RemovalMethod:
        prop = get_property(self.record.resource_type, change.path)
        self.edits[change.printed_path] = edit
        redact = self.baseline.redactor.redact_text
        if run.blocker:
            return RemovalMethod(cannot=redact(run.blocker[1]))
        complete = add_dependents(self.record.resource_type, trial, self.live)
        self.dependents[change.printed_path] = complete.dependents
        warnings = tuple(map(redact, (*self._iter_warnings(prop, complete.desired), *run.warnings)))
        return RemovalMethod(how=redact(how), warnings=warnings)

    def _simulate(self, *edits: _RemovalEdit | _ValueEdit) -> tuple[DesiredProperties, DryRun]:
        trial = _apply_edits(DesiredProperties(values=dict(self.live)), edits)
        blockers = find_blockers(self.record, trial, self.live, self.context)
        blocker = next((blockers[name] for name in sorted(trial.drifted & blockers.keys())), None)
        return trial, DryRun(blocker=blocker) if blocker else self.runner.run(trial)

    def _find_refusal_reason(
        self, prop: PropertyContext, change: Difference, removed: Any, trial: DesiredProperties
    ) -> str:
        if reason := self._find_held_data(change, trial):
            return reason
        if is_unset(removed):
            return "AWS services wrote these tags"
        if isinstance(change.expected, list) and change.expected:
            return "it is nested in a list element that the template declares; remove it by hand"
        if is_policy(try_parse_json(change.live)) and _is_service_policy(try_parse_json(change.live)):
            return "an AWS service wrote this policy"
        if prop.create_only:
            return f"{format_path(change.printed_path)} can only be set when the resource is created"
        return ""

    def _find_held_data(self, change: Difference, trial: DesiredProperties) -> str:
        """Refuse to delete a store of data, such as an index. A retention period has a safeguard instead."""
        lost = list_data_losses(self.record, trial, self.live)
        return f"it holds data: {lost[0]}" if lost and parse_number(change.live) is None else ""

    def _iter_warnings(self, prop: PropertyContext, trial: DesiredProperties) -> Iterator[str]:
        warnings = list_warnings(self.record, trial, self.live)
        yield from warnings
        if not warnings and not is_tag_property(prop.name):
            yield "anything that depends on this undeclared value may stop working"

    def _get_live_parent(self, path: Path) -> Mapping[str, Any]:
        """Return the live object that contains `path`, or {} if the parent is a list."""
        parent = get_nested_value(self.live, path[:-1])
        return parent if isinstance(parent, Mapping) else {}


def _drop_service_tags(tags: Any, record: ResourceState) -> Any:
    if isinstance(tags, Mapping):
        return {key: value for key, value in tags.items() if not is_aws_managed_tag(key, record)}
    if isinstance(tags, list):
        return [tag for tag in tags if not is_aws_managed_tag(get_element_name(tag) or "", record)]
    return tags


def _wrap_element(difference: Difference, resource_type: str) -> Difference:
    """Express an element's difference as that of a collection that contains only this element."""
    if difference.parent is None or not has_elements(get_property(resource_type, difference.path[:-1])):
        return difference
    is_map = isinstance(difference.parent.live, Mapping)
    return replace(
        difference,
        path=difference.parent.path,
        expected=[] if difference.expected is ABSENT else [difference.expected],
        live={difference.path[-1]: difference.live} if is_map else [difference.live],
    )


def _is_service_policy(policy: Any) -> bool:
    statements = policy.get("Statement") if isinstance(policy, Mapping) else None
    listed = statements if isinstance(statements, list) else [statements]
    return all(
        isinstance(statement, Mapping) and str(statement.get("Sid", "")).startswith(_SERVICE_SID_PREFIXES)
        for statement in listed
    )
