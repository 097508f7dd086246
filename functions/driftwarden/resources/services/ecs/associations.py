"""Amazon ECS: the types that Cloud Control reads."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import RECORDED, TERRAFORM, UNDOCUMENTED
from driftwarden.resources.spec.types import Prop, ResourceType

CLUSTER_CAPACITY_PROVIDER_ASSOCIATIONS = ResourceType(
    name="AWS::ECS::ClusterCapacityProviderAssociations",
    properties={
        "DefaultCapacityProviderStrategy": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


DAEMON_TASK_DEFINITION = ResourceType(
    name="AWS::ECS::DaemonTaskDefinition",
    properties={
        "ContainerDefinitions.*.MountPoints": Prop(kind=ComparisonKind.SET, evidence=UNDOCUMENTED),
    },
)


TASK_SET = ResourceType(
    name="AWS::ECS::TaskSet",
    properties={
        "LoadBalancers": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "PlatformVersion": Prop(kind=ComparisonKind.CHOSEN, evidence=RECORDED),
    },
)
