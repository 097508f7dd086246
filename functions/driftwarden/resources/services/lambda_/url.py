"""Lambda function URLs."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.citations import TEMPLATE_REFERENCE
from driftwarden.resources.spec.converters import pick_with_defaults
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes
from driftwarden.resources.spec.writes import Write

_CORS_LISTS: Final[Mapping[str, list[str]]] = {
    "AllowHeaders": [],
    "AllowMethods": [],
    "AllowOrigins": [],
    "ExposeHeaders": [],
}
_UNQUALIFIED_SEGMENTS: Final = 7
"""The segments of `arn:aws:lambda:REGION:ACCOUNT:function:NAME`. An eighth is the alias or version."""


def _build_url_request(context: ResourceRead) -> dict[str, Any]:
    """Identify the function URL, adding the qualifier unless the physical id includes it."""
    qualifier = context.get("props.Qualifier")
    if qualifier is ABSENT or len(context.id.split(":")) > _UNQUALIFIED_SEGMENTS:
        return {"FunctionName": context.id}
    return {"FunctionName": context.id, "Qualifier": qualifier}


def _parse_alias(arn: str) -> Any:
    """Return the last segment of a qualified ARN, or ABSENT for an unqualified one."""
    segments = arn.split(":")
    if len(segments) > _UNQUALIFIED_SEGMENTS:
        return segments[_UNQUALIFIED_SEGMENTS]
    return ABSENT


def _serialize_cors(value: Mapping[str, Any]) -> dict[str, Any]:
    """Drop empty lists. Omitting a field resets it."""
    return {name: item for name, item in value.items() if item != []}


_FUNCTION_URL_CONFIG = Write("UpdateFunctionUrlConfig", _build_url_request)

URL = ResourceType(
    name="AWS::Lambda::Url",
    attributes={"FunctionUrl": LiveAttribute("FunctionUrl", prefer_event=True)},
    not_found_codes=("ResourceNotFoundException",),
    calls=(Call("GetFunctionUrlConfig", _build_url_request),),
    creation_marker="CreationTime",
    properties={
        "AuthType": Prop(
            write=_FUNCTION_URL_CONFIG,
            warn=RevertWarning(
                "anyone with the URL can invoke the function", becomes("NONE"), restates=("P-LURL",)
            ),
        ),
        "Cors": Prop(
            pick_with_defaults(_CORS_LISTS, "MaxAge", "AllowCredentials"),
            empty=_CORS_LISTS,
            write=_FUNCTION_URL_CONFIG,
            serialize=_serialize_cors,
            unset={},
            effect="the set of origins that can call the function changes",
        ),
        "InvokeMode": Prop(
            write=_FUNCTION_URL_CONFIG,
            unset="BUFFERED",
            initial_value="BUFFERED",
            evidence=TEMPLATE_REFERENCE,
        ),
        "Qualifier": Prop(_parse_alias, response_path="FunctionArn"),
        "TargetFunctionArn": Prop(read=lambda context: context.id),
    },
)
