"""AWS DevOps Agent."""

from driftwarden.resources.spec.citations import SCHEMA_DEFAULT
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

TRIGGER = ResourceType(
    name="AWS::DevOpsAgent::Trigger", properties={"Status": Prop(default="Active", evidence=SCHEMA_DEFAULT)}
)
