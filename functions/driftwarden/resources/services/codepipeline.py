"""AWS CodePipeline."""

from driftwarden.resources.spec.citations import SCHEMA_DESCRIPTION, TEMPLATE_REFERENCE
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

PIPELINE = ResourceType(
    name="AWS::CodePipeline::Pipeline",
    properties={
        "ExecutionMode": Prop(initial_value="SUPERSEDED", evidence=TEMPLATE_REFERENCE),
    },
    update_handler=UpdateHandler(not_resent=("RestartExecutionOnUpdate",), evidence=SCHEMA_DESCRIPTION),
)
