"""AWS Auto Scaling plans."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

SCALING_PLAN = ResourceType(
    name="AWS::AutoScalingPlans::ScalingPlan",
    properties={
        "ApplicationSource.TagFilters": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "ScalingInstructions.*.TargetTrackingConfigurations": Prop(
            kind=ComparisonKind.SET, evidence=TERRAFORM
        ),
    },
)
