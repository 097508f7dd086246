"""HTTP and WebSocket API integrations."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.model import ABSENT, UNKNOWN
from driftwarden.resources.apigatewayv2.shared import API_ID, GONE, emptied
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import number
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import Call, Prop, ResourceType, Write, as_is

_WITH_URI: Final = frozenset({"AWS", "AWS_PROXY", "HTTP", "HTTP_PROXY"})


def _integration_uri(reading: Reading) -> Any:
    if reading.get("main.IntegrationType") not in _WITH_URI:
        return ABSENT
    return reading.get("main.IntegrationUri", "")


def _response_parameters(reading: Reading) -> Any:
    answer = reading.get("main.ResponseParameters")
    if answer is ABSENT:
        return ABSENT
    declared = reading.get("props.ResponseParameters", {})
    return {status: _mappings(flat, declared.get(status)) for status, flat in answer.items()}


def _mappings(flat: Mapping[str, str], declared: Any) -> Any:
    """Convert the API's map to CloudFormation's list, keeping the template's order and value types."""
    listed = declared.get("ResponseParameters") if isinstance(declared, Mapping) else []
    if not isinstance(listed, list):
        return flat
    written = {
        entry["Destination"]: entry.get("Source") for entry in listed if entry.get("Destination") in flat
    }
    rest = sorted(destination for destination in flat if destination not in written)
    pairs = [(destination, flat[destination], written.get(destination)) for destination in (*written, *rest)]
    return {"ResponseParameters": [{"Destination": d, "Source": _same_type(s, w)} for d, s, w in pairs]}


def _same_type(answer: str, declared: Any) -> Any:
    return (
        declared if isinstance(declared, bool | int | float) and number.write(declared) == answer else answer
    )


def _integration(reading: Reading) -> Any:
    """Identify the integration. Updates of a service integration must include its subtype."""
    integration = {"ApiId": reading.fill(API_ID), "IntegrationId": reading.id}
    subtype = reading.get("main.IntegrationSubtype")
    return integration if subtype is ABSENT else {**integration, "IntegrationSubtype": subtype}


def _by_status(responses: Mapping[str, Mapping[str, Any]]) -> dict[str, dict[str, str]]:
    return {status: _flat(mappings) for status, mappings in responses.items()}


def _flat(mappings: Mapping[str, Any]) -> dict[str, str]:
    listed = mappings.get("ResponseParameters")
    pairs = (
        ((e["Destination"], e["Source"]) for e in listed) if isinstance(listed, list) else mappings.items()
    )
    return {destination: number.write(source) for destination, source in pairs}


_INTEGRATION = Write("UpdateIntegration", _integration)
_MAPS = Write(
    "UpdateIntegration",
    _integration,
    complete=emptied("RequestParameters", "RequestTemplates", "ResponseParameters"),
)

INTEGRATION = ResourceType(
    name="AWS::ApiGatewayV2::Integration",
    service="apigatewayv2",
    gone=GONE,
    calls=(Call("GetIntegration", {"ApiId": API_ID, "IntegrationId": "{id}"}),),
    properties={
        "ApiId": Prop(at="props.ApiId"),
        "ConnectionId": Prop(write=_INTEGRATION),
        "ConnectionType": Prop(write=_INTEGRATION),
        "ContentHandlingStrategy": Prop(write=_INTEGRATION),
        "CredentialsArn": Prop(write=_INTEGRATION),
        "Description": Prop(write=_INTEGRATION, unset=""),
        "IntegrationMethod": Prop(
            empty="", filled=UNKNOWN, write=_INTEGRATION, unset=ABSENT, evidence=RECORDED
        ),
        "IntegrationSubtype": Prop(write=_INTEGRATION),
        "IntegrationType": Prop(write=_INTEGRATION),
        "IntegrationUri": Prop(read=_integration_uri, write=_INTEGRATION, send=as_is),
        "PassthroughBehavior": Prop(write=_INTEGRATION),
        "PayloadFormatVersion": Prop(
            empty="", filled=UNKNOWN, write=_INTEGRATION, unset=ABSENT, evidence=RECORDED
        ),
        "RequestParameters": Prop(write=_MAPS, unset={}),
        "RequestTemplates": Prop(write=_MAPS, unset={}),
        "ResponseParameters": Prop(read=_response_parameters, write=_MAPS, send=_by_status, unset={}),
        "TemplateSelectionExpression": Prop(write=_INTEGRATION),
        "TimeoutInMillis": Prop(write=_INTEGRATION),
        "TlsConfig": Prop(write=_INTEGRATION),
    },
    writes=(_INTEGRATION, _MAPS),
)
