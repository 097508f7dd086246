"""AWS CodeArtifact."""

from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

DOMAIN = ResourceType(
    name="AWS::CodeArtifact::Domain",
    properties={
        "PermissionsPolicyDocument": Prop(
            never_defaulted=True, evidence="PutDomainPermissionsPolicy reference"
        )
    },
)


REPOSITORY = ResourceType(
    name="AWS::CodeArtifact::Repository",
    properties={
        "PermissionsPolicyDocument": Prop(never_defaulted=True, evidence=RECORDED),
    },
    has_data=True,
)
