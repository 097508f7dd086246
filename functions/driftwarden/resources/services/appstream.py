"""Amazon WorkSpaces Applications, formerly AppStream 2.0."""

from driftwarden.resources.services.applicationautoscaling import match_resource_id, scaled_by
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import accept_new_options
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.types import ResourceType

FLEET = ResourceType(
    name="AWS::AppStream::Fleet",
    properties={
        "ComputeCapacity.DesiredInstances": Prop(
            autoscaled_by=scaled_by("appstream:fleet:DesiredCapacity", match_resource_id("fleet", "Name"))
        )
    },
)

STACK = ResourceType(
    name="AWS::AppStream::Stack",
    properties={
        "StorageConnectors": TERRAFORM_SET,
        "UserSettings": Prop(
            kind=ComparisonKind.AT_LEAST,
            evidence="Stack reference: all actions are enabled by default",
            controlled_by=accept_new_options("Action"),
        ),
    },
)
