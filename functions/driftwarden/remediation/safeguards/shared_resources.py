"""Keep two stacks that declare the same resource from reverting each other's values.

For example, two stacks each declare the region's API Gateway account settings, with different logging roles.
One stack always has drift, and reverting it would only move the drift to the other stack. The revert is
refused if another stack declares the live value, and gets a warning if another stack declares a third value.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.duplicate_declarations import declares_value, find_duplicate_declarations
from driftwarden.core.model import ForeignResource, Properties, ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.dry_run import Blocker
from driftwarden.resources.spec.warnings import UpdateWarning

_ADVICE: Final = (
    "Declare the same value in both stacks. To declare the resource in only one stack, first deploy "
    "`DeletionPolicy: Retain` in the stack that you remove it from, or that stack deletes the resource"
)


def find_conflicts(
    record: ResourceState, desired: DesiredProperties, live: Properties, context: ComparisonContext
) -> dict[str, Blocker]:
    """Return a refusal for each top-level property whose live value another stack declares."""
    differ = ResourceDiffer.from_record(record, live, context)
    blockers = {}
    for other, name in _iter_disagreements(differ, desired):
        if declares_value(differ, other, name, live):
            reason = (
                f"stack {other.stack.name} declares the live value of {name} for the same resource "
                f"({other.logical_id}), so a revert would cause drift in that stack. {_ADVICE}"
            )
            blockers[name] = Blocker(RefusalKind.REFUSED, reason)
    return blockers


def list_conflict_warnings(
    record: ResourceState, desired: DesiredProperties, context: ComparisonContext
) -> list[UpdateWarning]:
    """Return a warning for each value to write that another stack declares differently."""
    differ = ResourceDiffer.from_record(record, desired.values, context)
    return [
        UpdateWarning(
            f"stack {other.stack.name} records another value of {name} for the same resource "
            f"({other.logical_id}), so that stack stays drifted after this revert. {_ADVICE}",
            (name,),
        )
        for other, name in _iter_disagreements(differ, desired)
    ]


def _iter_disagreements(
    differ: ResourceDiffer, desired: DesiredProperties
) -> Iterator[tuple[ForeignResource, str]]:
    for other in find_duplicate_declarations(differ):
        for name in sorted(desired.drifted & other.properties.keys()):
            if not declares_value(differ, other, name, desired.values):
                yield other, name
