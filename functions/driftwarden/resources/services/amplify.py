"""AWS Amplify."""

from driftwarden.resources.spec.types import TERRAFORM_SET, ResourceType

DOMAIN = ResourceType(name="AWS::Amplify::Domain", properties={"SubDomainSettings": TERRAFORM_SET})
