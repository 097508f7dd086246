"""Amazon Neptune Analytics."""

from driftwarden.resources.spec.citations import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

GRAPH = ResourceType(
    name="AWS::NeptuneGraph::Graph",
    properties={
        "DeletionProtection": Prop(default=True, evidence=SCHEMA_DESCRIPTION),
        "PublicConnectivity": Prop(default=False, evidence=SCHEMA_DESCRIPTION),
    },
    has_data=True,
)
