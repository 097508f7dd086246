"""AWS Elemental MediaConvert."""

from driftwarden.resources.spec.citations import LIVE_REVERT
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

QUEUE = ResourceType(
    name="AWS::MediaConvert::Queue",
    update_handler=UpdateHandler(
        reset_values={"Status": "ACTIVE"}, evidence=f"{LIVE_REVERT}; inferred for the handler"
    ),
)
