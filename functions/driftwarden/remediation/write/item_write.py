"""Extract from a resource's update the part that belongs to one plan item.

The planner computes one update for the whole resource (`CompleteUpdate`). An approver can select single
items, however, so the description and the warnings of an item must reflect only what that item writes. For
example, an update restores a queue's `DelaySeconds` and shortens its `MessageRetentionPeriod`. Each gets its
own `ItemWrite`, and only the second item warns that messages are deleted.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Self

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState, SecretText
from driftwarden.core.property_paths import overlaps
from driftwarden.properties.rules.elements import EntryIndex, get_element, replace_element
from driftwarden.remediation.write.dependents import CompleteUpdate, Dependent, list_known_changes
from driftwarden.remediation.write.desired import DesiredProperties


@dataclass(frozen=True, repr=False)
class ItemWrite:
    """The values that one plan item writes. Contains secrets.

    Attributes:
        live: All properties before the write.
        change: The item's path and live value, with the value to write as `expected`. ABSENT removes or
            resets the value. The path is empty if a deleted resource, such as a bucket policy, is recreated.
        dependents: The changes that AWS requires together with this one.
        replaced: The settings that AWS turns off, because the update enables another setting in their place.
        index: Caches the lookup of list elements for all items of an update.
    """

    record: ResourceState
    live: Properties
    change: Difference
    dependents: Sequence[Dependent] = ()
    replaced: Sequence[PropertyPath] = ()
    index: EntryIndex | None = None

    @classmethod
    def from_update(
        cls,
        record: ResourceState,
        live: Properties,
        update: CompleteUpdate,
        difference: Difference,
        index: EntryIndex,
    ) -> Self:
        """Return the part of an update that reverts `difference`.

        The written value can differ from the expected value. For example, it keeps the live value of a masked
        field, and the list elements that other resources declare. `index` caches the lookup of list elements,
        so pass the same index for all items of an update.
        """
        if difference.parts:
            return cls(record, live, difference)  # A finding of several properties is written as expected.
        path = difference.path
        after = get_element(record.resource_type, update.desired.values, path, index)
        before = ABSENT
        if after is not ABSENT:
            before = get_element(record.resource_type, live, path, index)
        change = difference
        # A document that is sent as JSON text has no parts to look up, and is written as expected.
        if path and before is not ABSENT and not isinstance(after, SecretText):
            change = replace(change, expected=after)
            if before != change.live:  # An element is found in its parent by identity.
                change = replace(change, live=before)
        return cls(record, live, change, update.list_caused_by(path), update.replaced, index)

    @property
    def changes(self) -> list[Difference]:
        """The item's own change, followed by its dependent changes, except those whose value AWS chooses."""
        return [self.change, *list_known_changes(self.dependents)]

    @cached_property
    def after(self) -> DesiredProperties:
        """All properties as they would be if only this item were reverted.

        For a recreated resource, whose change has no path, these are just the live properties.
        """
        changes = [change for change in self.changes if change.path]
        values = dict(self.live)
        for change in changes:
            values = replace_element(
                self.record.resource_type, values, change.path, change.expected, index=self.index
            )
        return DesiredProperties(values=values, drifted=frozenset(str(item.path[0]) for item in changes))

    def affects(self, path: PropertyPath) -> bool:
        """Return whether the item or a dependent change writes `path`, a field in it, or its parent."""
        return overlaps(path, [self.change.path, *(dependent.path for dependent in self.dependents)])
