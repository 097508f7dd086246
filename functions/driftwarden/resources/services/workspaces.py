"""Amazon WorkSpaces."""

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.types import ResourceType

IP_GROUP = ResourceType(name="AWS::WorkSpaces::WorkspaceIpGroup", properties={"UserRules": TERRAFORM_SET})

DIRECTORY = ResourceType(
    name="AWS::WorkSpaces::Directory",
    properties={
        "WorkspaceCreationProperties": Prop(
            initial_value=UNKNOWN,
            evidence="DescribeWorkspaceDirectories reference: every directory has defaults",
        ),
    },
)
