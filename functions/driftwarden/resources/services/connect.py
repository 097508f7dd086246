"""Amazon Connect."""

from driftwarden.resources.spec.citations import TERRAFORM
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

_FLOW = {"Content": Prop(kind=ComparisonKind.JSON, evidence=TERRAFORM)}

AGENT_STATUS = ResourceType(name="AWS::Connect::AgentStatus", deploy_inputs=("ResetOrderNumber",))
CONTACT_FLOW = ResourceType(name="AWS::Connect::ContactFlow", properties=_FLOW)
CONTACT_FLOW_MODULE = ResourceType(name="AWS::Connect::ContactFlowModule", properties=_FLOW)
TASK_TEMPLATE = ResourceType(name="AWS::Connect::TaskTemplate", deploy_inputs=("ClientToken",))
