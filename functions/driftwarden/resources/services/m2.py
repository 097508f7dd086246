"""AWS Mainframe Modernization."""

from driftwarden.resources.spec.pending import PendingValues
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType

ENVIRONMENT = ResourceType(
    name="AWS::M2::Environment",
    pending=PendingValues(
        call=Call(
            "GetEnvironment",
            lambda read: {"environmentId": read.id.rpartition("/")[2]},
            status_path="status",
            service="m2",
        ),
        fields={"EngineVersion": "pendingMaintenance.engineVersion"},
    ),
)
