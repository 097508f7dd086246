"""Amazon DynamoDB Accelerator."""

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.citations import NOT_IN_RESPONSE, RECORDED
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

CLUSTER = ResourceType(
    name="AWS::DAX::Cluster",
    properties={
        "AvailabilityZones": Prop(unreadable_reason="it is only returned per node", evidence=NOT_IN_RESPONSE),
        "ReplicationFactor": Prop(
            unreadable_reason="it is returned under another name", evidence=NOT_IN_RESPONSE
        ),
    },
)


PARAMETER_GROUP = ResourceType(
    name="AWS::DAX::ParameterGroup",
    properties={"ParameterNameValues": Prop(initial_value=UNKNOWN, evidence=RECORDED)},
)
