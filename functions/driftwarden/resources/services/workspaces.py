"""Amazon WorkSpaces."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

IP_GROUP = ResourceType(
    name="AWS::WorkSpaces::WorkspaceIpGroup",
    properties={"UserRules": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM)},
)


TYPES = (IP_GROUP,)
