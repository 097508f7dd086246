"""AWS Audit Manager."""

from __future__ import annotations

from driftwarden.resources.comparing import ComparisonKind
from driftwarden.resources.sources import TERRAFORM
from driftwarden.resources.spec import Prop, ResourceType

ASSESSMENT = ResourceType(
    name="AWS::AuditManager::Assessment",
    properties={
        "Roles": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


TYPES = (ASSESSMENT,)
