"""AWS Audit Manager."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

ASSESSMENT = ResourceType(
    name="AWS::AuditManager::Assessment",
    properties={
        "Roles": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)
