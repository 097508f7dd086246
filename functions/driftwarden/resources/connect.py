"""Amazon Connect."""

from __future__ import annotations

from driftwarden.resources.comparing import Kind
from driftwarden.resources.sources import TERRAFORM, UNANSWERED
from driftwarden.resources.spec import Prop, ResourceType

_FLOW = {"Content": Prop(kind=Kind.JSON, evidence=TERRAFORM)}

TYPES = (
    ResourceType(
        name="AWS::Connect::AgentStatus",
        properties={"ResetOrderNumber": Prop(unread="it is a deployment instruction", evidence=UNANSWERED)},
    ),
    ResourceType(name="AWS::Connect::ContactFlow", properties=_FLOW),
    ResourceType(name="AWS::Connect::ContactFlowModule", properties=_FLOW),
    ResourceType(
        name="AWS::Connect::TaskTemplate",
        properties={"ClientToken": Prop(unread="it only identifies the request", evidence=UNANSWERED)},
    ),
)
