"""Prepare a deleted attachment so that the planner can recreate it like an ordinary update.

An attachment is a resource that only adds something to another resource. For example, a deleted bucket policy
is restored by `PutBucketPolicy`, the same request that updates it. The planner can therefore treat the policy
as a resource whose live properties are empty.
"""

from dataclasses import replace

from driftwarden.core.model import Outcome
from driftwarden.read.api import create_read_context
from driftwarden.resources.registry import can_recreate
from driftwarden.scan.resource.result import EvaluatedDifference, EvaluatedResource
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets.resolve.baseline import resolve_baseline


def prepare_recreation(result: EvaluatedResource, scanner: ResourceScanner) -> EvaluatedResource:
    """Return a scan result from which a deleted attachment, such as a bucket policy, can be recreated.

    Its live properties are empty, and its expected values are those of the template. The values that cdkd
    read back after the last stack update are not used, because they can contain a manual edit. The result is
    unchanged if the resource exists, cannot be recreated, or may never have been deployed.
    """
    record = result.record
    # A deleted resource has `live` only if it has already been prepared.
    if result.resource.outcome is not Outcome.DELETED or result.compared.live is not None:
        return result
    # A revert must not create what may never have been deployed.
    if not record.is_deployed.is_yes or record.is_missing:
        return result
    if not can_recreate(record):
        return result

    record = replace(record, cdkd_capture=None)
    baseline = resolve_baseline(record, scanner.state, scanner.resolver)
    read_context = create_read_context(
        record, scanner.access, scanner.state.records, baseline.template_values
    )
    compared = replace(
        result.compared, record=record, resolved_baseline=baseline, live={}, read_context=read_context
    )
    pairs = tuple(
        EvaluatedDifference(replace(deletion, expected=baseline.values, revertible=True), finding)
        for deletion, finding in result.pairs
    )
    return replace(result, compared=compared, pairs=pairs)
