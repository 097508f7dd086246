"""AWS App Runner."""

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import LIVE_REVERT
from driftwarden.resources.spec.types import Prop, ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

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
    update_handler=UpdateHandler(
        reset_values={
            "HealthCheckConfiguration": {
                "HealthyThreshold": 1,
                "Interval": 5,
                "Path": "/",
                "Protocol": "TCP",
                "Timeout": 2,
                "UnhealthyThreshold": 5,
            },
            "NetworkConfiguration": {
                "EgressConfiguration": {"EgressType": "DEFAULT"},
                "IngressConfiguration": {"IsPubliclyAccessible": True},
                "IpAddressType": "IPV4",
            },
        },
        evidence=LIVE_REVERT,
    ),
)
