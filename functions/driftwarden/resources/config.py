"""AWS Config."""

from __future__ import annotations

from driftwarden.resources.comparing import ComparisonKind
from driftwarden.resources.sources import TERRAFORM
from driftwarden.resources.spec import Prop, ResourceType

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
