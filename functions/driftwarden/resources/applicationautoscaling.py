"""Application Auto Scaling."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from driftwarden.model import Record
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.siblings import Bands, Stack, names_of
from driftwarden.resources.spec import Prop, ResourceType


def scaled_by(dimension: str, owns: Callable[[Record, str], bool]) -> Bands:
    """Declare that scalable targets in the stack scale a number.

    Args:
        dimension: The `ScalableDimension`, such as `ecs:service:DesiredCount`.
        owns: Returns whether a target's `ResourceId` refers to the resource.
    """

    def bands(record: Record, stack: Stack) -> Iterator[tuple[Any, Any]]:
        for target in stack.of_type("AWS::ApplicationAutoScaling::ScalableTarget"):
            parts = (*target.physical_id.split("|"), "", "")
            resource = target.properties.get("ResourceId", parts[0])
            if target.properties.get("ScalableDimension", parts[1]) == dimension and owns(
                record, str(resource)
            ):
                yield target.properties.get("MinCapacity"), target.properties.get("MaxCapacity")

    return bands


def is_named(kind: str, name: str) -> Callable[[Record, str], bool]:
    """Build a matcher for resource ids `{kind}/{identifier}`. `name` is the resource's name property."""

    def owns(record: Record, resource: str) -> bool:
        prefix, _, rest = resource.partition("/")
        return prefix == kind and rest in names_of(record, name)

    return owns


SCALABLE_TARGET = ResourceType(
    name="AWS::ApplicationAutoScaling::ScalableTarget",
    properties={
        "RoleARN": Prop(kind=Kind.SERVICE_ROLE, evidence="RegisterScalableTarget reference"),
        "ScheduledActions": Prop(
            kind=Keyed(("ScheduledActionName",)), evidence="PutScheduledAction reference"
        ),
    },
)


TYPES = (SCALABLE_TARGET,)
