"""AWS Service Catalog."""

from __future__ import annotations

from driftwarden.resources.sources import UNANSWERED
from driftwarden.resources.spec import Prop, ResourceType

CLOUD_FORMATION_PROVISIONED_PRODUCT = ResourceType(
    name="AWS::ServiceCatalog::CloudFormationProvisionedProduct",
    properties={
        "AcceptLanguage": Prop(unread="only sets the language of the request", evidence=UNANSWERED),
    },
)


TYPES = (CLOUD_FORMATION_PROVISIONED_PRODUCT,)
