"""AWS App Runner."""

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.types import Prop, ResourceType

SERVICE = ResourceType(
    name="AWS::AppRunner::Service",
    properties={
        "InstanceConfiguration.Cpu": Prop(
            kind=ComparisonKind.UNITS, evidence="InstanceConfiguration reference: the pattern of its values"
        ),
        "InstanceConfiguration.Memory": Prop(
            kind=ComparisonKind.UNITS, evidence="InstanceConfiguration reference: the pattern of its values"
        ),
        "NetworkConfiguration.IngressConfiguration.IsPubliclyAccessible": Prop(
            initial_value=True, evidence="App Runner Developer Guide: a service is public by default"
        ),
    },
)
