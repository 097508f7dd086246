"""AWS Batch."""

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.siblings import scaled_between
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import becomes

COMPUTE_ENVIRONMENT = ResourceType(
    name="AWS::Batch::ComputeEnvironment",
    properties={
        "ComputeResources.DesiredvCpus": Prop(
            autoscaled_by=scaled_between("ComputeResources", "MinvCpus", "MaxvCpus"),
            evidence="ComputeResource reference",
        ),
        "ComputeResources.Ec2Configuration": Prop(initial_value=UNKNOWN, evidence=RECORDED),
        "ComputeResources.MaxvCpus": Prop(titles=(("the environment cannot run jobs", becomes(0, "0")),)),
    },
    is_stateless=True,
)


JOB_DEFINITION = ResourceType(
    name="AWS::Batch::JobDefinition",
    reader_id=lambda job: job.id.rpartition("/")[2].partition(":")[0],
    attributes={"JobDefinitionArn": "{id}"},
    properties={
        "ContainerProperties.FargatePlatformConfiguration.PlatformVersion": Prop(
            kind=ComparisonKind.CHOSEN, evidence="FargatePlatformConfiguration reference"
        ),
        "EcsProperties.TaskProperties.*.PlatformVersion": Prop(
            kind=ComparisonKind.CHOSEN, evidence="EcsTaskProperties reference"
        ),
        "EksProperties.PodProperties.HostNetwork": Prop(default=True, evidence="EksPodProperties reference"),
    },
)
