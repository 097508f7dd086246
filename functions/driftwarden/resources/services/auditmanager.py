"""AWS Audit Manager."""

from driftwarden.resources.spec.types import TERRAFORM_SET, ResourceType

ASSESSMENT = ResourceType(name="AWS::AuditManager::Assessment", properties={"Roles": TERRAFORM_SET})
