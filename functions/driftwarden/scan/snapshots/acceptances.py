"""Applies acceptances to a capture, and records those that ended. Scanners cannot edit the acceptances."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from driftwarden.compare import ComparisonContext
from driftwarden.compare.elements import get_element, replace_element
from driftwarden.core.model import ABSENT, Acceptance, Path, Properties, ResourceState
from driftwarden.core.property_paths import get_value, is_within, overlaps, replace_value
from driftwarden.core.unknown_values import has_masked
from driftwarden.scan.resource import ResourceScanResult
from driftwarden.scan.snapshots.capture import CaptureComparison
from driftwarden.scan.snapshots.deployments import identify_acceptance, merge_values
from driftwarden.scan.snapshots.document import DeploymentSnapshot
from driftwarden.scan.snapshots.hashing import ValueEncoder
from driftwarden.scan.snapshots.unresolved import UnresolvedValueTracker
from driftwarden.state.acceptances import remove_acceptances


def remove_ended(record: ResourceState, deployment: DeploymentSnapshot | None) -> ResourceState:
    """Return the resource's state without the acceptances whose end the snapshot records."""
    ended = deployment.ended_acceptances if deployment else ()
    return remove_acceptances(record, [a for a in record.acceptances if identify_acceptance(a) in ended])


def record_ended(deployment: DeploymentSnapshot, acceptances: Iterable[Acceptance]) -> DeploymentSnapshot:
    """Return the deployment with the acceptances marked as ended."""
    keys = dict.fromkeys((*deployment.ended_acceptances, *map(identify_acceptance, acceptances)))
    return deployment.model_copy(update={"ended_acceptances": tuple(keys)})


def apply_acceptances(
    deployment: DeploymentSnapshot,
    result: ResourceScanResult,
    tracker: UnresolvedValueTracker,
    encoder: ValueEncoder,
    context: ComparisonContext,
) -> DeploymentSnapshot:
    """Expect the values that were accepted since the last scan, and record the acceptances that ended."""
    record = encoder.record

    def is_live(path: Path, value: Any) -> bool:
        observed = replace_captured(deployment.observed, path, value, encoder)
        changes = CaptureComparison(observed, record, result, encoder, context).iter_changes()
        return not overlaps(path, (item.path for item in changes))

    def is_undone(item: Acceptance) -> bool:
        if is_live(item.path, item.value):  # Also true for a declared value, which no capture has.
            tracker.compare(result)
            return item.path in tracker.restored_paths
        return not has_masked(item.previous) and is_live(item.path, item.previous)

    withdrawn = [a for a in record.withdrawn if identify_acceptance(a) not in deployment.ended_acceptances]
    for acceptance in (*withdrawn, *record.acceptances):
        key, path, value = identify_acceptance(acceptance), acceptance.path, acceptance.value
        is_captured = acceptance.target == "snapshot" and path[0] not in (record.observed or ())
        is_stale = get_element(record.resource_type, deployment.observed, path) == value is not ABSENT
        if acceptance not in result.record.acceptances or (is_captured and is_undone(acceptance)):
            deployment, value = record_ended(deployment, [acceptance]), acceptance.previous
        elif key in deployment.acceptances:
            continue
        if acceptance.target == "addition":
            continue
        update: dict[str, Any] = {"acceptances": {**deployment.acceptances, key: str(path[0])}}
        if is_captured or is_stale or overlaps(path, deployment.absorbed_paths):
            update["observed"] = replace_captured(deployment.observed, path, value, encoder)
            update["absorbed_paths"] = tuple(p for p in deployment.absorbed_paths if not is_within(p, [path]))
        deployment = deployment.model_copy(update=update)
    return deployment


def replace_captured(observed: Properties | None, path: Path, value: Any, encoder: ValueEncoder) -> Any:
    """Return a capture with another value or list element at `path`."""
    if isinstance(declared := get_value(encoder.record.properties, path[:-1]), list):
        # A capture omits a list that equals the template.
        observed = merge_values(encoder.encode(replace_value({}, path[:-1], declared)), observed or {})
    return replace_element(encoder.record.resource_type, observed, path, value)
