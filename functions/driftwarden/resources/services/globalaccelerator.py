"""AWS Global Accelerator."""

from driftwarden.resources.spec.types import TERRAFORM_SET, ResourceType

ENDPOINT_GROUP = ResourceType(
    name="AWS::GlobalAccelerator::EndpointGroup",
    properties={
        "EndpointConfigurations": TERRAFORM_SET,
        "PortOverrides": TERRAFORM_SET,
    },
)


LISTENER = ResourceType(name="AWS::GlobalAccelerator::Listener", properties={"PortRanges": TERRAFORM_SET})
