"""Amazon Interactive Video Service."""

from driftwarden.resources.spec.citations import SCHEMA_DEFAULT
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

CHANNEL = ResourceType(
    name="AWS::IVS::Channel", properties={"InsecureIngest": Prop(default=False, evidence=SCHEMA_DEFAULT)}
)
