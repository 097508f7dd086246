"""Plan the removal of undeclared values.

A value that is missing from the baseline may still be needed, so removals are a separate part of the plan and
require explicit approval.

Unless it is refused, a value is removed by the first method that applies:

1. An added child, such as a subscription, is deleted with a request of its own.
2. A value whose earlier or initial value is known is overwritten with that (`ValueEdit`).
3. Any other is taken out of its property (`RemovalEdit`). If AWS cannot unset it, its default is written.

Each method is tried in a dry run. A `trial` is the live properties with the edit applied.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.elements import get_property, has_elements
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.severity.values import parse_number
from driftwarden.core.advice import REPLACE_LEAKED_KEY, RESTORE_BY_HAND
from driftwarden.core.difference import Difference
from driftwarden.core.errors import log_internal_error
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.keyed_lists import get_element_name, index_entries
from driftwarden.core.model import ABSENT, Path, ResourceState, StackState
from driftwarden.core.property_paths import is_within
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
from driftwarden.remediation.plan.removal_edits import RemovalEdit, ValueEdit, apply_edits
from driftwarden.remediation.safeguards.preconditions import find_blockers, list_data_losses, list_warnings
from driftwarden.remediation.safeguards.snapshot_values import find_snapshot_refusal, is_initial
from driftwarden.remediation.safeguards.target_values import choose_target, has_replacement
from driftwarden.remediation.write.dependents import Dependent, add_dependents
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.dry_run import AccessCheck, Blocker, DryRun, DryRunner
from driftwarden.remediation.write.scope import is_removal
from driftwarden.remediation.write.update import is_unset
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.tags import is_aws_managed_tag, is_tag_property
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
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
    edits: Mapping[Path, RemovalEdit | ValueEdit] = field(repr=False)
    risks: Sequence[PlanRisk]

    def apply(self, desired: DesiredProperties, paths: Iterable[Path]) -> DesiredProperties:
        """Return a copy of `desired` without the undeclared values at `paths`."""
        return apply_edits(desired, [self.edits[path] for path in paths])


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
    shown: list[Path] = []
    if step:
        shown = [parse_path(item.path) for change in step.changes for item in change.dependents]
    differences = [item for item in _iter_undeclared(result, scanner) if not is_within(item.path, shown)]
    if not differences or result.resolved_baseline is None or result.read_context is None:
        return None
    builder = ItemBuilder(result, scanner, only)
    runner = DryRunner(result, check_access)
    return _RemovalPlanner(result, result.resolved_baseline, scanner, runner).plan(differences, builder)


def _iter_undeclared(result: ResourceScanResult, scanner: ResourceScanner) -> Iterator[Difference]:
    """Yield the differences to remove."""
    for difference in result.differences:
        if difference.suppression:
            continue
        item = choose_target(result, scanner, difference)
        if item.revertible and is_removal(item, result.record):
            yield item


def find_standing_refusal(difference: Difference) -> str:
    """Return why no revert of this stack undoes a difference, or ""."""
    if difference.severity and difference.severity.is_leaked_key:
        return REPLACE_LEAKED_KEY
    if difference.owner_stack:
        return f"stack {difference.owner_stack} declares it; revert that stack"
    return ""


def find_removal_blocker(result: ResourceScanResult, state: StackState) -> str:
    """Return why unusable stored objects prevent removals from a resource, or ""."""
    if state.acceptances_error:
        return _UNKNOWN_ACCEPTANCES_REASON
    return result.removal_blocker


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
        self.edits: dict[Path, RemovalEdit | ValueEdit] = {}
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
        """Refuse removals, last first, until the rest can be applied together.

        For example, each of two egress rules can be removed, but not both.
        """
        refused = {}
        while len(paths) > 1:
            _, run = self._simulate(*(self.edits[path] for path in paths))
            if not run.blocker:
                break
            *paths, last = paths
            refused[last] = RemovalMethod(cannot=f"together with the other removals, {run.blocker.reason}")
        return refused

    def _choose_method(self, difference: Difference, builder: ItemBuilder) -> RemovalMethod:
        if reason := find_standing_refusal(difference):
            return RemovalMethod(cannot=reason)

        target = difference
        if not has_replacement(difference):
            target = replace(difference, expected=ABSENT)
        reason = (
            self.blocker
            or find_snapshot_refusal(self.result, self.scanner, target)
            or builder.deletions.find_refusal(self.record, target)
            or builder.find_undeployed_grant(target)
        )
        if reason:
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
        edit = ValueEdit(self.record.resource_type, target.path, target.expected)
        trial, run = self._simulate(edit)
        if reason := self._find_held_data(target, trial):
            run = DryRun(blocker=Blocker(RefusalKind.REFUSED, reason))
        how = "set to AWS's initial value" if is_initial(target) else "set to its earlier value"
        return self._register(target, edit, trial, run, how)

    def _plan_edit(self, change: Difference) -> RemovalMethod:
        prop = get_property(self.record.resource_type, change.path)
        removed = change.live
        if is_tag_property(prop.name):
            removed = _drop_service_tags(removed, self.record)
        edit = RemovalEdit(change.path, removed)
        # A key-value attribute cannot be unset, so it gets its default.
        if prop.declared_kind is ComparisonKind.ATTRIBUTES:
            initial = index_entries(prop.get_default(resource=self.live))
            edit = replace(edit, defaults=[initial[key] for key in index_entries(removed) if key in initial])
            if not edit.defaults:
                return RemovalMethod(cannot=f"the attribute's default is unknown; {RESTORE_BY_HAND}")

        # If AWS cannot unset the value, try to write its default instead.
        trial, run = self._simulate(edit)
        default = prop.get_default(self._get_live_parent(change.path))
        if run.blocker and default is not ABSENT:
            fallback = RemovalEdit(change.path, removed, default)
            fallback_trial, fallback_run = self._simulate(fallback)
            if not fallback_run.blocker:
                edit = fallback
                trial = fallback_trial
                run = fallback_run

        if reason := self._find_refusal_reason(prop, change, removed, trial):
            run = DryRun(blocker=Blocker(RefusalKind.REFUSED, reason))
        how = " and ".join(run.operations).replace("UpdateResource", "a Cloud Control update")
        if edit.defaults or edit.replacement is not ABSENT:
            how = f"set to the documented default, {to_json_value(edit.defaults or edit.replacement)!r}"
        return self._register(change, edit, trial, run, how)

    def _register(
        self,
        change: Difference,
        edit: RemovalEdit | ValueEdit,
        trial: DesiredProperties,
        run: DryRun,
        how: str,
    ) -> RemovalMethod:
        """Store an edit and its dependent changes, and return the redacted method or refusal."""
        prop = get_property(self.record.resource_type, change.path)
        self.edits[change.printed_path] = edit
        redact = self.baseline.redactor.redact_text
        if run.blocker:
            return RemovalMethod(cannot=redact(run.blocker.reason))

        complete = add_dependents(self.record.resource_type, trial, self.live)
        self.dependents[change.printed_path] = complete.dependents
        warnings = tuple(map(redact, (*self._iter_warnings(prop, complete.desired), *run.warnings)))
        return RemovalMethod(how=redact(how), warnings=warnings)

    def _simulate(self, *edits: RemovalEdit | ValueEdit) -> tuple[DesiredProperties, DryRun]:
        """Return the live properties with these edits, and the dry run that writes them."""
        trial = apply_edits(DesiredProperties(values=dict(self.live)), edits)
        blockers = find_blockers(self.record, trial, self.live, self.context)
        if blocked := trial.drifted & blockers.keys():
            return trial, DryRun(blocker=blockers[min(blocked)])
        return trial, self.runner.run(trial)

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
        """Refuse to delete a store of data, such as an index.

        A number, such as a retention period, is not refused here. It must be selected by its path instead.
        """
        lost = list_data_losses(self.record, trial, self.live)
        if lost and parse_number(change.live) is None:
            return f"it holds data: {lost[0]}"
        return ""

    def _iter_warnings(self, prop: PropertyContext, trial: DesiredProperties) -> Iterator[str]:
        warnings = list_warnings(self.record, trial, self.live)
        yield from warnings
        if not warnings and not is_tag_property(prop.name):
            yield "anything that depends on this undeclared value may stop working"

    def _get_live_parent(self, path: Path) -> Mapping[str, Any]:
        """Return the live object that contains `path`, or {} if the parent is a list."""
        parent = get_nested_value(self.live, path[:-1])
        if isinstance(parent, Mapping):
            return parent
        return {}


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

    expected = []
    if difference.expected is not ABSENT:
        expected.append(difference.expected)
    live: Any = [difference.live]
    if isinstance(difference.parent.live, Mapping):
        live = {difference.path[-1]: difference.live}
    return replace(difference, path=difference.parent.path, expected=expected, live=live)


def _is_service_policy(policy: Any) -> bool:
    if not isinstance(policy, Mapping):
        return False
    statements = policy.get("Statement")
    if not isinstance(statements, list):
        statements = [statements]
    return all(
        isinstance(statement, Mapping) and str(statement.get("Sid", "")).startswith(_SERVICE_SID_PREFIXES)
        for statement in statements
    )
