"""Put back a deleted attachment, as an update of a resource that has no live properties.

An attachment is a resource that only adds something to another one, such as a bucket policy.
"""

from __future__ import annotations

from dataclasses import replace

from driftwarden.core.model import Outcome
from driftwarden.read.api import create_read_context
from driftwarden.resources.registry import can_recreate
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets.resolve.baseline import resolve_baseline


def prepare_recreation(result: ResourceScanResult, scanner: ResourceScanner) -> ResourceScanResult:
    """Give a deleted attachment its declared values as baseline. Other results are unchanged.

    cdkd's capture is not used, because it can contain a manual edit.
    """
    record = result.record
    # A deleted resource has `live` only if it has already been prepared.
    if result.resource.outcome is not Outcome.DELETED or result.live is not None:
        return result
    # A revert must not create what may never have been deployed.
    if not record.is_deployed.is_yes or record.is_missing:
        return result
    if not can_recreate(record):
        return result

    record = replace(record, cdkd_capture=None)
    baseline = resolve_baseline(record, scanner.state, scanner.resolver)
    return replace(
        result,
        record=record,
        differences=tuple(
            replace(item, expected=baseline.values, revertible=True) for item in result.differences
        ),
        resolved_baseline=baseline,
        live={},
        read_context=create_read_context(
            record, scanner.access, scanner.state.records, baseline.template_values
        ),
    )
