"""Declarations for list elements and capacities that other resources in the stack manage."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final, Protocol, TypeAlias

from driftwarden.frozen import dataclass
from driftwarden.model import Record


class Stack(Protocol):
    """Access to the resources of a stack."""

    def of_type(self, *type_names: str) -> Iterator[Record]:
        """Yield the resources of the given CloudFormation types."""


@dataclass(frozen=True, slots=True)
class With:
    """Matches list elements whose `field` equals `value`.

    Other fields are ignored, because the sibling that owns the element is compared separately.
    """

    member: str
    value: Any


EVERYTHING: Final = object()
"""Marks the whole list as owned by a sibling, unless the template declares it."""

Owner: TypeAlias = Callable[[Record, Stack], Iterator[Any]]
"""Yields the sibling-owned elements of a list: template values, MatchByField or ALL_ELEMENTS.

For a property that is not a list, it yields the value that the sibling sets.
"""

Bands: TypeAlias = Callable[[Record, Stack], Iterator[tuple[Any, Any]]]
"""Yields the (minimum, maximum) ranges within which auto scaling may change a number."""


def between(block: str, low: str, high: str) -> Bands:
    """Declare that the service scales a number between the `low` and `high` fields of property `block`."""

    def bands(record: Record, _: Stack) -> Iterator[tuple[Any, Any]]:
        held = record.baseline.get(block)
        if isinstance(held, Mapping):
            yield held.get(low, 0), held.get(high)

    return bands


def names_of(record: Record, *properties: str) -> frozenset[str]:
    """Return a resource's physical id, ARN and given property values, and the last path segment of each."""
    found = {record.physical_id, *(str(record.properties.get(name, "")) for name in properties)}
    arn = record.attributes.get("Arn")
    if isinstance(arn, str):
        found.add(arn)
    found |= {text.rsplit("/", 1)[-1] for text in found}
    return frozenset(found - {""})


def refers(value: Any, record: Record, *properties: str) -> bool:
    """Return whether `value` names the resource by physical id, ARN or one of `properties`."""
    known = names_of(record, *properties)
    return isinstance(value, str) and (value in known or value.rsplit("/", 1)[-1] in known)


def listed(value: Any) -> list[Any]:
    """Return the value if it is a list, otherwise an empty list."""
    return value if isinstance(value, list) else []
