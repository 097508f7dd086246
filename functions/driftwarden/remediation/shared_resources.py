"""Warn about resources that several stacks manage, such as API Gateway account settings."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator

from driftwarden.compare.values import is_canonically_equal
from driftwarden.core.model import ABSENT, ResourceState, StackState
from driftwarden.remediation.plan_models import PlannedResource


def add_shared_resource_warnings(
    steps: tuple[PlannedResource, ...], state: StackState, others: Iterable[StackState]
) -> tuple[PlannedResource, ...]:
    """Add a warning to each step for which another stack in the region has a different baseline."""
    if not steps:
        return steps
    other_records: defaultdict[tuple[str, str], list[tuple[str, ResourceState]]] = defaultdict(list)
    for other in others:
        if other.ref != state.ref and other.ref.region == state.ref.region:
            for record in other.records.values():
                other_records[record.resource_type, record.physical_id].append((other.ref.name, record))
    return tuple(
        step.model_copy(
            update={
                "warnings": (
                    *step.warnings,
                    *_iter_warnings(step, state.records[step.logical_id], other_records),
                )
            }
        )
        for step in steps
    )


def _iter_warnings(
    step: PlannedResource,
    record: ResourceState,
    other_records: defaultdict[tuple[str, str], list[tuple[str, ResourceState]]],
) -> Iterator[str]:
    for name, other in other_records[record.resource_type, record.physical_id]:
        differing = [key for key in step.properties if _baselines_differ(record, other, key)]
        if differing:
            yield (
                f"stack {name} records another value of {', '.join(differing)} for the same resource "
                f"({other.logical_id}): that stack drifts when this one is reverted"
            )


def _baselines_differ(record: ResourceState, other: ResourceState, name: str) -> bool:
    return not is_canonically_equal(record.baseline.get(name, ABSENT), other.baseline.get(name, ABSENT))
