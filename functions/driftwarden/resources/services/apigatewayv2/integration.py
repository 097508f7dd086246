"""HTTP and WebSocket API integrations."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT, UNKNOWN, Properties
from driftwarden.resources.services.apigatewayv2 import shared
from driftwarden.resources.spec.citations import (
    CDKD_PROVIDER,
    ERROR_MESSAGE,
    LIVE_REVERT,
    RECORDED,
    TEMPLATE_REFERENCE,
)
from driftwarden.resources.spec.controllers import ControlledValue, get_setting
from driftwarden.resources.spec.converters import number, pick
from driftwarden.resources.spec.dependencies import only_with, required_by
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.variants import KindProperty
from driftwarden.resources.spec.writes import Write

_WITH_URI: Final = frozenset({"AWS", "AWS_PROXY", "HTTP", "HTTP_PROXY"})
_TYPE: Final = KindProperty("IntegrationType", (*_WITH_URI, "MOCK"))


def _get_initial_timeout(integration: Properties) -> Any:
    """Allow the defaults of both WebSocket and HTTP APIs, because an integration does not name its kind."""
    timeout = integration.get("TimeoutInMillis")
    if timeout in (29000, 30000):
        return timeout
    return ABSENT


def _drop_unused_tls(value: ControlledValue) -> Any:
    """API Gateway discards the TLS configuration of an integration that has no VPC link."""
    types = (get_setting(value.record, "ConnectionType"), value.live.get("ConnectionType", ABSENT))
    is_public = all(item in (ABSENT, "INTERNET") for item in types)
    if is_public and value.actual is ABSENT:
        return ABSENT
    return value.expected


def _read_response_parameters(context: ResourceRead) -> Any:
    response = context.get("main.ResponseParameters")
    if response is ABSENT:
        return ABSENT
    declared = context.get("props.ResponseParameters", {})
    return {status: _convert_mappings(flat, declared.get(status)) for status, flat in response.items()}


def _convert_mappings(flat: Mapping[str, str], declared: Any) -> Any:
    """Convert the API's map to CloudFormation's list, keeping the template's order and value types.

    `{"overwrite:statuscode": "403"}` gives one entry with that `Destination` and `Source`. If the template
    itself uses the API's map, the map is returned unchanged.
    """
    entries: Any = []
    if isinstance(declared, Mapping):
        entries = declared.get("ResponseParameters")
    if not isinstance(entries, list):
        return flat

    declared_sources = {
        entry["Destination"]: entry.get("Source") for entry in entries if entry.get("Destination") in flat
    }
    rest = sorted(destination for destination in flat if destination not in declared_sources)

    parameters = []
    for destination in (*declared_sources, *rest):
        source = _match_declared_type(flat[destination], declared_sources.get(destination))
        parameters.append({"Destination": destination, "Source": source})
    return {"ResponseParameters": parameters}


def _match_declared_type(response: str, declared: Any) -> Any:
    if isinstance(declared, bool | int | float) and number.write(declared) == response:
        return declared
    return response


def _build_id_params(context: ResourceRead) -> Any:
    """Identify the integration, with the type and subtype that Terraform's provider sends in every update."""
    kind = pick("IntegrationType", "IntegrationSubtype")(context.get("main"))
    return {"ApiId": context.fill(shared.API_ID), "IntegrationId": context.id, **kind}


def _serialize_response_parameters(responses: Mapping[str, Mapping[str, Any]]) -> dict[str, dict[str, str]]:
    return {status: _flatten_mappings(mappings) for status, mappings in responses.items()}


def _flatten_mappings(mappings: Mapping[str, Any]) -> dict[str, str]:
    entries = mappings.get("ResponseParameters")
    if isinstance(entries, list):
        return {entry["Destination"]: number.write(entry["Source"]) for entry in entries}
    return {destination: number.write(source) for destination, source in mappings.items()}


# One request, because the valid parameters depend on the type and subtype.
_INTEGRATION = Write(
    "UpdateIntegration",
    _build_id_params,
    finalize_request=shared.clear_extra_keys("RequestParameters", "RequestTemplates", "ResponseParameters"),
)

INTEGRATION = ResourceType(
    name="AWS::ApiGatewayV2::Integration",
    not_found_codes=shared.NOT_FOUND_CODES,
    calls=(Call("GetIntegration", {"ApiId": shared.API_ID, "IntegrationId": "{id}"}),),
    read_formats={"IntegrationUri": 1, "PassthroughBehavior": 1},
    derived_from={"PassthroughBehavior": ("IntegrationType",)},
    properties={
        "ApiId": Prop(response_path="props.ApiId"),
        "ConnectionId": Prop(write=_INTEGRATION),
        "ConnectionType": Prop(
            default="INTERNET", write=_INTEGRATION, evidence="CreateIntegration reference"
        ),
        "ContentHandlingStrategy": Prop(write=_INTEGRATION),
        "CredentialsArn": Prop(write=_INTEGRATION),
        "Description": Prop(write=_INTEGRATION, unset="", never_defaulted=True, evidence=RECORDED),
        "IntegrationMethod": Prop(
            empty="", initial_value=UNKNOWN, write=_INTEGRATION, unset=ABSENT, evidence=RECORDED
        ),
        "IntegrationSubtype": Prop(write=_INTEGRATION),
        "IntegrationType": Prop(write=_INTEGRATION),
        "IntegrationUri": _TYPE.build_prop("IntegrationUri", *_WITH_URI, omitted="", write=_INTEGRATION),
        # An HTTP API discards it, and a WebSocket API always returns one.
        "PassthroughBehavior": Prop(
            write=_INTEGRATION, may_be_omitted=True, initial_value="WHEN_NO_MATCH", evidence=RECORDED
        ),
        "PayloadFormatVersion": Prop(
            empty="", initial_value=UNKNOWN, write=_INTEGRATION, unset=ABSENT, evidence=RECORDED
        ),
        "RequestParameters": Prop(write=_INTEGRATION, unset={}),
        "RequestTemplates": Prop(write=_INTEGRATION, unset={}),
        "ResponseParameters": Prop(
            read=_read_response_parameters,
            write=_INTEGRATION,
            serialize=_serialize_response_parameters,
            unset={},
        ),
        "TemplateSelectionExpression": Prop(write=_INTEGRATION),
        "TimeoutInMillis": Prop(
            write=_INTEGRATION,
            initial_value=_get_initial_timeout,
            never_defaulted=True,
            evidence=TEMPLATE_REFERENCE,
        ),
        "TlsConfig": Prop(
            write=_INTEGRATION, controlled_by=_drop_unused_tls, survives_deploy=True, evidence=CDKD_PROVIDER
        ),
    },
    dependencies=(
        only_with(
            "IntegrationType",
            "AWS_PROXY",
            paths=("PayloadFormatVersion",),
            value="1.0",
            evidence=ERROR_MESSAGE,
        ),
        only_with(
            "ConnectionType", "VPC_LINK", paths=("ConnectionId",), evidence="UpdateIntegration reference"
        ),
        required_by(
            "ConnectionType", "VPC_LINK", path="ConnectionId", evidence="UpdateIntegration reference"
        ),
    ),
    follow_up=shared.require_deployment("Description"),
)

INTEGRATION_RESPONSE = ResourceType(
    name="AWS::ApiGatewayV2::IntegrationResponse",
    update_handler=UpdateHandler(reset_values={"TemplateSelectionExpression": ""}, evidence=LIVE_REVERT),
)
