"""Lambda permissions, function URLs, aliases and asynchronous invocation settings."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.model import ABSENT, Record
from driftwarden.resources.answers import EmptyAnswer
from driftwarden.resources.applicationautoscaling import scaled_by
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import completed
from driftwarden.resources.spec import Call, Prop, ResourceType, Write, as_is
from driftwarden.resources.together import Batch

_GONE: Final = ("ResourceNotFoundException",)


def _statement(answer: Any, reading: Reading) -> Any:
    """Return this permission's statement from the function policy, or ABSENT."""
    try:
        statements = json.loads(answer.get("Policy") or "")["Statement"]
    except (KeyError, TypeError, ValueError) as error:
        raise EmptyAnswer("lambda:GetPolicy", "a policy document") from error
    sid = reading.id.rsplit("|", 1)[-1]
    return next((s for s in statements if s.get("Sid") == sid), ABSENT)


def _first(value: Any) -> Any:
    if isinstance(value, list):
        return value[0] if value else ABSENT
    return value


def _principal(value: Any) -> Any:
    if not isinstance(value, dict):
        return value
    kind = next((k for k in ("Service", "AWS", "Federated") if value.get(k)), "")
    return _first(value.get(kind, ABSENT))


def _source_arn(reading: Reading) -> Any:
    equals = reading.get("main.Condition.StringEquals.AWS:SourceArn")
    return _first(reading.get("main.Condition.ArnLike.AWS:SourceArn", equals))


# No writes: a recreated statement needs a new id, but the state identifies the resource by that id.
PERMISSION = ResourceType(
    name="AWS::Lambda::Permission",
    service="lambda",
    gone=_GONE,
    calls=(Call("GetPolicy", {"FunctionName": "{props.FunctionName}"}, at=_statement),),
    # One policy contains all permissions of a function.
    batches=(Batch("GetPolicy", {"FunctionName": "{props.FunctionName}"}, "", ""),),
    properties={
        "Action": Prop(_first),
        "EventSourceToken": Prop(_first, at="Condition.StringEquals.lambda:EventSourceToken"),
        "FunctionName": Prop(at="props.FunctionName"),
        "FunctionUrlAuthType": Prop(_first, at="Condition.StringEquals.lambda:FunctionUrlAuthType"),
        "InvokedViaFunctionUrl": Prop(
            lambda value: True if _first(value) == "true" else ABSENT,
            at="Condition.Bool.lambda:InvokedViaFunctionUrl",
        ),
        "Principal": Prop(_principal),
        "PrincipalOrgID": Prop(_first, at="Condition.StringEquals.aws:PrincipalOrgID"),
        "SourceAccount": Prop(_first, at="Condition.StringEquals.AWS:SourceAccount"),
        "SourceArn": Prop(read=_source_arn),
    },
)


_CORS_LISTS: Final[Mapping[str, list[str]]] = {
    "AllowHeaders": [],
    "AllowMethods": [],
    "AllowOrigins": [],
    "ExposeHeaders": [],
}
_UNQUALIFIED_SEGMENTS: Final = 7


def _url_request(reading: Reading) -> dict[str, Any]:
    """Identify the function URL, adding the qualifier unless the physical id includes it."""
    qualifier = reading.get("props.Qualifier")
    if qualifier is ABSENT or len(reading.id.split(":")) > _UNQUALIFIED_SEGMENTS:
        return {"FunctionName": reading.id}
    return {"FunctionName": reading.id, "Qualifier": qualifier}


def _alias(arn: str) -> Any:
    """Return the last segment of a qualified ARN, or ABSENT for an unqualified one."""
    segments = arn.split(":")
    return segments[_UNQUALIFIED_SEGMENTS] if len(segments) > _UNQUALIFIED_SEGMENTS else ABSENT


def _cors(value: Mapping[str, Any]) -> dict[str, Any]:
    """Drop empty lists. Omitting a field resets it."""
    return {name: item for name, item in value.items() if item != []}


_FUNCTION_URL_CONFIG = Write("UpdateFunctionUrlConfig", _url_request)

URL = ResourceType(
    name="AWS::Lambda::Url",
    service="lambda",
    gone=_GONE,
    calls=(Call("GetFunctionUrlConfig", _url_request),),
    properties={
        "AuthType": Prop(
            write=_FUNCTION_URL_CONFIG,
            warn=Caution("anyone with the URL can invoke the function", becomes("NONE")),
        ),
        "Cors": Prop(
            completed(_CORS_LISTS, "MaxAge", "AllowCredentials"),
            empty=_CORS_LISTS,
            write=_FUNCTION_URL_CONFIG,
            send=_cors,
            unset={},
            warn="the set of origins that can call the function changes",
        ),
        "InvokeMode": Prop(write=_FUNCTION_URL_CONFIG, unset="BUFFERED"),
        "Qualifier": Prop(_alias, at="FunctionArn"),
        "TargetFunctionArn": Prop(read=lambda reading: reading.id),
    },
    writes=(_FUNCTION_URL_CONFIG,),
)

_LATEST: Final = "$LATEST"


def _qualifier(reading: Reading) -> str:
    return reading.parts[1] if len(reading.parts) > 1 else _LATEST


def _invoke_config_request(reading: Reading) -> dict[str, str]:
    function, qualifier = reading.parts[0], _qualifier(reading)
    return {"FunctionName": function} | ({} if qualifier == _LATEST else {"Qualifier": qualifier})


def _destinations(config: Any) -> Any:
    kept = {k: {"Destination": v["Destination"]} for k, v in config.items() if v and v.get("Destination")}
    return kept or ABSENT


_FUNCTION_EVENT_INVOKE_CONFIG = Write("PutFunctionEventInvokeConfig", _invoke_config_request, style="whole")

EVENT_INVOKE_CONFIG = ResourceType(
    name="AWS::Lambda::EventInvokeConfig",
    service="lambda",
    gone=_GONE,
    calls=(Call("GetFunctionEventInvokeConfig", _invoke_config_request),),
    properties={
        "DestinationConfig": Prop(_destinations, write=_FUNCTION_EVENT_INVOKE_CONFIG, send=as_is),
        "FunctionName": Prop(read=lambda reading: reading.parts[0]),
        "MaximumEventAgeInSeconds": Prop(write=_FUNCTION_EVENT_INVOKE_CONFIG),
        "MaximumRetryAttempts": Prop(write=_FUNCTION_EVENT_INVOKE_CONFIG),
        "Qualifier": Prop(read=_qualifier),
    },
    writes=(_FUNCTION_EVENT_INVOKE_CONFIG,),
)


def _is_alias(record: Record, resource: str) -> bool:
    """Match a scalable target id of the form `function:{name}:{alias}`."""
    _, _, rest = resource.partition("function:")
    function, _, alias = rest.rpartition(":")
    declared = str(record.properties.get("FunctionName", "")).rsplit(":", 1)[-1]
    return function == declared and alias == record.properties.get("Name")


ALIAS = ResourceType(
    name="AWS::Lambda::Alias",
    properties={
        "ProvisionedConcurrencyConfig.ProvisionedConcurrentExecutions": Prop(
            moved_by=scaled_by("lambda:function:ProvisionedConcurrency", _is_alias)
        )
    },
)
