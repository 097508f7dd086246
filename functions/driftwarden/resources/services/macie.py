"""Amazon Macie."""

from driftwarden.resources.spec.citations import SCHEMA_DEFAULT
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

SESSION = ResourceType(
    name="AWS::Macie::Session",
    properties={"Status": Prop(default="ENABLED", evidence=SCHEMA_DEFAULT)},
    has_data=True,
)
