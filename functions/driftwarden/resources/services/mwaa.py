"""Comparison rules for AWS::MWAA resources."""

from driftwarden.resources.spec.citations import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

_OPTIONAL = Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION)

ENVIRONMENT = ResourceType(
    name="AWS::MWAA::Environment",
    properties={
        "AirflowConfigurationOptions": _OPTIONAL,
        "PluginsS3Path": _OPTIONAL,
        "RequirementsS3Path": _OPTIONAL,
        "StartupScriptS3Path": _OPTIONAL,
        "WebserverAccessMode": Prop(
            initial_value="PRIVATE_ONLY", evidence="Terraform's documentation of aws_mwaa_environment"
        ),
    },
    has_data=True,
)
