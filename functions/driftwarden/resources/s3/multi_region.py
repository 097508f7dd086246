"""Amazon S3: multi-region access points."""

from __future__ import annotations

from driftwarden.resources.comparing import ComparisonKind
from driftwarden.resources.sources import TERRAFORM
from driftwarden.resources.spec import Prop, ResourceType

MULTI_REGION_ACCESS_POINT = ResourceType(
    name="AWS::S3::MultiRegionAccessPoint",
    properties={
        "Regions": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


TYPES = (MULTI_REGION_ACCESS_POINT,)
