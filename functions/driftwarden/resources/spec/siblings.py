"""Declarations for list elements and capacities that other resources in the stack manage.

Such a resource is a sibling. For example, an `AWS::IAM::Policy` owns one element of a role's `Policies`, and
a scalable target gives the range of a service's `DesiredCount`.
"""

import dataclasses
from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final, Protocol, TypeAlias

from driftwarden.core.model import ResourceState


class SiblingLookup(Protocol):
    """Access to the resources of a stack."""

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        """Yield the resources of the given CloudFormation types."""


@dataclass(frozen=True, slots=True)
class MatchByField:
    """Matches list elements whose `field` equals `value`.

    Other fields are ignored, because the sibling that owns the element is compared separately. Another stack
    may not be scanned, so its `policy_resource` must also declare the element's `PolicyDocument`.
    """

    field: str
    value: Any
    policy_resource: ResourceState | None = dataclasses.field(default=None, compare=False, repr=False)

    def __call__(self, element: Any) -> bool:
        """Return whether the element matches."""
        return isinstance(element, Mapping) and element.get(self.field) == self.value


@dataclass(frozen=True, slots=True)
class MatchByKey:
    """Matches the list elements for which `get_key` returns `key`. Unlike a predicate, it can be indexed."""

    get_key: Callable[[Any], Hashable]
    key: Hashable = dataclasses.field(repr=False)

    def __call__(self, element: Any) -> bool:
        """Return whether the element matches."""
        return self.get_key(element) == self.key


@dataclass(frozen=True, slots=True)
class MatchOne:
    """Matches the element of a partly unknown declaration, if only one unexplained element `fits` it."""

    fits: Callable[[Any], bool]
    declared: Mapping[str, Any] = dataclasses.field(repr=False)


ALL_ELEMENTS: Final = object()
"""Marks the whole list as owned by a sibling, unless the template declares it."""

OwnedElementsFinder: TypeAlias = Callable[[ResourceState, SiblingLookup], Iterator[Any]]
"""Yields the sibling-owned elements of a list: template values, predicates, matchers or ALL_ELEMENTS.

For a property that is not a list, it yields the value that the sibling sets.
"""


@dataclass(frozen=True, slots=True)
class ScalingRange:
    """The bounds of an autoscaled number. They come from templates, so they can be text or missing.

    Attributes:
        element: For a number inside a list, the one element that the range applies to. By default, all.
    """

    minimum: Any
    maximum: Any
    element: MatchByField | None = None

    def applies_to(self, element: Any) -> bool:
        """Return whether the range limits the number in this list element."""
        return self.element is None or self.element(element)


ScalingRangesFinder: TypeAlias = Callable[[ResourceState, SiblingLookup], Iterator[ScalingRange]]
"""Yields the ranges within which auto scaling may change a number."""


def scaled_between(block: str, low: str, high: str) -> ScalingRangesFinder:
    """Declare that the service scales a number between the `low` and `high` fields of property `block`."""

    def find_ranges(record: ResourceState, _: SiblingLookup) -> Iterator[ScalingRange]:
        settings = record.baseline.get(block)
        if isinstance(settings, Mapping):
            yield ScalingRange(settings.get(low, 0), settings.get(high))

    return find_ranges


def collect_identifiers(record: ResourceState, *properties: str) -> frozenset[str]:
    """Return a resource's physical id, ARN and given property values, and the last path segment of each."""
    identifiers = {record.physical_id, *(str(record.properties.get(name, "")) for name in properties)}
    arn = record.attributes.get("Arn")
    if isinstance(arn, str):
        identifiers.add(arn)
    identifiers |= {text.rsplit("/", 1)[-1] for text in identifiers}
    return frozenset(identifiers - {""})


def refers_to(value: Any, record: ResourceState, *properties: str) -> bool:
    """Return whether a value identifies a resource.

    Args:
        value: A property value of another resource. Its last `/` segment is tried too.
        record: The resource, which matches by physical id or ARN.
        *properties: Its properties that also identify it, such as `RoleName`.
    """
    identifiers = collect_identifiers(record, *properties)
    return isinstance(value, str) and (value in identifiers or value.rsplit("/", 1)[-1] in identifiers)


def list_or_empty(value: Any) -> list[Any]:
    """Return the value if it is a list, otherwise an empty list."""
    if isinstance(value, list):
        return value
    return []


def mapping_or_empty(value: Any) -> Mapping[str, Any]:
    """Return the value if it is a mapping, otherwise an empty one."""
    if isinstance(value, Mapping):
        return value
    return {}


class RecordLookup:
    """Looks in the records that a reader has, by logical id."""

    def __init__(self, records: Mapping[str, ResourceState]) -> None:
        self._records = records

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        return (record for record in self._records.values() if record.resource_type in type_names)


class ChainedLookup:
    """Looks in several lookups in turn. A later one is not consulted if the caller stops iterating."""

    def __init__(self, *lookups: SiblingLookup) -> None:
        self._lookups = lookups

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        """Iterate over the resources of the given types, except failed ones and those being deployed."""
        for lookup in self._lookups:
            yield from (record for record in lookup.find_by_type(*type_names) if record.is_deployed.is_yes)
