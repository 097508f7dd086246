"""IAM Roles Anywhere."""

from __future__ import annotations

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.types import Prop, ResourceType

PROFILE = ResourceType(
    name="AWS::RolesAnywhere::Profile",
    properties={
        "AttributeMappings": Prop(
            initial_value=UNKNOWN, evidence='IAM Roles Anywhere user guide, "Certificate attribute mapping"'
        ),
    },
)

TRUST_ANCHOR = ResourceType(
    name="AWS::RolesAnywhere::TrustAnchor",
    properties={
        "NotificationSettings": Prop(initial_value=UNKNOWN, evidence="Terraform's AWS provider computes them")
    },
)


TYPES = (PROFILE, TRUST_ANCHOR)
