"""Reports the edits that cdkd's capture has absorbed.

cdkd captures the live values at each deploy, with any edit that is live then. `deployment_change.py` finds
those paths, and keeps their earlier values in the snapshot. A scan compares with the earlier values.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from driftwarden.core.model import ABSENT, Path, ResourceState
from driftwarden.core.property_paths import get_value, map_leaves, replace_value
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.snapshots.document import DeploymentSnapshot
from driftwarden.secrets.references import MASK, iter_tokens


def restore_absorbed(
    deployment: DeploymentSnapshot, paths: Sequence[Path], result: ResourceScanResult, encoder: ValueEncoder
) -> ResourceState:
    """Return the resource's state as it would be if cdkd had captured no edit at these paths."""
    record = encoder.record
    observed = record.observed
    template_paths = []
    for path in paths if observed is not None else ():
        stored = get_value(deployment.observed, path)
        declared = get_value(record.properties, path)
        # A snapshot is untrusted, so its references must not reach the resolver.
        value = map_leaves(stored, lambda leaf: MASK if any(iter_tokens(leaf)) else leaf)
        value = encoder.restore(value, get_value(result.live, path))
        if declared is not ABSENT and stored == encoder.encode_value(path, declared):
            if not isinstance(get_value(record.observed, path), list):
                # It was restored from the template, so it lacks the fields that AWS fills in.
                template_paths.append(path)
            observed = replace_value(observed, path, declared)
        elif not any(iter_tokens([*path, value])):
            observed = replace_value(observed, path, value)
    return replace(record, observed=observed, template_paths=tuple(template_paths))
