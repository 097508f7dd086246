"""Compares unrecorded live values with the snapshot from an earlier scan."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

from driftwarden.compare import ComparisonContext, compare
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.model import ABSENT, Change, Finding, Outcome, Path, SnapshotChange, StackState
from driftwarden.scan.resource import ResourceScanResult, UndeclaredMode
from driftwarden.scan.snapshots.document import ResourceSnapshot, StackSnapshot
from driftwarden.scan.snapshots.hashing import SecretHasher, to_display_value, to_stored_value
from driftwarden.scan.snapshots.unrecorded import find_unrecorded_values
from driftwarden.secrets import mask_changes
from driftwarden.version import __version__

MAX_RESOURCE_BYTES: Final = 200_000
"""A resource whose values exceed this size as JSON is not captured."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SnapshotDiff:
    """Findings extended with changes since the snapshot, in input order, and the snapshot to store."""

    findings: tuple[Finding, ...]
    snapshot: StackSnapshot


def diff_snapshot(
    snapshot: StackSnapshot | None,
    state: StackState,
    results: Iterable[ResourceScanResult],
    *,
    context: ComparisonContext,
    undeclared: UndeclaredMode,
    hasher: SecretHasher,
    now: str,
) -> SnapshotDiff:
    """Compare scan results with the snapshot and build the updated snapshot.

    A snapshot from another deployment is discarded. Resources that were not read keep their entries. Values
    stay as first captured, so a change is reported for as long as it persists.
    """
    previous = snapshot.resources if snapshot and snapshot.state_etag == state.origin.etag else {}
    same_tool = snapshot is not None and snapshot.tool == __version__
    findings: list[Finding] = []
    resources = dict(previous)
    for result in results:
        finding, record = result.finding, result.record
        before = previous.get(record.logical_id)
        values = _capture_values(result, hasher)
        if values is not None:
            changes = _find_changes(before, values, result, context)
            finding = _add_changes(finding, changes, before.since if before else "", undeclared)
            resources[record.logical_id] = _update_snapshot(before, values, changes, now, same_tool=same_tool)
        findings.append(finding)
    after = StackSnapshot(
        tool=__version__,
        stack=state.ref.name,
        region=state.ref.region,
        state_etag=state.origin.etag,
        key=snapshot.key if snapshot else "",
        resources=resources,
    )
    return SnapshotDiff(findings=tuple(findings), snapshot=after)


def _capture_values(result: ResourceScanResult, hasher: SecretHasher) -> dict[str, Any] | None:
    """Return the unrecorded values with secrets hashed, or None if unread or too large."""
    record, baseline, read_context = result.record, result.resolved_baseline, result.read_context
    if result.live is None or baseline is None or read_context is None:
        return None
    extra_fields = {
        name: read_context.get(path) for name, path in read_context.spec.non_schema_fields.items()
    }
    present_fields = {name: value for name, value in extra_fields.items() if value is not ABSENT}
    live_values = find_unrecorded_values(record, {**result.live, **present_fields})
    values: dict[str, Any] = {}
    for name, value in live_values.items():
        (change,) = mask_changes((Change(path=(name,), aws=value),), baseline, record)
        stored = to_stored_value(value, change.aws if change.path == (name,) else ABSENT, hasher)
        if stored is not ABSENT:
            values[name] = stored
    return values if len(dumps(values)) <= MAX_RESOURCE_BYTES else None


def _find_changes(
    before: ResourceSnapshot | None,
    values: Mapping[str, Any],
    result: ResourceScanResult,
    context: ComparisonContext,
) -> tuple[Change, ...]:
    """Return the changes since the snapshot that the finding does not already report."""
    if before is None:
        return ()
    current = _drop_new_keys(before.values, values)
    if current == before.values:
        return ()
    snapshot_record = replace(result.record, properties={}, observed=before.values)
    comparison = compare(snapshot_record, before.values, current, context)
    finding = result.finding
    reported_paths = [change.path for change in (*finding.changes, *finding.appeared)]
    return tuple(
        Change(path=change.path, state=to_display_value(change.state), aws=to_display_value(change.aws))
        for change in (*comparison.changes, *comparison.undeclared)
        if not any(_overlaps(change.path, path) for path in reported_paths)
    )


def _drop_new_keys(stored: Mapping[str, Any], values: Mapping[str, Any]) -> dict[str, Any]:
    """Drop keys that the snapshot lacks, because a newer reader may return more fields."""
    return {
        name: _drop_new_keys(stored[name], value)
        if isinstance(value, Mapping) and isinstance(stored[name], Mapping) and stored[name]
        else value
        for name, value in values.items()
        if name in stored
    }


def _add_changes(
    finding: Finding, changes: tuple[Change, ...], since: str, undeclared: UndeclaredMode
) -> Finding:
    if not changes or undeclared == "ignore":
        return finding
    snapshot_changes = tuple(SnapshotChange(path=change.path, since=since) for change in changes)
    if undeclared == "report":
        return replace(finding, appeared=(*finding.appeared, *changes), snapshot_changes=snapshot_changes)
    return replace(
        finding,
        outcome=Outcome.DRIFTED,
        changes=(*finding.changes, *changes),
        snapshot_changes=snapshot_changes,
    )


def _update_snapshot(
    before: ResourceSnapshot | None,
    values: Mapping[str, Any],
    changes: Iterable[Change],
    now: str,
    *,
    same_tool: bool,
) -> ResourceSnapshot:
    """Add newly seen keys to a resource's snapshot.

    Another tool version may read values differently, so after an upgrade only the values already reported as
    changed are kept.
    """
    paths = [list(change.path) for change in changes]
    if before is None:
        older: Mapping[str, Any] = {}
    elif same_tool:
        older = before.values
    else:
        older = _select_paths(before.values, [tuple(path) for path in before.moved])
        paths = before.moved
    return ResourceSnapshot(
        since=before.since if before and (older or not values) else now,
        values=_merge_values(values, older),
        moved=paths,
    )


def _merge_values(new: Mapping[str, Any], old: Mapping[str, Any]) -> dict[str, Any]:
    """Merge recursively. Old values win, and empty old maps stay empty."""
    return {
        **{name: value for name, value in new.items() if name not in old},
        **{
            name: _merge_values(new[name], value)
            if isinstance(value, Mapping) and value and isinstance(new.get(name), Mapping)
            else value
            for name, value in old.items()
        },
    }


def _select_paths(values: Mapping[str, Any], paths: Iterable[Path]) -> dict[str, Any]:
    wanted = tuple(paths)
    selected: dict[str, Any] = {}
    for name, value in values.items():
        below = [path[1:] for path in wanted if path[:1] == (name,)]
        if () in below or (below and not isinstance(value, Mapping)):
            selected[name] = value
        elif below:
            selected[name] = _select_paths(value, below)
    return selected


def _overlaps(first: Path, second: Path) -> bool:
    shared = min(len(first), len(second))
    return first[:shared] == second[:shared]
