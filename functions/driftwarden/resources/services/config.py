"""AWS Config."""

import json
from typing import Any

from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.spec.citations import LIVE_REVERT, TERRAFORM
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import Model, UpdateHandler, find_objects


def _quote_parameters(model: Model, _: Properties) -> None:
    """PutConfigRule rejects numbers and booleans, which a deploy converts to strings."""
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


def _read_recording(context: ResourceRead) -> Any:
    """Return whether the recorder runs. A stopped one is not drift if the template does not start it."""
    is_recording = context.get("main.recording", False)
    is_optional = str(context.properties.get("StartedOnCreate")).lower() == "false"
    if is_optional and not is_recording:
        return ABSENT
    return is_recording


CONFIGURATION_RECORDER = ResourceType(
    name="AWS::Config::ConfigurationRecorder",
    read_formats={"Recording": 1},
    supplement=ResourceType(
        name="AWS::Config::ConfigurationRecorder",
        not_found_codes=("NoSuchConfigurationRecorderException",),
        # Without a name, it returns the region's only customer managed recorder.
        calls=(Call("DescribeConfigurationRecorderStatus", result_path="ConfigurationRecordersStatus.0"),),
        properties={"Recording": Prop(read=_read_recording)},
    ),
    properties={
        "Recording": Prop(
            initial_value=True,
            refuse="Driftwarden cannot start or stop a recorder. Start the recorder with `aws configservice "
            "start-configuration-recorder`",
            evidence="registry schema: StartedOnCreate is true by default",
        )
    },
)
