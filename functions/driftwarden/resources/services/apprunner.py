"""AWS App Runner."""

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

_SIZE = Prop(kind=ComparisonKind.UNITS, evidence="InstanceConfiguration reference: the pattern of its values")

SERVICE = ResourceType(
    name="AWS::AppRunner::Service",
    properties={
        "InstanceConfiguration.Cpu": _SIZE,
        "InstanceConfiguration.Memory": _SIZE,
        "NetworkConfiguration.IngressConfiguration.IsPubliclyAccessible": Prop(
            initial_value=True, evidence="App Runner Developer Guide: a service is public by default"
        ),
    },
)
