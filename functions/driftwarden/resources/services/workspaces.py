"""Amazon WorkSpaces."""

from __future__ import annotations

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

IP_GROUP = ResourceType(
    name="AWS::WorkSpaces::WorkspaceIpGroup",
    properties={"UserRules": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM)},
)

DIRECTORY = ResourceType(
    name="AWS::WorkSpaces::Directory",
    properties={
        "WorkspaceCreationProperties": Prop(
            initial_value=UNKNOWN,
            evidence="DescribeWorkspaceDirectories reference: every directory has defaults",
        ),
    },
)
