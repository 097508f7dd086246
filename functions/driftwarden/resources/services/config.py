"""AWS Config."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

CONFIG_RULE = ResourceType(
    name="AWS::Config::ConfigRule",
    properties={
        "EvaluationModes": Prop(
            kind=ComparisonKind.SET, initial_value=[{"Mode": "DETECTIVE"}], evidence=TERRAFORM
        ),
        "Source.SourceDetails": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


TYPES = (CONFIG_RULE,)
