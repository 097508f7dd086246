"""Amazon Connect."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import NOT_IN_RESPONSE, TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

_FLOW = {"Content": Prop(kind=ComparisonKind.JSON, evidence=TERRAFORM)}

TYPES = (
    ResourceType(
        name="AWS::Connect::AgentStatus",
        properties={
            "ResetOrderNumber": Prop(
                unreadable_reason="it is a deployment instruction", evidence=NOT_IN_RESPONSE
            )
        },
    ),
    ResourceType(name="AWS::Connect::ContactFlow", properties=_FLOW),
    ResourceType(name="AWS::Connect::ContactFlowModule", properties=_FLOW),
    ResourceType(
        name="AWS::Connect::TaskTemplate",
        properties={
            "ClientToken": Prop(unreadable_reason="it only identifies the request", evidence=NOT_IN_RESPONSE)
        },
    ),
)
