"""AWS Fault Injection Service."""

from driftwarden.resources.spec.types import TERRAFORM_SET, ResourceType

EXPERIMENT_TEMPLATE = ResourceType(
    name="AWS::FIS::ExperimentTemplate", properties={"StopConditions": TERRAFORM_SET}
)
