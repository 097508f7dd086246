"""EC2 Image Builder."""

from __future__ import annotations

from driftwarden.resources.comparing import ComparisonKind
from driftwarden.resources.sources import TERRAFORM
from driftwarden.resources.spec import Prop, ResourceType

DISTRIBUTION = ResourceType(
    name="AWS::ImageBuilder::DistributionConfiguration",
    properties={
        "Distributions.*.FastLaunchConfigurations": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "Distributions.*.LaunchTemplateConfigurations": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)

INFRASTRUCTURE = ResourceType(
    name="AWS::ImageBuilder::InfrastructureConfiguration",
    properties={"InstanceTypes": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM)},
)


TYPES = (DISTRIBUTION, INFRASTRUCTURE)
