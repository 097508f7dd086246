"""EC2 Image Builder."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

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
