"""Amazon CloudWatch Internet Monitor."""

from driftwarden.resources.spec.citations import LIVE_REVERT
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

MONITOR = ResourceType(
    name="AWS::InternetMonitor::Monitor",
    update_handler=UpdateHandler(reset_values={"Status": "ACTIVE"}, evidence=LIVE_REVERT),
)
