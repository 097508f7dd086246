"""Amazon Bedrock."""

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.citations import CDKD_PROVIDER, RECORDED
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

AGENT_ALIAS = ResourceType(
    name="AWS::Bedrock::AgentAlias",
    properties={"RoutingConfiguration": Prop(initial_value=UNKNOWN, evidence=RECORDED)},
)

FLOW = ResourceType(
    name="AWS::Bedrock::Flow",
    properties={
        "Definition": Prop(inherited_from=("DefinitionS3Location",), evidence=CDKD_PROVIDER),
        "DefinitionString": Prop(
            alternate="Definition", substitutions="DefinitionSubstitutions", evidence=CDKD_PROVIDER
        ),
    },
    update_handler=UpdateHandler(
        not_resent=("DefinitionS3Location", "DefinitionSubstitutions"), evidence=CDKD_PROVIDER
    ),
)
