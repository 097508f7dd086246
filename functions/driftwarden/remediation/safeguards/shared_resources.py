"""Keep two stacks that declare the same resource from reverting each other's values.

For example, two stacks each declare the region's API Gateway account settings, with different logging roles.
One stack always has drift, and reverting it would only move the drift to the other stack. The revert is
refused if another stack declares the live value, and gets a warning if another stack declares a third value.
It also gets a warning that names the stacks that could not be read.
"""

from collections.abc import Iterator
from typing import Final, NamedTuple

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.duplicate_declarations import (
    declares_value,
    find_duplicate_declarations,
    list_unchecked_stacks,
)
from driftwarden.core.formatting.names import truncate_list
from driftwarden.core.model import ForeignResource, Properties, ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.dry_run import Blocker
from driftwarden.resources.spec.warnings import UpdateWarning

_MAX_NAMED: Final = 10
_ADVICE: Final = (
    "Declare the same value in both stacks. To declare the resource in only one stack, first deploy "
    "`DeletionPolicy: Retain` in the stack that you remove it from, or that stack deletes the resource"
)


class UncheckedStacks(NamedTuple):
    """The stacks that may declare a resource too, but could not be read. See `PlanEntry.unread`."""

    unread: tuple[str, ...] = ()
    warnings: tuple[UpdateWarning, ...] = ()


def find_unchecked_stacks(
    record: ResourceState, live: Properties, context: ComparisonContext
) -> UncheckedStacks:
    """Return what `find_conflicts` has skipped for a resource.

    That is no refusal, because one denied or broken stack would then block every revert in its account.
    """
    names = list_unchecked_stacks(ResourceDiffer.from_record(record, live, context))
    if not names:
        return UncheckedStacks()
    warning = UpdateWarning(
        f"{', '.join(truncate_list(names, _MAX_NAMED))} could not be read, and may declare this resource "
        "too. Check that before you revert, because the revert would then cause drift there"
    )
    unread = names[:_MAX_NAMED]
    if len(names) > _MAX_NAMED:
        # Without a count, which each new stack would change in an account whose stacks are mostly denied.
        unread.append("more stacks")
    return UncheckedStacks(tuple(unread), (warning,))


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
