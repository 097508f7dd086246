"""EC2 Image Builder."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import LIVE_REVERT, TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

DISTRIBUTION = ResourceType(
    name="AWS::ImageBuilder::DistributionConfiguration",
    properties={
        "Distributions.*.FastLaunchConfigurations": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "Distributions.*.LaunchTemplateConfigurations": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
    update_handler=UpdateHandler(
        rejected_if_empty=(
            "Distributions.*.AmiDistributionConfiguration.TargetAccountIds",
            "Distributions.*.FastLaunchConfigurations",
            "Distributions.*.LaunchTemplateConfigurations",
        ),
        evidence=LIVE_REVERT,
    ),
)

INFRASTRUCTURE = ResourceType(
    name="AWS::ImageBuilder::InfrastructureConfiguration",
    properties={"InstanceTypes": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM)},
)
