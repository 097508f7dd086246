"""Amazon S3: multi-region access points."""

from __future__ import annotations

from driftwarden.resources.spec.types import TERRAFORM_SET, ResourceType

MULTI_REGION_ACCESS_POINT = ResourceType(
    name="AWS::S3::MultiRegionAccessPoint", properties={"Regions": TERRAFORM_SET}
)
