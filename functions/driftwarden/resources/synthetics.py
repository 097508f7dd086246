"""Amazon CloudWatch Synthetics."""

from __future__ import annotations

from driftwarden.resources.comparing import ComparisonKind
from driftwarden.resources.sources import UNDOCUMENTED
from driftwarden.resources.spec import Prop, ResourceType

CANARY = ResourceType(
    name="AWS::Synthetics::Canary",
    properties={"ArtifactS3Location": Prop(kind=ComparisonKind.BUCKET_PATH, evidence=UNDOCUMENTED)},
)

TYPES = (CANARY,)
