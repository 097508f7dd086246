"""AWS Amplify."""

from __future__ import annotations

from driftwarden.resources.comparing import ComparisonKind
from driftwarden.resources.sources import TERRAFORM
from driftwarden.resources.spec import Prop, ResourceType

DOMAIN = ResourceType(
    name="AWS::Amplify::Domain",
    properties={
        "SubDomainSettings": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


TYPES = (DOMAIN,)
