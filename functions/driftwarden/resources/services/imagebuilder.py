"""EC2 Image Builder."""

from driftwarden.resources.spec.citations import CDKD_PROVIDER, LIVE_REVERT
from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

DISTRIBUTION = ResourceType(
    name="AWS::ImageBuilder::DistributionConfiguration",
    properties={
        "Distributions.*.FastLaunchConfigurations": TERRAFORM_SET,
        "Distributions.*.LaunchTemplateConfigurations": TERRAFORM_SET,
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
    properties={"InstanceTypes": TERRAFORM_SET},
    update_handler=UpdateHandler(rejected_if_empty=("ResourceTags",), evidence=CDKD_PROVIDER),
)
