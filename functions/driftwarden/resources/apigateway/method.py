"""REST API resources, methods and deployments."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.resources.apigateway.integration import as_answered, integration, method_responses
from driftwarden.resources.apigateway.shared import GONE, REST_API, patched
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.sources import EXPERIENCE
from driftwarden.resources.spec import Call, Prop, ResourceType, as_is

_WITH_AUTHORIZER: Final = frozenset({"CUSTOM", "COGNITO_USER_POOLS"})

RESOURCE = ResourceType(
    name="AWS::ApiGateway::Resource",
    service="apigateway",
    lowercase=True,
    gone=GONE,
    calls=(Call("GetResource", {"restApiId": REST_API, "resourceId": "{id}"}),),
    properties={"ParentId": Prop(empty=""), "PathPart": Prop(), "RestApiId": Prop(at="props.RestApiId")},
)

DEPLOYMENT = ResourceType(
    name="AWS::ApiGateway::Deployment",
    service="apigateway",
    lowercase=True,
    gone=GONE,
    calls=(Call("GetDeployment", {"restApiId": REST_API, "deploymentId": "{id}"}),),
    properties={"Description": Prop(empty=""), "RestApiId": Prop(at="props.RestApiId")},
)


def _authorizer(reading: Reading) -> Any:
    """Ignore the stale authorizer id that AWS may return for a method that no longer uses one."""
    if reading.get("main.authorizationType") not in _WITH_AUTHORIZER:
        return ABSENT
    return reading.get("main.authorizerId", "")


_INTEGRATION_TEXTS: Final = frozenset(
    {
        "cacheNamespace",
        "connectionId",
        "connectionType",
        "contentHandling",
        "credentials",
        "httpMethod",
        "passthroughBehavior",
        "timeoutInMillis",
        "uri",
    }
)
_INTEGRATION_LISTS: Final = frozenset({"cacheKeyParameters", "requestParameters", "requestTemplates"})


def _in_place(update: Update) -> None:
    """Refuse changes that a patch cannot make. PutIntegration would drop the integration responses."""
    desired, live = (as_answered(bag.get("Integration") or {}) for bag in (update.desired, update.live))
    differing = {name for name in {*desired, *live} if desired.get(name) != live.get(name)}
    lost = {name for name in differing & _INTEGRATION_TEXTS if live.get(name) and not desired.get(name)}
    fixed = sorted(lost | differing - _INTEGRATION_TEXTS - _INTEGRATION_LISTS)
    if fixed:
        raise UpdateFailed(f"{', '.join(fixed)} cannot be updated in place")


_PARTS: Final = {"restApiId": "{id.0}", "resourceId": "{id.1}", "httpMethod": "{id.2}"}
_AUTHORIZE = patched("UpdateMethod", _PARTS)
_METHOD = patched("UpdateMethod", _PARTS)
_INTEGRATION = patched("UpdateIntegration", _PARTS, check=_in_place)

METHOD = ResourceType(
    name="AWS::ApiGateway::Method",
    service="apigateway",
    lowercase=True,
    id_parts=3,
    gone=GONE,
    calls=(Call("GetMethod", _PARTS),),
    properties={
        "ApiKeyRequired": Prop(
            write=_METHOD,
            default=False,
            warn=Caution("the method can be called without an API key once it is deployed", becomes(False)),
            evidence="PutMethod reference",
        ),
        "AuthorizationScopes": Prop(
            write=_METHOD, unset=[], warn="the accepted token scopes change after the next deployment"
        ),
        "AuthorizationType": Prop(
            write=_AUTHORIZE,
            warn=Caution("anyone can call the method after the next deployment", becomes("NONE")),
        ),
        "AuthorizerId": Prop(read=_authorizer, write=_AUTHORIZE, send=as_is),
        "HttpMethod": Prop(kind=Kind.CASELESS, evidence=EXPERIENCE),
        "Integration": Prop(
            read=integration,
            write=_INTEGRATION,
            to="/",
            send=as_answered,
            warn="the change takes effect with the next deployment of the stage",
        ),
        "Integration.IntegrationResponses": Prop(
            kind=Kind.SET, evidence="Integration reference: a map by status code"
        ),
        "MethodResponses": Prop(
            read=method_responses,
            kind=Keyed(("StatusCode",)),
            evidence="Method reference: a map by status code",
        ),
        "OperationName": Prop(write=_METHOD, unset=""),
        "RequestModels": Prop(write=_METHOD, unset={}),
        "RequestParameters": Prop(write=_METHOD, unset={}),
        "RequestValidatorId": Prop(write=_METHOD, unset=""),
        "ResourceId": Prop(at="id.1"),
        "RestApiId": Prop(at="id.0"),
    },
    writes=(_AUTHORIZE, _METHOD, _INTEGRATION),
)
