"""AWS Global Accelerator."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

ENDPOINT_GROUP = ResourceType(
    name="AWS::GlobalAccelerator::EndpointGroup",
    properties={
        "EndpointConfigurations": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "PortOverrides": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


LISTENER = ResourceType(
    name="AWS::GlobalAccelerator::Listener",
    properties={
        "PortRanges": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)
