"""The part of a resource's update that one plan item stands for.

The planner computes the update once, as a `CompleteUpdate`, and the request builders get its properties. Each
item can be selected alone, so it is described and judged by its own part of that update.
"""

from __future__ import annotations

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
    """What one plan item writes. Contains secrets.

    Attributes:
        live: All properties before the write.
        change: The live value at the item's path, with the written one as `expected`. ABSENT removes or
            resets it. The path is empty if a deleted attachment is put back.
        dependents: The values that change with it.
        replaced: The settings that AWS turns off, because the update sets another one in their place.
    """

    record: ResourceState
    live: Properties
    change: Difference
    dependents: Sequence[Dependent] = ()
    replaced: Sequence[PropertyPath] = ()

    @classmethod
    def from_update(
        cls,
        record: ResourceState,
        live: Properties,
        update: CompleteUpdate,
        difference: Difference,
        index: EntryIndex,
    ) -> Self:
        """Return the part of an update that undoes a difference.

        The written value can differ from the expected one. For example, it keeps the live value of a masked
        field, and the elements that other resources declare. All parts of an update share `index`.
        """
        if difference.parts:
            return cls(record, live, difference)  # A compound is written exactly as expected.
        path = difference.path
        after = get_element(record.resource_type, update.desired.values, path, index)
        before = ABSENT
        if after is not ABSENT:
            before = get_element(record.resource_type, live, path)
        change = difference
        # A document that is sent as JSON text has no parts to look up, and is written as expected.
        if path and before is not ABSENT and not isinstance(after, SecretText):
            change = replace(change, expected=after)
            if before != change.live:  # An element is found in its parent by identity.
                change = replace(change, live=before)
        return cls(record, live, change, update.list_caused_by(path), update.replaced)

    @property
    def changes(self) -> list[Difference]:
        """The item's own change, and each dependent one whose new value is known."""
        return [self.change, *list_known_changes(self.dependents)]

    @cached_property
    def after(self) -> DesiredProperties:
        """All properties after only this write. Putting back an attachment changes no live property."""
        changes = [change for change in self.changes if change.path]
        values = dict(self.live)
        for change in changes:
            values = replace_element(self.record.resource_type, values, change.path, change.expected)
        return DesiredProperties(values=values, drifted=frozenset(str(item.path[0]) for item in changes))

    def affects(self, path: PropertyPath) -> bool:
        """Return whether the write changes something at, inside or around a path."""
        return overlaps(path, [self.change.path, *(dependent.path for dependent in self.dependents)])
