"""Amazon DynamoDB Accelerator."""

from __future__ import annotations

from driftwarden.model import UNKNOWN
from driftwarden.resources.sources import RECORDED, UNANSWERED
from driftwarden.resources.spec import Prop, ResourceType

CLUSTER = ResourceType(
    name="AWS::DAX::Cluster",
    properties={
        "AvailabilityZones": Prop(unread="it is only returned per node", evidence=UNANSWERED),
        "ReplicationFactor": Prop(unread="it is returned under another name", evidence=UNANSWERED),
    },
)


PARAMETER_GROUP = ResourceType(
    name="AWS::DAX::ParameterGroup",
    properties={"ParameterNameValues": Prop(filled=UNKNOWN, evidence=RECORDED)},
)


TYPES = (CLUSTER, PARAMETER_GROUP)
