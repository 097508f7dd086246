"""Amazon Bedrock."""

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.sources import RECORDED
from driftwarden.resources.spec.types import ResourceType

AGENT_ALIAS = ResourceType(
    name="AWS::Bedrock::AgentAlias",
    properties={"RoutingConfiguration": Prop(initial_value=UNKNOWN, evidence=RECORDED)},
)
