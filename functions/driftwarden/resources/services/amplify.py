"""AWS Amplify."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

DOMAIN = ResourceType(
    name="AWS::Amplify::Domain",
    properties={
        "SubDomainSettings": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)
