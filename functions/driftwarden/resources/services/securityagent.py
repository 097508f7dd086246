"""AWS Security Agent."""

from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

_NAME_OR_ARN = Prop(kind=ComparisonKind.RESOURCE, evidence=RECORDED)

AGENT_SPACE = ResourceType(
    name="AWS::SecurityAgent::AgentSpace",
    properties={"AwsResources.LogGroups.*": _NAME_OR_ARN, "AwsResources.S3Buckets.*": _NAME_OR_ARN},
)
