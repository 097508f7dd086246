"""EC2 Image Builder."""

import re
from collections.abc import Iterator
from typing import Any

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.citations import CDKD_PROVIDER, LIVE_REVERT
from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import get_list, get_path
from driftwarden.resources.spec.siblings import SiblingLookup
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler


def is_image_id(value: Any) -> bool:
    """Return whether a value is the id of an AMI."""
    return re.fullmatch(r"ami-[0-9a-f]+", str(value)) is not None


def iter_targets(record: ResourceState, stacks: SiblingLookup, kind: str, field: str) -> Iterator[Any]:
    """Yield the entries of the distributions' list `kind` whose `field` names a resource."""
    for other in stacks.find_by_type("AWS::ImageBuilder::DistributionConfiguration"):
        for distribution in get_list(other.properties, "Distributions"):
            yield from (
                item for item in get_list(distribution, kind) if get_path(item, field) == record.physical_id
            )


def _iter_launch_templates(record: ResourceState, stacks: SiblingLookup) -> Iterator[Any]:
    return iter_targets(record, stacks, "LaunchTemplateConfigurations", "LaunchTemplateId")


def has_distributed_version(value: ControlledValue) -> bool:
    """Match a launch template whose latest version has a new image, as after each build of a distribution."""
    path = "LaunchTemplateData.ImageId"
    image = get_path(value.live, path)
    is_new = is_image_id(image) and image != get_path(value.record.properties, path)
    return is_new and any(_iter_launch_templates(value.record, value.all_stacks))


def is_distributed_default(read: ResourceRead, stacks: SiblingLookup) -> bool:
    """Match a default version that a distribution may have set. Only the latest version is compared."""
    if read.get("model.DefaultVersionNumber") != read.get("model.LatestVersionNumber"):
        return False
    targets = _iter_launch_templates(read.record, stacks)
    return any(str(target.get("SetDefaultVersion")).lower() != "false" for target in targets)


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
