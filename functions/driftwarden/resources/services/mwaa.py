"""Comparison rules for AWS::MWAA resources."""

from __future__ import annotations

from driftwarden.resources.spec.sources import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.types import Prop, ResourceType

ENVIRONMENT = ResourceType(
    name="AWS::MWAA::Environment",
    properties={"AirflowConfigurationOptions": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION)},
)


TYPES = (ENVIRONMENT,)
