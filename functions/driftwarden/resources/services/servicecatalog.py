"""AWS Service Catalog."""

from driftwarden.resources.spec.citations import LIVE_REVERT
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

CLOUD_FORMATION_PROVISIONED_PRODUCT = ResourceType(
    name="AWS::ServiceCatalog::CloudFormationProvisionedProduct",
    deploy_inputs=("AcceptLanguage",),
)


TAG_OPTION = ResourceType(
    name="AWS::ServiceCatalog::TagOption",
    update_handler=UpdateHandler(reset_values={"Active": True}, evidence=LIVE_REVERT),
)
