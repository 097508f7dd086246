"""Amazon CloudWatch RUM."""

from driftwarden.resources.spec.sources import LIVE_REVERT
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

APP_MONITOR = ResourceType(
    name="AWS::RUM::AppMonitor",
    update_handler=UpdateHandler(
        reset_values={
            "AppMonitorConfiguration": {"SessionSampleRate": 0.1},
            "CustomEvents": {"Status": "DISABLED"},
        },
        evidence=LIVE_REVERT,
    ),
)
