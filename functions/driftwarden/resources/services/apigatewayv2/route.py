"""HTTP and WebSocket API routes and authorizers."""

from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.apigatewayv2.shared import (
    API_ID,
    NOT_FOUND_CODES,
    clear_extra_keys,
    require_deployment,
)
from driftwarden.resources.spec.citations import CDKD_READER, ERROR_MESSAGE, LIVE_REVERT, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.dependencies import only_with, required_by
from driftwarden.resources.spec.identity import id_after
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.variants import KindProperty
from driftwarden.resources.spec.warnings import RevertWarning, becomes, becomes_empty, by_direction
from driftwarden.resources.spec.writes import CustomWrite, RequestBody, Write


def _add_authorization(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Send the authorization fields together. Never open a route because its baseline has no type."""
    kind = update.get_desired("AuthorizationType")
    if update.is_unset("AuthorizationType"):
        raise UpdateFailed("the expected values have no authorization type for the route")

    request["AuthorizationType"] = kind
    if kind in _WITH_AUTHORIZER:
        request["AuthorizerId"] = update.desired.get("AuthorizerId", "")
    elif update.live.get("AuthorizerId"):
        request["AuthorizerId"] = ""  # Otherwise the route keeps its link to the authorizer.
    if kind == "JWT" or update.live.get("AuthorizationScopes"):
        request["AuthorizationScopes"] = update.desired.get("AuthorizationScopes") or []
    return request


def _delete_extra_parameters(update: ResourceUpdate) -> None:
    """Delete extra parameters explicitly, because UpdateRoute keeps omitted ones."""
    desired, live = update.get_values("RequestParameters", {})
    for key in sorted(live.keys() - desired.keys()):
        parameter = {**update.fill(_ID_PARAMS), "RequestParameterKey": key}
        update.call("DeleteRouteRequestParameter", parameter, already_applied_codes=NOT_FOUND_CODES)


_WITH_AUTHORIZER: Final = frozenset({"JWT", "CUSTOM"})
_AUTHORIZED: Final = _WITH_AUTHORIZER | {"AWS_IAM"}

_AUTHORIZATION: Final = KindProperty("AuthorizationType", (*_AUTHORIZED, "NONE"))

_ID_PARAMS: Final = {"ApiId": API_ID, "RouteId": "{id}"}
_AUTHORIZE = Write("UpdateRoute", _ID_PARAMS, body=RequestBody.CUSTOM, finalize_request=_add_authorization)
_ROUTE = Write("UpdateRoute", _ID_PARAMS)
_MAPS = Write("UpdateRoute", _ID_PARAMS, finalize_request=clear_extra_keys("RequestModels"))
_DELETE_PARAMETERS = CustomWrite(_delete_extra_parameters, ("DeleteRouteRequestParameter",))

ROUTE = ResourceType(
    name="AWS::ApiGatewayV2::Route",
    reader_id=id_after("/"),
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetRoute", {"ApiId": API_ID, "RouteId": "{id}"}),),
    read_formats={"AuthorizationScopes": 1, "AuthorizerId": 1, "OperationName": 1},
    properties={
        "ApiId": Prop(response_path="props.ApiId"),
        "ApiKeyRequired": Prop(
            empty=False,
            write=_ROUTE,
            warn=RevertWarning(
                "the route can be called without an API key", becomes(False), restates=("P-API-KEYREQ",)
            ),
        ),
        "AuthorizationScopes": _AUTHORIZATION.build_prop(
            "AuthorizationScopes", *_AUTHORIZED, omitted=[], write=_AUTHORIZE
        ),
        "AuthorizationType": Prop(
            empty="NONE",
            initial_value="NONE",
            evidence="CreateRoute reference: NONE is open access",
            write=_AUTHORIZE,
            warn=RevertWarning("anyone can call the route", becomes("NONE"), restates=("P-API-AUTH",)),
            refuse=RevertWarning(
                "the expected values have no authorization type for the route", becomes_empty
            ),
        ),
        "AuthorizerId": _AUTHORIZATION.build_prop(
            "AuthorizerId",
            *_AUTHORIZED,
            omitted="",
            write=_AUTHORIZE,
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "ModelSelectionExpression": Prop(write=_ROUTE),
        "OperationName": Prop(write=_ROUTE, unset="", never_defaulted=True, evidence="CreateRoute reference"),
        "RequestModels": Prop(write=_MAPS, unset={}),
        "RequestParameters": Prop(write=(_MAPS, _DELETE_PARAMETERS)),
        "RouteKey": Prop(
            write=_ROUTE, unique_within="ApiId", evidence="UpdateRoute reference: ConflictException"
        ),
        "RouteResponseSelectionExpression": Prop(write=_ROUTE),
        "Target": Prop(empty="", write=_ROUTE),
    },
    dependencies=(
        only_with(
            "AuthorizationType",
            *sorted(_WITH_AUTHORIZER),
            paths=("AuthorizerId",),
            evidence="UpdateRoute reference",
        ),
        required_by(
            "AuthorizationType",
            *sorted(_WITH_AUTHORIZER),
            path="AuthorizerId",
            evidence="UpdateRoute reference",
        ),
        only_with("AuthorizationType", "JWT", paths=("AuthorizationScopes",), evidence=ERROR_MESSAGE),
    ),
    writes=(_AUTHORIZE, _ROUTE, _MAPS, _DELETE_PARAMETERS),
    follow_up=require_deployment("OperationName"),
)


_AUTHORIZER = Write("UpdateAuthorizer", {"ApiId": API_ID, "AuthorizerId": "{id}"})
_AUTHORIZER_TYPE = KindProperty("AuthorizerType", ("JWT", "REQUEST"))


def _build_authorizer_prop(authorizer_type: str, name: str, empty: Any = ABSENT, **options: Any) -> Prop:
    """Build a property that only one type of authorizer has. `options` are as in `Prop`."""
    return _AUTHORIZER_TYPE.build_prop(name, authorizer_type, omitted=empty, write=_AUTHORIZER, **options)


AUTHORIZER = ResourceType(
    name="AWS::ApiGatewayV2::Authorizer",
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetAuthorizer", {"ApiId": API_ID, "AuthorizerId": "{id}"}),),
    read_formats={
        "AuthorizerCredentialsArn": 1,
        "AuthorizerPayloadFormatVersion": 1,
        "AuthorizerResultTtlInSeconds": 1,
        "AuthorizerUri": 1,
        "EnableSimpleResponses": 1,
        "IdentityValidationExpression": 1,
        "JwtConfiguration": 1,
    },
    properties={
        "ApiId": Prop(response_path="props.ApiId"),
        "AuthorizerCredentialsArn": _build_authorizer_prop("REQUEST", "AuthorizerCredentialsArn"),
        "AuthorizerPayloadFormatVersion": _build_authorizer_prop(
            "REQUEST", "AuthorizerPayloadFormatVersion", ""
        ),
        "AuthorizerResultTtlInSeconds": _build_authorizer_prop("REQUEST", "AuthorizerResultTtlInSeconds"),
        "AuthorizerType": Prop(write=_AUTHORIZER),
        "AuthorizerUri": _build_authorizer_prop(
            "REQUEST",
            "AuthorizerUri",
            "",
            warn=by_direction(
                changed="a different function authorizes calls to the routes",
                removed="the function no longer authorizes calls to the routes",
            ),
        ),
        "EnableSimpleResponses": _build_authorizer_prop("REQUEST", "EnableSimpleResponses", unset=False),
        "IdentitySource": Prop(empty=[], write=_AUTHORIZER, unset=ABSENT, evidence=CDKD_READER),
        "IdentityValidationExpression": _build_authorizer_prop(
            "REQUEST", "IdentityValidationExpression", unset=""
        ),
        "JwtConfiguration": _build_authorizer_prop(
            "JWT", "JwtConfiguration", {}, effect="the accepted token issuer or audiences change"
        ),
        "Name": Prop(empty="", write=_AUTHORIZER, unset=ABSENT),
    },
    follow_up=require_deployment("Name"),
)

ROUTE_RESPONSE = ResourceType(
    name="AWS::ApiGatewayV2::RouteResponse",
    update_handler=UpdateHandler(reset_values={"ModelSelectionExpression": ""}, evidence=LIVE_REVERT),
)
