"""The outcomes of a stack and its resources, apart from their findings."""

from __future__ import annotations

import logging
from collections.abc import Iterable, Sequence

from driftwarden.core.model import Outcome, ResourceState, StackState
from driftwarden.resources.skipped import is_skipped
from driftwarden.scan.resource.result import ResourceScanResult, build_uncompared_result
from driftwarden.scan.snapshots.failed_stacks import has_uncertain_values

log = logging.getLogger(__name__)


def iter_unread(state: StackState) -> Iterable[ResourceScanResult]:
    """Yield the results that need no read: invalid state entries and skipped types."""
    for row in state.unreadable:
        record = ResourceState(
            logical_id=row.logical_id, resource_type=row.resource_type, physical_id="", properties={}
        )
        yield build_uncompared_result(record, row.cause, row.reason)
    for record in state.records.values():
        if is_skipped(record.resource_type):
            yield build_uncompared_result(record, Outcome.SKIPPED)


def is_unsettled(state: StackState, results: Sequence[ResourceScanResult], *, strict: bool) -> bool:
    """Return whether a stack is empty or not fully deployed, so that a clean scan proves nothing."""
    if operation := state.failed_operation:
        return bool(operation.unrecorded) or any(map(has_uncertain_values, results))
    # `cdkd drift` exits 0 for a state without resources.
    is_empty = strict and not state.records and not state.unreadable
    return is_empty or not state.is_stable


def log_outcomes(stack_name: str, results: Sequence[ResourceScanResult]) -> None:
    """Log one debug line for each resource."""
    for result in results:
        record = result.record
        outcome: str = result.resource.outcome
        if result.differences:
            outcome = f"{len(result.differences)} differences"
        log.debug("%s/%s (%s): %s", stack_name, record.logical_id, record.resource_type, outcome)
