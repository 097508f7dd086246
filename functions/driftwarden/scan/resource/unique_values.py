"""Track the values that two resources of one parent cannot share, such as a listener rule's priority."""

from collections.abc import Iterable

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.resources.registry import get_declared_properties


def find_parent_property(record: ResourceState, difference: Difference) -> str:
    """Return the property that names the parent within which the expected value must be unique, or ""."""
    if len(difference.path) != 1 or difference.expected is ABSENT:
        return ""
    prop = get_declared_properties(record.resource_type).get(str(difference.path[0]))
    if prop is None:
        return ""
    return prop.unique_within


def list_competitors(
    record: ResourceState, difference: Difference, stack: Iterable[ResourceState]
) -> list[ResourceState]:
    """Return the stack's other resources that must not have the expected value."""
    name = find_parent_property(record, difference)
    if not name:
        return []
    same_type = (other for other in stack if other.resource_type == record.resource_type)
    siblings = (other for other in same_type if other.properties.get(name) == record.properties.get(name))
    return [other for other in siblings if other.logical_id != record.logical_id]


class UniqueValues:
    """The live values of a stack's `Prop.unique_within` properties, from the last read of each resource."""

    def __init__(self) -> None:
        self._values: dict[str, dict[str, str]] = {}

    def __contains__(self, record: ResourceState) -> bool:
        return record.logical_id in self._values

    def update(self, record: ResourceState, live: Properties) -> None:
        """Store the values of a read. `live` is empty if the read returned none."""
        declared = get_declared_properties(record.resource_type)
        if names := [name for name, prop in declared.items() if prop.unique_within]:
            self._values[record.logical_id] = {name: str(live[name]) for name in names if name in live}

    def find_holder(
        self, record: ResourceState, difference: Difference, stack: Iterable[ResourceState]
    ) -> str:
        """Return the logical id of the resource that was read with the expected value, or ""."""
        for other in list_competitors(record, difference, stack):
            if self._values.get(other.logical_id, {}).get(str(difference.path[0])) == str(
                difference.expected
            ):
                return other.logical_id
        return ""
