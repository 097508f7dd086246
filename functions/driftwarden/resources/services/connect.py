"""Amazon Connect."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

_FLOW = {"Content": Prop(kind=ComparisonKind.JSON, evidence=TERRAFORM)}

TYPES = (
    ResourceType(
        name="AWS::Connect::AgentStatus",
        deploy_inputs=("ResetOrderNumber",),
    ),
    ResourceType(name="AWS::Connect::ContactFlow", properties=_FLOW),
    ResourceType(name="AWS::Connect::ContactFlowModule", properties=_FLOW),
    ResourceType(
        name="AWS::Connect::TaskTemplate",
        deploy_inputs=("ClientToken",),
    ),
)
