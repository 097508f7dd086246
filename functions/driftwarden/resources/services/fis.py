"""AWS Fault Injection Service."""

from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.types import ResourceType

EXPERIMENT_TEMPLATE = ResourceType(
    name="AWS::FIS::ExperimentTemplate", properties={"StopConditions": TERRAFORM_SET}
)
