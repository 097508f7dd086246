"""Amazon ECS: the types that Cloud Control reads."""

from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import ASSUMED_SET, TERRAFORM_SET, Prop
from driftwarden.resources.spec.types import ResourceType

CLUSTER_CAPACITY_PROVIDER_ASSOCIATIONS = ResourceType(
    name="AWS::ECS::ClusterCapacityProviderAssociations",
    properties={"DefaultCapacityProviderStrategy": TERRAFORM_SET},
)


DAEMON_TASK_DEFINITION = ResourceType(
    name="AWS::ECS::DaemonTaskDefinition",
    properties={
        "ContainerDefinitions.*.MountPoints": ASSUMED_SET,
    },
)


TASK_SET = ResourceType(
    name="AWS::ECS::TaskSet",
    properties={
        "LoadBalancers": TERRAFORM_SET,
        "PlatformVersion": Prop(kind=ComparisonKind.CHOSEN, evidence=RECORDED),
    },
)
