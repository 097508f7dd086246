"""Amazon Inspector."""

from driftwarden.resources.spec.citations import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

CONNECTOR = ResourceType(
    name="AWS::InspectorV2::Connector",
    properties={
        "ProviderConfiguration.Azure.AutoInstallVMScanner": Prop(default=True, evidence=SCHEMA_DESCRIPTION),
        "ProviderConfiguration.Gcp.AutoInstallVMScanner": Prop(default=True, evidence=SCHEMA_DESCRIPTION),
    },
)
