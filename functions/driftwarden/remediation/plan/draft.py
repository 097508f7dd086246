"""Draft the update of one resource: the values to write, before they are checked.

An expected value usually comes from the baseline, which is the template or a read just after the deploy. For
an undeclared value, it can come from the scanner's snapshot instead.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from driftwarden.compare.controllers import apply_controllers
from driftwarden.core.difference import Difference
from driftwarden.core.model import Outcome, Path, Properties
from driftwarden.core.redacted import RedactedPath
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.plan.checks import ResourceChecks
from driftwarden.remediation.safeguards.snapshot_values import is_from_snapshot
from driftwarden.remediation.write.desired import DesiredProperties, add_expected_values, build_desired
from driftwarden.remediation.write.dry_run import Blocker, exclude_properties
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.secrets import ResolvedBaseline


@dataclass(frozen=True, slots=True, kw_only=True)
class UpdateDraft:
    """An update that is being planned. Contains secrets.

    Attributes:
        desired: All properties after the update.
        blockers: By name, why each top-level property that is left out cannot be written.
        paths_without_baseline: The selected paths that keep their live value, for lack of an expected one.
    """

    desired: DesiredProperties
    blockers: dict[str, Blocker]
    paths_without_baseline: Sequence[RedactedPath]

    def exclude(self, blockers: dict[str, Blocker], live: Properties) -> UpdateDraft:
        """Return a draft in which these properties keep their live values too."""
        combined = self.blockers | blockers
        return replace(self, blockers=combined, desired=exclude_properties(self.desired, combined, live))


def build_draft(
    result: ResourceScanResult,
    baseline: ResolvedBaseline,
    selected: Sequence[Difference],
    checks: ResourceChecks,
) -> UpdateDraft:
    """Draft the update that undoes the selected differences, or restores all of a deleted resource."""
    record = result.record
    live = result.live or {}
    context = checks.scanner.context

    from_snapshot = [item for item in selected if is_from_snapshot(result, item)]
    if result.resource.outcome is Outcome.DELETED:
        from_baseline = [Difference(path=(name,)) for name in record.properties]
    else:
        from_baseline = [item for item in selected if item not in from_snapshot]

    _, expected = apply_controllers(record, baseline.values, live, context)
    known_names = expected.keys() | record.properties.keys()
    paths = [item.path for item in from_baseline if item.path[0] in known_names]
    without_baseline = [item.printed_path for item in from_baseline if item.path[0] not in known_names]

    ignored = _list_suppressed_paths(result, selected)
    is_selected_by_path = all(map(checks.is_selected_by_path, selected))
    desired = build_desired(
        record, baseline, live, context, paths, ignored, drop_extra_pairs=is_selected_by_path
    )
    if from_snapshot:
        add_expected_values(desired, record, baseline, context, from_snapshot, ignored)

    blockers = {name: Blocker(RefusalKind.UNRESOLVABLE, reason) for name, reason in desired.refused.items()}
    return UpdateDraft(desired=desired, blockers=blockers, paths_without_baseline=without_baseline)


def _list_suppressed_paths(result: ResourceScanResult, selected: Sequence[Difference]) -> frozenset[Path]:
    """Return the paths that stay as they are.

    An inline policy has one copy per target, such as a role. Only suppressions in the selected copies count.
    """
    selected_targets = {item.target for item in selected}
    suppressed = [item for item in result.differences if item.suppression]
    return frozenset(item.path for item in suppressed if not item.target or item.target in selected_targets)
