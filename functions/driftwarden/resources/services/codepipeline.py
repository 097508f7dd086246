"""AWS CodePipeline."""

from driftwarden.resources.spec.sources import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

PIPELINE = ResourceType(
    name="AWS::CodePipeline::Pipeline",
    update_handler=UpdateHandler(not_resent=("RestartExecutionOnUpdate",), evidence=SCHEMA_DESCRIPTION),
)
