"""Amazon CloudWatch Synthetics."""

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.sources import RECORDED, TEMPLATE_REFERENCE, UNDOCUMENTED
from driftwarden.resources.spec.types import ResourceType

CANARY = ResourceType(
    name="AWS::Synthetics::Canary",
    deploy_inputs=("StartCanaryAfterCreation",),
    properties={
        "ArtifactS3Location": Prop(kind=ComparisonKind.BUCKET_PATH, evidence=UNDOCUMENTED),
        "FailureRetentionPeriod": Prop(initial_value=31, evidence=TEMPLATE_REFERENCE),
        "RunConfig.ActiveTracing": Prop(initial_value=False, evidence=RECORDED),
        "Schedule.RetryConfig.MaxRetries": Prop(initial_value=0, evidence=RECORDED),
        "SuccessRetentionPeriod": Prop(initial_value=31, evidence=TEMPLATE_REFERENCE),
    },
)
