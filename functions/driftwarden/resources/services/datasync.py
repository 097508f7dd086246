"""AWS DataSync."""

from driftwarden.resources.spec.citations import SCHEMA_DEFAULT
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

LOCATION_AZURE_BLOB = ResourceType(
    name="AWS::DataSync::LocationAzureBlob",
    properties={"AzureBlobAuthenticationType": Prop(default="SAS", evidence=SCHEMA_DEFAULT)},
)
