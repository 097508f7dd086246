"""Plan the step of one resource: the update that restores its selected values.

A top-level property that cannot be written becomes a refusal, and the others are still reverted.

Terms:
    baseline: The expected values, from the template or from a capture (a read just after the deploy).
    snapshot: The scanner's record of undeclared values. It supplies expected values that the baseline lacks.
    recreation: The step puts back a deleted attachment, such as a bucket policy.
    blocker: Why one top-level property cannot be written. The plan shows it as a refusal.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final, TypeAlias

from driftwarden.compare.controllers import apply_controllers
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind, ResourceResult
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import Outcome, Path
from driftwarden.core.property_paths import get_value, iter_strings, overlaps
from driftwarden.remediation.model.digest import compute_live_digest
from driftwarden.remediation.model.items import PlannedChange
from driftwarden.remediation.model.plan import (
    PlannedResource,
    PlanRisk,
    RefusalKind,
    RefusedResource,
    sort_by_severity,
)
from driftwarden.remediation.plan.items import ItemBuilder
from driftwarden.remediation.safeguards import preconditions
from driftwarden.remediation.safeguards.declared_warnings import list_warnings
from driftwarden.remediation.safeguards.shared_resources import list_conflict_warnings
from driftwarden.remediation.safeguards.snapshot_values import is_from_snapshot
from driftwarden.remediation.write.dependents import add_dependents
from driftwarden.remediation.write.desired import DesiredProperties, add_expected_values, build_desired
from driftwarden.remediation.write.dry_run import Blocker, DryRunner, exclude_properties
from driftwarden.remediation.write.scope import list_written_paths
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets import MASK, ResolvedBaseline
from driftwarden.secrets.mask import get_nested_value

_REFUSAL_PRIORITY: Final = (RefusalKind.UPDATE_NOT_SUPPORTED, RefusalKind.REFUSED, RefusalKind.UNRESOLVABLE)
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


class StepPlanner:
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
        self.record = result.record
        self.baseline = baseline
        self.live = result.live or {}
        self.context = scanner.context
        self.acceptances_error = scanner.state.acceptances_error
        self.differences = differences
        self.physical_id = physical_id
        self.is_recreation = result.resource.outcome is Outcome.DELETED

        from_snapshot = [item for item in differences if is_from_snapshot(result, item)]
        if self.is_recreation:
            from_baseline = [Difference(path=(name,)) for name in self.record.properties]
        else:
            from_baseline = [item for item in differences if item not in from_snapshot]

        _, expected = apply_controllers(self.record, baseline.values, self.live, self.context)
        recorded_keys = expected.keys() | self.record.properties.keys()
        paths = [item.path for item in from_baseline if item.path[0] in recorded_keys]
        self.paths_without_baseline = [
            item.printed_path for item in from_baseline if item.path[0] not in recorded_keys
        ]
        self.desired = self._build_desired(paths, from_snapshot)
        self.blockers = {
            name: Blocker(RefusalKind.UNRESOLVABLE, text) for name, text in self.desired.refused.items()
        }

    def _build_desired(self, paths: list[Path], from_snapshot: list[Difference]) -> DesiredProperties:
        # Suppressed values stay as they are. A policy has one copy per target, such as a role, so only the
        # suppressions in the selected copies count. All other differences have the target "".
        targets = {"", *(item.target for item in self.differences)}
        ignored = frozenset(
            item.path for item in self.result.differences if item.suppression and item.target in targets
        )
        # A list that is selected by path loses its extra elements even without a capture.
        drop_extra_pairs = all(map(self.builder.is_named, self.differences))
        desired = build_desired(
            self.record,
            self.baseline,
            self.live,
            self.context,
            paths,
            ignored,
            drop_extra_pairs=drop_extra_pairs,
        )
        if from_snapshot:
            add_expected_values(desired, self.record, self.baseline, self.context, from_snapshot, ignored)
        return desired

    def plan(self, runner: DryRunner) -> ResourcePlan:
        """Leave out each property that cannot be written, and build a step from the others.

        The declared preconditions are checked first, and then the requests in a dry run. There is no step if
        no property remains, or if a masked value would be lost.
        """
        if not self.is_recreation:
            self._exclude(preconditions.find_blockers(self.record, self.desired, self.live, self.context))
        if reason := self._explain_lost_masks():
            return None, [self._refuse(RefusalKind.UNRESOLVABLE, reason)]

        if not self.is_recreation:
            self._exclude(runner.find_blockers(self.desired))
        elif not self.blockers:
            blocker = runner.run(self.desired).blocker
            if blocker:
                self._exclude(dict.fromkeys(self.desired.drifted, blocker))

        # A deleted attachment is put back with all its properties, or not at all.
        is_partial_recreation = self.is_recreation and bool(self.blockers)
        if self.desired.drifted and not is_partial_recreation:
            step = self._build_step(runner.run(self.desired).warnings)
            return step, list(self._iter_property_refusals())

        if not self.blockers:
            return None, [self._refuse(RefusalKind.LEFT_ALONE, self._explain_empty_update())]
        # Report one refusal with all reasons, under the kind with the highest priority.
        kind = min((kind for kind, _ in self.blockers.values()), key=_REFUSAL_PRIORITY.index)
        return None, [self._refuse(kind, _join_reasons(self.blockers.values()))]

    def _explain_lost_masks(self) -> str:
        """Return why a mask without a live value blocks the whole resource, as it does in cdkd, or ""."""
        return _join_reasons(
            self.blockers[str(path[0])]
            for path in self.desired.unrecoverable
            if get_nested_value(self.baseline.display_values, path) == MASK
        )

    def _exclude(self, blockers: dict[str, Blocker]) -> None:
        self.blockers |= blockers
        self.desired = exclude_properties(self.desired, self.blockers, self.live)

    def _iter_property_refusals(self) -> Iterator[RefusedResource]:
        for kind in _REFUSAL_PRIORITY:
            names = frozenset(name for name, blocker in self.blockers.items() if blocker.kind is kind)
            if names:
                yield self._refuse(kind, _join_reasons(self.blockers[name] for name in sorted(names)), names)

    def _build_step(self, warnings: Iterable[str]) -> ResolvedStep:
        desired = self.desired
        written = list_written_paths(self.record, self.live, desired.values)
        reverted = tuple(item for item in self.differences if overlaps(item.path, written))
        kept = [*map(self.baseline.redactor.redact_path, desired.unknown_paths), *self.paths_without_baseline]
        complete = add_dependents(self.record.resource_type, desired, self.live)

        changes = []
        for item in reverted:
            new_value = get_value(desired.values, item.path[:1])
            changes.append(self.builder.build_change(item, new_value, complete.list_caused_by(item.path)))

        step = PlannedResource(
            logical_id=self.record.logical_id,
            type=self.record.resource_type,
            physical_id=self.physical_id,
            properties=tuple(sorted(desired.drifted | (complete.desired.drifted - complete.omitted))),
            changes=sort_by_severity(changes),
            preserved=self._redact_all(desired.service_tags),
            left_alone=self._redact_all(desired.possible_defaults),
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
            yield from list_warnings(self.record, complete, self.live)
        yield from list_conflict_warnings(self.record, self.desired, self.context)
        for item in reverted:
            path = format_path(item.printed_path) or self.record.logical_id
            if item.kind is Kind.TEMPLATE_MISMATCH:
                yield f"{path}: template mismatch; a deploy left this value in place"

    def _explain_empty_update(self) -> str:
        if self.desired.possible_defaults:
            return (
                "only values that the template does not declare differ, and without a snapshot or capture "
                "they cannot be distinguished from AWS defaults; remove them by hand or accept them"
            )
        if self.desired.unknown_paths or any(
            MASK in iter_strings(item.expected) for item in self.differences
        ):
            return "every drifted value is recorded as a mask or an unresolvable reference"
        return (
            "undeclared values are not removed by default; use --remove-undeclared, add them to the "
            "template and deploy, or accept them"
        )

    def _refuse(self, kind: RefusalKind, reason: str, keys: frozenset[str] | None = None) -> RefusedResource:
        """Build a refusal for the top-level properties `keys`, or by default for all selected ones."""
        refused = [item for item in self.differences if keys is None or item.path[0] in keys]
        changes = self.builder.build_refused(refused)
        left_alone = self._redact_all(self.desired.possible_defaults)
        return build_refusal(
            self.result.resource, self.physical_id, kind, self._redact(reason), changes, left_alone
        )

    def _redact_all(self, texts: Iterable[str]) -> tuple[str, ...]:
        return tuple(map(self._redact, texts))

    def _redact(self, text: str) -> str:
        return self.baseline.redactor.redact_text(text)


def _join_reasons(blockers: Iterable[Blocker]) -> str:
    return "; ".join(dict.fromkeys(reason for _, reason in blockers))


def build_refusal(
    resource: ResourceResult,
    physical_id: str,
    kind: RefusalKind,
    reason: str,
    changes: tuple[PlannedChange, ...] = (),
    left_alone: tuple[str, ...] = (),
) -> RefusedResource:
    """Build the plan entry for what is not reverted. All arguments must be redacted."""
    return RefusedResource(
        logical_id=resource.logical_id,
        type=resource.resource_type,
        physical_id=physical_id,
        kind=kind,
        reason=reason,
        changes=changes,
        left_alone=left_alone,
    )
