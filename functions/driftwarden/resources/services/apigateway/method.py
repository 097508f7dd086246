"""REST API resources and methods."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

from driftwarden.core.advice import RESTORE_BY_HAND
from driftwarden.resources.services.apigateway import shared
from driftwarden.resources.services.apigateway.integration import (
    read_integration,
    read_method_responses,
    to_api_format,
    to_captured_integration,
    to_captured_responses,
)
from driftwarden.resources.spec.citations import (
    CDKD_PROVIDER,
    ERROR_MESSAGE,
    RECORDED,
    SCHEMA_DESCRIPTION,
    TEMPLATE_REFERENCE,
    UNDOCUMENTED,
)
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.converters import to_camel_case
from driftwarden.resources.spec.dependencies import only_with, required_by
from driftwarden.resources.spec.prop import API_ONLY_FIELD, Prop
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import mapping_or_empty
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.variants import KindProperty
from driftwarden.resources.spec.warnings import RevertWarning, becomes

_WITH_AUTHORIZER: Final = frozenset({"CUSTOM", "COGNITO_USER_POOLS"})

RESOURCE = ResourceType(
    name="AWS::ApiGateway::Resource",
    camel_case_api=True,
    not_found_codes=shared.NOT_FOUND_CODES,
    calls=(Call("GetResource", {"restApiId": shared.REST_API, "resourceId": "{id}"}),),
    properties={
        "ParentId": Prop(empty=""),
        "PathPart": Prop(),
        "RestApiId": Prop(response_path="props.RestApiId"),
    },
)


_INTEGRATION_SCALARS: Final = frozenset(
    {
        "cacheNamespace",
        "connectionId",
        "connectionType",
        "credentials",
        "httpMethod",
        "passthroughBehavior",
        "timeoutInMillis",
        "uri",
    }
)
_CLEARED: Final[dict[str, Any]] = {
    "contentHandling": "",
    "requestParameters": {},
    "requestTemplates": {},
    "cacheKeyParameters": [],
}
"""The fields that a patch can clear, with their empty values. A cache key follows its parameter."""


def _serialize_integration(integration: Mapping[str, Any]) -> dict[str, Any]:
    fields = to_api_format(integration)
    cleared = {name: fields.pop(name, empty) for name, empty in _CLEARED.items()}
    return fields | cleared


def _needs_new_integration(reverted: Any, current: Any) -> bool:
    """Match changes that a patch cannot make. PutIntegration would drop the integration responses."""
    desired = _serialize_integration(mapping_or_empty(reverted))
    live = _serialize_integration(mapping_or_empty(current))
    differing = {name for name in {*desired, *live} if desired.get(name) != live.get(name)}

    removed_scalars = (differing & _INTEGRATION_SCALARS) - desired.keys()
    unpatchable = differing - _INTEGRATION_SCALARS - _CLEARED.keys()
    return bool(removed_scalars or unpatchable)


def _put_scopes_last(_: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    operations = sorted(request["patchOperations"], key=lambda item: item["path"] == "/authorizationScopes")
    return {**request, "patchOperations": operations}


def _select_operations(_: ResourceUpdate, request: dict[str, Any], *, removals: bool) -> dict[str, Any]:
    operations = [item for item in request["patchOperations"] if (item["op"] == "remove") is removals]
    if not operations:
        return {}
    return {**request, "patchOperations": operations}


_ID_PARAMS: Final = {"restApiId": "{id.0}", "resourceId": "{id.1}", "httpMethod": "{id.2}"}
_METHOD = shared.build_patch_write("UpdateMethod", _ID_PARAMS)
# Scopes are valid only with a user pool authorizer, so they change in one request with the type.
_AUTHORIZE = replace(_METHOD, finalize_request=_put_scopes_last)
# An integration can map only the parameters that its method declares (PutIntegration reference).
_ADD_PARAMETERS = replace(_METHOD, finalize_request=partial(_select_operations, removals=False))
_REMOVE_PARAMETERS = replace(_METHOD, finalize_request=partial(_select_operations, removals=True))
_INTEGRATION = shared.build_patch_write("UpdateIntegration", _ID_PARAMS)

_AUTHORIZATION = KindProperty("AuthorizationType", (*_WITH_AUTHORIZER, "AWS_IAM", "NONE"), to_camel_case)

METHOD = ResourceType(
    name="AWS::ApiGateway::Method",
    reader_id="{props.RestApiId}|{props.ResourceId}|{props.HttpMethod}",
    console_page="apigateway/main/apis/{props.RestApiId}/resources?api={props.RestApiId}",
    camel_case_api=True,
    id_part_count=3,
    not_found_codes=shared.NOT_FOUND_CODES,
    calls=(Call("GetMethod", _ID_PARAMS),),
    to_capture_format={"Integration": to_captured_integration, "MethodResponses": to_captured_responses},
    uncaptured=(
        "AuthorizationScopes",
        "OperationName",
        "RequestModels",
        "RequestParameters",
        "RequestValidatorId",
    ),
    read_formats={"AuthorizerId": 1, "Integration": 1},
    properties={
        "ApiKeyRequired": Prop(
            write=_METHOD,
            default=False,
            warn=RevertWarning(
                "the method can be called without an API key once the API is deployed",
                becomes(False),
                restates=("P-API-KEYREQ",),
            ),
            evidence="PutMethod reference",
        ),
        "AuthorizationScopes": Prop(
            write=_AUTHORIZE,
            unset=[],
            effect="the accepted token scopes change after the next deployment of the API",
        ),
        "AuthorizationType": Prop(
            initial_value="NONE",
            evidence="Method reference: NONE is open access",
            write=_AUTHORIZE,
            warn=RevertWarning(
                "anyone can call the method after the next deployment of the API",
                becomes("NONE"),
                restates=("P-API-AUTH",),
            ),
        ),
        # AWS may return a stale id for a method that no longer uses an authorizer.
        "AuthorizerId": _AUTHORIZATION.build_prop(
            "AuthorizerId",
            *_WITH_AUTHORIZER,
            omitted="",
            write=_AUTHORIZE,
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "HttpMethod": Prop(kind=ComparisonKind.CASELESS, evidence=UNDOCUMENTED),
        "Integration": Prop(
            read=read_integration,
            write=_INTEGRATION,
            request_path="/",
            serialize=_serialize_integration,
            refuse=RevertWarning(
                f"UpdateIntegration cannot make this change. Instead, {RESTORE_BY_HAND}",
                _needs_new_integration,
            ),
        ),
        "Integration.ConnectionType": Prop(default="INTERNET", evidence="Integration reference"),
        "Integration.ContentHandling": Prop(never_defaulted=True, evidence=RECORDED),
        "Integration.IntegrationResponses": Prop(
            kind=ComparisonKind.SET, evidence="Integration reference: a map by status code"
        ),
        "Integration.PassthroughBehavior": Prop(initial_value="WHEN_NO_MATCH", evidence=RECORDED),
        "Integration.ResponseTransferMode": Prop(initial_value="BUFFERED", evidence=TEMPLATE_REFERENCE),
        "Integration.TimeoutInMillis": Prop(initial_value=29000, evidence=TEMPLATE_REFERENCE),
        "Integration.TlsConfig": replace(
            API_ONLY_FIELD,
            initial_value={"InsecureSkipVerification": False},
            evidence="Terraform's aws_api_gateway_integration: tls_config",
        ),
        "MethodResponses": Prop(
            read=read_method_responses,
            kind=KeyedList(("StatusCode",)),
            evidence="Method reference: a map by status code",
        ),
        "OperationName": Prop(write=_METHOD, unset="", never_defaulted=True, evidence=RECORDED),
        "RequestModels": Prop(write=_METHOD, unset={}),
        "RequestParameters": Prop(write=(_ADD_PARAMETERS, _REMOVE_PARAMETERS), unset={}),
        "RequestValidatorId": Prop(
            write=_METHOD, unset="", never_defaulted=True, evidence=SCHEMA_DESCRIPTION
        ),
        "ResourceId": Prop(response_path="id.1"),
        "RestApiId": Prop(response_path="id.0"),
    },
    dependencies=(
        only_with(
            "AuthorizationType", *sorted(_WITH_AUTHORIZER), paths=("AuthorizerId",), evidence=CDKD_PROVIDER
        ),
        required_by(
            "AuthorizationType",
            *sorted(_WITH_AUTHORIZER),
            path="AuthorizerId",
            evidence="PutMethod reference",
        ),
        only_with(
            "AuthorizationType",
            "COGNITO_USER_POOLS",
            paths=("AuthorizationScopes",),
            value=[],
            evidence=ERROR_MESSAGE,
        ),
    ),
    writes=(_AUTHORIZE, _METHOD, _ADD_PARAMETERS, _INTEGRATION, _REMOVE_PARAMETERS),
    follow_up=shared.require_deployment("OperationName"),
)
