"""AWS Fault Injection Service."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

EXPERIMENT_TEMPLATE = ResourceType(
    name="AWS::FIS::ExperimentTemplate",
    properties={
        "StopConditions": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)
