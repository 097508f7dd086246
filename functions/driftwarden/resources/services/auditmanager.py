"""AWS Audit Manager."""

from __future__ import annotations

from driftwarden.resources.spec.types import TERRAFORM_SET, ResourceType

ASSESSMENT = ResourceType(name="AWS::AuditManager::Assessment", properties={"Roles": TERRAFORM_SET})
