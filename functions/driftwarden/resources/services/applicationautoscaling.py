"""Application Auto Scaling."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.siblings import ScalingRangesFinder, SiblingLookup, collect_identifiers
from driftwarden.resources.spec.types import Prop, ResourceType


def scaled_by(dimension: str, owns: Callable[[ResourceState, str], bool]) -> ScalingRangesFinder:
    """Declare that scalable targets in the stack scale a number.

    Args:
        dimension: The `ScalableDimension`, such as `ecs:service:DesiredCount`.
        owns: Returns whether a target's `ResourceId` refers to the resource.
    """

    def find_ranges(record: ResourceState, stack: SiblingLookup) -> Iterator[tuple[Any, Any]]:
        for target in stack.of_type("AWS::ApplicationAutoScaling::ScalableTarget"):
            parts = (*target.physical_id.split("|"), "", "")
            resource = target.properties.get("ResourceId", parts[0])
            if target.properties.get("ScalableDimension", parts[1]) == dimension and owns(
                record, str(resource)
            ):
                yield target.properties.get("MinCapacity"), target.properties.get("MaxCapacity")

    return find_ranges


def match_resource_id(kind: str, name: str) -> Callable[[ResourceState, str], bool]:
    """Build a matcher for resource ids `{kind}/{identifier}`. `name` is the resource's name property."""

    def owns(record: ResourceState, resource: str) -> bool:
        prefix, _, rest = resource.partition("/")
        return prefix == kind and rest in collect_identifiers(record, name)

    return owns


SCALABLE_TARGET = ResourceType(
    name="AWS::ApplicationAutoScaling::ScalableTarget",
    properties={
        "RoleARN": Prop(kind=ComparisonKind.SERVICE_ROLE, evidence="RegisterScalableTarget reference"),
        "ScheduledActions": Prop(
            kind=KeyedList(("ScheduledActionName",)), evidence="PutScheduledAction reference"
        ),
    },
)


TYPES = (SCALABLE_TARGET,)
