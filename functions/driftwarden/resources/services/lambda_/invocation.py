"""The settings for asynchronous invocations of a function. The physical id is `function|qualifier`."""

from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import Recreation, RequestBody, Write, as_is

_LATEST: Final = "$LATEST"


def _get_qualifier(context: ResourceRead) -> str:
    if len(context.id_parts) > 1:
        return context.id_parts[1]
    return _LATEST


def _build_invoke_config_request(context: ResourceRead) -> dict[str, str]:
    function = context.id_parts[0]
    qualifier = _get_qualifier(context)
    if qualifier == _LATEST:
        return {"FunctionName": function}
    return {"FunctionName": function, "Qualifier": qualifier}


def _convert_destinations(config: Any) -> Any:
    destinations = {}
    for outcome, settings in config.items():
        if settings and settings.get("Destination"):
            destinations[outcome] = {"Destination": settings["Destination"]}
    return destinations or ABSENT


_FUNCTION_EVENT_INVOKE_CONFIG = Write(
    "PutFunctionEventInvokeConfig", _build_invoke_config_request, body=RequestBody.ALL_PROPERTIES
)

EVENT_INVOKE_CONFIG = ResourceType(
    name="AWS::Lambda::EventInvokeConfig",
    reader_id="{props.FunctionName}|{props.Qualifier}",
    not_found_codes=("ResourceNotFoundException",),
    calls=(Call("GetFunctionEventInvokeConfig", _build_invoke_config_request),),
    properties={
        "DestinationConfig": Prop(
            _convert_destinations, write=_FUNCTION_EVENT_INVOKE_CONFIG, serialize=as_is
        ),
        "FunctionName": Prop(read=lambda context: context.id_parts[0]),
        "MaximumEventAgeInSeconds": Prop(
            write=_FUNCTION_EVENT_INVOKE_CONFIG,
            initial_value=21600,
            evidence="PutFunctionEventInvokeConfig reference",
        ),
        "MaximumRetryAttempts": Prop(
            write=_FUNCTION_EVENT_INVOKE_CONFIG,
            initial_value=2,
            evidence="PutFunctionEventInvokeConfig reference",
        ),
        "Qualifier": Prop(read=_get_qualifier),
    },
    recreation=Recreation((_FUNCTION_EVENT_INVOKE_CONFIG,), is_grant=False),
)
