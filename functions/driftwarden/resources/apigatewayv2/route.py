"""HTTP and WebSocket API routes and authorizers."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.resources.apigatewayv2.shared import API_ID, GONE, emptied, only_if
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.sources import DEPLOY_TOOL
from driftwarden.resources.spec import By, Call, Prop, ResourceType, Write, as_is


def _if_authorized(member: str, default: Any) -> Callable[[Reading], Any]:
    """Build a reader that ignores the stale authorizer fields of a route without authorization."""

    def read(reading: Reading) -> Any:
        kind = reading.get("main.AuthorizationType", "NONE")
        return ABSENT if kind == "NONE" else reading.get(f"main.{member}", default)

    return read


def _authorized(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Send the authorization fields together. Never open a route because its baseline has no type."""
    kind = update.wanted("AuthorizationType")
    if update.unset("AuthorizationType"):
        raise UpdateFailed("the baseline has no authorization type for the route")
    request["AuthorizationType"] = kind
    if kind in _WITH_AUTHORIZER:
        request["AuthorizerId"] = update.desired.get("AuthorizerId", "")
    if kind == "JWT":
        request["AuthorizationScopes"] = update.desired.get("AuthorizationScopes") or []
    return request


def _forget_parameters(update: Update) -> None:
    """Delete extra parameters explicitly, because UpdateRoute keeps omitted ones."""
    desired, live = (bag.get("RequestParameters") or {} for bag in (update.desired, update.live))
    for key in sorted(live.keys() - desired.keys()):
        parameter = {**update.fill(_NAMED), "RequestParameterKey": key}
        update.call("DeleteRouteRequestParameter", parameter, done=GONE)


_WITH_AUTHORIZER: Final = frozenset({"JWT", "CUSTOM"})

_NAMED: Final = {"ApiId": API_ID, "RouteId": "{id}"}
_AUTHORIZE = Write("UpdateRoute", _NAMED, style="bare", complete=_authorized)
_ROUTE = Write("UpdateRoute", _NAMED)
_MAPS = Write("UpdateRoute", _NAMED, complete=emptied("RequestModels"))
_NO_PARAMETERS = By(_forget_parameters, ("DeleteRouteRequestParameter",))

ROUTE = ResourceType(
    name="AWS::ApiGatewayV2::Route",
    service="apigatewayv2",
    gone=GONE,
    calls=(Call("GetRoute", {"ApiId": API_ID, "RouteId": "{id}"}),),
    properties={
        "ApiId": Prop(at="props.ApiId"),
        "ApiKeyRequired": Prop(
            empty=False,
            write=_ROUTE,
            warn=Caution("the route can be called without an API key", becomes(False)),
        ),
        "AuthorizationScopes": Prop(read=_if_authorized("AuthorizationScopes", []), write=_AUTHORIZE),
        "AuthorizationType": Prop(
            empty="NONE",
            write=_AUTHORIZE,
            warn=Caution("anyone can call the route", becomes("NONE")),
            refuse=Caution(
                "the baseline has no authorization type for the route", lambda desired, _: not desired
            ),
        ),
        "AuthorizerId": Prop(read=_if_authorized("AuthorizerId", ""), write=_AUTHORIZE),
        "ModelSelectionExpression": Prop(write=_ROUTE),
        "OperationName": Prop(write=_ROUTE, unset=""),
        "RequestModels": Prop(write=_MAPS, unset={}),
        "RequestParameters": Prop(write=(_MAPS, _NO_PARAMETERS)),
        "RouteKey": Prop(write=_ROUTE),
        "RouteResponseSelectionExpression": Prop(write=_ROUTE),
        "Target": Prop(empty="", write=_ROUTE),
    },
    writes=(_AUTHORIZE, _ROUTE, _MAPS, _NO_PARAMETERS),
)


_AUTHORIZER = Write("UpdateAuthorizer", {"ApiId": API_ID, "AuthorizerId": "{id}"})

AUTHORIZER = ResourceType(
    name="AWS::ApiGatewayV2::Authorizer",
    service="apigatewayv2",
    gone=GONE,
    calls=(Call("GetAuthorizer", {"ApiId": API_ID, "AuthorizerId": "{id}"}),),
    properties={
        "ApiId": Prop(at="props.ApiId"),
        "AuthorizerCredentialsArn": Prop(
            read=only_if("AuthorizerType", "REQUEST", "AuthorizerCredentialsArn"),
            write=_AUTHORIZER,
            send=as_is,
        ),
        "AuthorizerPayloadFormatVersion": Prop(
            read=only_if("AuthorizerType", "REQUEST", "AuthorizerPayloadFormatVersion", ""),
            write=_AUTHORIZER,
            send=as_is,
        ),
        "AuthorizerResultTtlInSeconds": Prop(
            read=only_if("AuthorizerType", "REQUEST", "AuthorizerResultTtlInSeconds"),
            write=_AUTHORIZER,
            send=as_is,
        ),
        "AuthorizerType": Prop(write=_AUTHORIZER),
        "AuthorizerUri": Prop(
            read=only_if("AuthorizerType", "REQUEST", "AuthorizerUri", ""),
            write=_AUTHORIZER,
            send=as_is,
            warn="a different function authorizes calls to the routes",
        ),
        "EnableSimpleResponses": Prop(
            read=only_if("AuthorizerType", "REQUEST", "EnableSimpleResponses"),
            write=_AUTHORIZER,
            send=as_is,
            unset=False,
        ),
        "IdentitySource": Prop(empty=[], write=_AUTHORIZER, unset=ABSENT, evidence=DEPLOY_TOOL),
        "IdentityValidationExpression": Prop(
            read=only_if("AuthorizerType", "REQUEST", "IdentityValidationExpression"),
            write=_AUTHORIZER,
            send=as_is,
            unset="",
        ),
        "JwtConfiguration": Prop(
            read=only_if("AuthorizerType", "JWT", "JwtConfiguration", {}),
            write=_AUTHORIZER,
            send=as_is,
            warn="the accepted token issuer or audiences change",
        ),
        "Name": Prop(empty="", write=_AUTHORIZER, unset=ABSENT),
    },
    writes=(_AUTHORIZER,),
)
