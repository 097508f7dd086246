"""AWS Audit Manager."""

from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.types import ResourceType

ASSESSMENT = ResourceType(name="AWS::AuditManager::Assessment", properties={"Roles": TERRAFORM_SET})
