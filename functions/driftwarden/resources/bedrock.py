"""Amazon Bedrock."""

from __future__ import annotations

from driftwarden.model import UNKNOWN
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import Prop, ResourceType

AGENT_ALIAS = ResourceType(
    name="AWS::Bedrock::AgentAlias",
    properties={"RoutingConfiguration": Prop(initial_value=UNKNOWN, evidence=RECORDED)},
)


TYPES = (AGENT_ALIAS,)
