"""Warn about resources that several stacks manage, such as API Gateway account settings."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator

from driftwarden.compare.values import alike
from driftwarden.model import ABSENT, Record, StackState
from driftwarden.remedy.steps import PlannedResource


def warned(
    steps: tuple[PlannedResource, ...], state: StackState, others: Iterable[StackState]
) -> tuple[PlannedResource, ...]:
    """Add a warning to each step for which another stack in the region has a different baseline."""
    if not steps:
        return steps
    theirs: defaultdict[tuple[str, str], list[tuple[str, Record]]] = defaultdict(list)
    for other in others:
        if other.ref != state.ref and other.ref.region == state.ref.region:
            for record in other.records.values():
                theirs[record.resource_type, record.physical_id].append((other.ref.name, record))
    return tuple(
        step.model_copy(
            update={"warnings": (*step.warnings, *_said(step, state.records[step.logical_id], theirs))}
        )
        for step in steps
    )


def _said(
    step: PlannedResource, record: Record, theirs: defaultdict[tuple[str, str], list[tuple[str, Record]]]
) -> Iterator[str]:
    for name, other in theirs[record.resource_type, record.physical_id]:
        differing = [each for each in step.properties if _differ(record, other, each)]
        if differing:
            yield (
                f"stack {name} records another value of {', '.join(differing)} for the same resource "
                f"({other.logical_id}): that stack drifts when this one is reverted"
            )


def _differ(record: Record, other: Record, name: str) -> bool:
    return not alike(record.baseline.get(name, ABSENT), other.baseline.get(name, ABSENT))
