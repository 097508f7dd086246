"""IAM Roles Anywhere."""

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.citations import LIVE_REVERT
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

PROFILE = ResourceType(
    name="AWS::RolesAnywhere::Profile",
    properties={
        "AttributeMappings": Prop(
            initial_value=UNKNOWN, evidence='IAM Roles Anywhere user guide, "Certificate attribute mapping"'
        ),
    },
    update_handler=UpdateHandler(reset_values={"DurationSeconds": 3600}, evidence=LIVE_REVERT),
)

TRUST_ANCHOR = ResourceType(
    name="AWS::RolesAnywhere::TrustAnchor",
    properties={
        "NotificationSettings": Prop(initial_value=UNKNOWN, evidence="Terraform's AWS provider computes them")
    },
)
