"""AWS Auto Scaling plans."""

from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.types import ResourceType

SCALING_PLAN = ResourceType(
    name="AWS::AutoScalingPlans::ScalingPlan",
    properties={
        "ApplicationSource.TagFilters": TERRAFORM_SET,
        "ScalingInstructions.*.TargetTrackingConfigurations": TERRAFORM_SET,
    },
)
