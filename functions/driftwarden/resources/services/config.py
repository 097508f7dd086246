"""AWS Config."""

from __future__ import annotations

import json

from driftwarden.core.model import Properties
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import LIVE_REVERT, TERRAFORM
from driftwarden.resources.spec.types import TERRAFORM_SET, Prop, ResourceType
from driftwarden.resources.spec.update_handler import Model, UpdateHandler, find_objects


def _quote_parameters(model: Model, _: Properties) -> None:
    """PutConfigRule rejects numbers and booleans, which a deployment converts to strings."""
    for parameters in find_objects(model, "InputParameters"):
        scalars = {name: value for name, value in parameters.items() if isinstance(value, int | float)}
        parameters.update({name: json.dumps(value) for name, value in scalars.items()})


CONFIG_RULE = ResourceType(
    name="AWS::Config::ConfigRule",
    properties={
        "EvaluationModes": Prop(
            kind=ComparisonKind.SET, initial_value=[{"Mode": "DETECTIVE"}], evidence=TERRAFORM
        ),
        "Source.SourceDetails": TERRAFORM_SET,
    },
    update_handler=UpdateHandler(
        finalize_model=_quote_parameters,
        evidence=f"{LIVE_REVERT}: PutConfigRule accepts strings; inferred for the handler",
    ),
)
