"""Amazon VPC Lattice."""

from collections.abc import Iterator
from typing import Any

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.citations import LIVE_REVERT
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import ALL_ELEMENTS, SiblingLookup, list_or_empty, refers_to
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler


def _find_managed_targets(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Treat all targets as managed when an ECS service or Auto Scaling group uses the group."""
    for type_name, name, field in (
        ("AWS::ECS::Service", "VpcLatticeConfigurations", "TargetGroupArn"),
        ("AWS::AutoScaling::AutoScalingGroup", "TrafficSources", "Identifier"),
    ):
        for other in stack.find_by_type(type_name):
            if any(
                refers_to(get_path(item, field), record) for item in list_or_empty(other.properties.get(name))
            ):
                yield ALL_ELEMENTS


TARGET_GROUP = ResourceType(
    name="AWS::VpcLattice::TargetGroup", properties={"Targets": Prop(owned_by=_find_managed_targets)}
)


RULE = ResourceType(
    name="AWS::VpcLattice::Rule",
    properties={"Priority": Prop(unique_within="ListenerIdentifier", evidence="UpdateRule reference")},
    update_handler=UpdateHandler(rejected_if_empty=("Match.HttpMatch.HeaderMatches",), evidence=LIVE_REVERT),
)


RESOURCE_CONFIGURATION = ResourceType(
    name="AWS::VpcLattice::ResourceConfiguration",
    update_handler=UpdateHandler(
        reset_values={"AllowAssociationToSharableServiceNetwork": True}, evidence=LIVE_REVERT
    ),
)
