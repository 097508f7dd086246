"""The schema registry of Amazon EventBridge."""

from driftwarden.resources.spec.citations import TERRAFORM
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

SCHEMA = ResourceType(
    name="AWS::EventSchemas::Schema",
    properties={"Content": Prop(kind=ComparisonKind.JSON, evidence=TERRAFORM)},
)
