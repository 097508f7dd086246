"""Amazon CloudWatch Synthetics."""

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.sources import UNDOCUMENTED
from driftwarden.resources.spec.types import ResourceType

CANARY = ResourceType(
    name="AWS::Synthetics::Canary",
    deploy_inputs=("StartCanaryAfterCreation",),
    properties={"ArtifactS3Location": Prop(kind=ComparisonKind.BUCKET_PATH, evidence=UNDOCUMENTED)},
)
