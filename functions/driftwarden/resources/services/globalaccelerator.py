"""AWS Global Accelerator."""

from driftwarden.resources.spec.citations import SCHEMA_DEFAULT
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.types import ResourceType

ENDPOINT_GROUP = ResourceType(
    name="AWS::GlobalAccelerator::EndpointGroup",
    properties={
        "EndpointConfigurations": TERRAFORM_SET,
        "PortOverrides": TERRAFORM_SET,
        "TrafficDialPercentage": Prop(default=100, evidence=SCHEMA_DEFAULT),
    },
)


LISTENER = ResourceType(name="AWS::GlobalAccelerator::Listener", properties={"PortRanges": TERRAFORM_SET})

ACCELERATOR = ResourceType(
    name="AWS::GlobalAccelerator::Accelerator",
    properties={"Enabled": Prop(default=True, evidence=SCHEMA_DEFAULT)},
)
