"""Amazon Detective."""

from driftwarden.resources.spec.citations import SCHEMA_DEFAULT
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

GRAPH = ResourceType(
    name="AWS::Detective::Graph",
    properties={"AutoEnableMembers": Prop(default=False, evidence=SCHEMA_DEFAULT)},
    has_data=True,
)
