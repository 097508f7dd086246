"""Amazon S3: multi-region access points."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

MULTI_REGION_ACCESS_POINT = ResourceType(
    name="AWS::S3::MultiRegionAccessPoint",
    properties={
        "Regions": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)
