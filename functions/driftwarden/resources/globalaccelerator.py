"""AWS Global Accelerator."""

from __future__ import annotations

from driftwarden.resources.comparing import ComparisonKind
from driftwarden.resources.sources import TERRAFORM
from driftwarden.resources.spec import Prop, ResourceType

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


TYPES = (ENDPOINT_GROUP, LISTENER)
