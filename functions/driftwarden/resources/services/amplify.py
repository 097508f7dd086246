"""AWS Amplify."""

from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.types import ResourceType

DOMAIN = ResourceType(name="AWS::Amplify::Domain", properties={"SubDomainSettings": TERRAFORM_SET})
