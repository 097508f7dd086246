"""Amazon CloudWatch Synthetics."""

from dataclasses import replace

from driftwarden.resources.spec.citations import RECORDED, TEMPLATE_REFERENCE, UNDOCUMENTED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

_SETTING = Prop(
    warn="the update starts the canary if StartCanaryAfterCreation is true, and can stop it otherwise",
    evidence="the update handler of the Synthetics resource provider",
)

CANARY = ResourceType(
    name="AWS::Synthetics::Canary",
    deploy_inputs=("StartCanaryAfterCreation",),
    properties={
        "ArtifactConfig": _SETTING,
        "ArtifactS3Location": replace(_SETTING, kind=ComparisonKind.BUCKET_PATH, evidence=UNDOCUMENTED),
        "BrowserConfigs": _SETTING,
        "Code": _SETTING,
        "ExecutionRoleArn": _SETTING,
        "FailureRetentionPeriod": replace(_SETTING, initial_value=31, evidence=TEMPLATE_REFERENCE),
        "KmsKeyArn": _SETTING,
        "ProvisionedResourceCleanup": _SETTING,
        "Replicas": _SETTING,
        "RunConfig": _SETTING,
        "RunConfig.ActiveTracing": Prop(initial_value=False, evidence=RECORDED),
        "RuntimeVersion": _SETTING,
        "Schedule": _SETTING,
        "Schedule.RetryConfig.MaxRetries": Prop(initial_value=0, evidence=RECORDED),
        "SuccessRetentionPeriod": replace(_SETTING, initial_value=31, evidence=TEMPLATE_REFERENCE),
        "Tags": _SETTING,
        "VPCConfig": _SETTING,
    },
)
