"""AWS Service Catalog."""

from __future__ import annotations

from driftwarden.resources.spec.sources import NOT_IN_RESPONSE
from driftwarden.resources.spec.types import Prop, ResourceType

CLOUD_FORMATION_PROVISIONED_PRODUCT = ResourceType(
    name="AWS::ServiceCatalog::CloudFormationProvisionedProduct",
    properties={
        "AcceptLanguage": Prop(
            unreadable_reason="only sets the language of the request", evidence=NOT_IN_RESPONSE
        ),
    },
)


TYPES = (CLOUD_FORMATION_PROVISIONED_PRODUCT,)
