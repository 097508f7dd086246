"""Check that `drift --revert` covers each path that `--only` names, such as `Tags` in `Orders:Tags`."""

from __future__ import annotations

from collections.abc import Sequence

from driftwarden.core.findings import ResourceResult, StackReport
from driftwarden.core.formatting.paths import format_path, matches_path
from driftwarden.core.model import Outcome, Path
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.model.jobs import RevertJob


def list_missed_paths(report: StackReport, only: ResourceSelector, jobs: Sequence[RevertJob]) -> list[str]:
    """Return each selected `LogicalId:Path` that may have a finding which no job reverts."""
    missed = []
    for resource in report.resources:
        for path in only.paths.get(resource.logical_id, ()):
            if _may_still_differ(report, resource, path, jobs):
                missed.append(f"{resource.logical_id}:{format_path(path)}")
    return missed


def _may_still_differ(
    report: StackReport, resource: ResourceResult, path: Path, jobs: Sequence[RevertJob]
) -> bool:
    """Return whether a selected path may have a finding that no job reverts."""
    drifted = [finding.path for finding in report.findings if finding.logical_id == resource.logical_id]
    in_same_property = [found for found in drifted if matches_path(path[:1], found)]
    selected = {found for found in in_same_property if matches_path(path, found)}
    if selected:
        reverted: set[Path] = set()
        for job in jobs:
            if job.logical_id == resource.logical_id:
                reverted.update(job.paths)
        return not selected.issubset(reverted)

    if in_same_property:
        return True  # The rest of the path may be mistyped.
    was_compared = not resource.cause and resource.outcome in (Outcome.CLEAN, Outcome.DRIFTED)
    return not was_compared
