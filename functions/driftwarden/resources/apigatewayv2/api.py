"""HTTP and WebSocket APIs and their stages."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT, UNKNOWN
from driftwarden.resources.apigatewayv2.shared import API_ID, GONE, emptied, only_if
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import tag_list, tag_map
from driftwarden.resources.spec import By, Call, Prop, ResourceType, Tags, Write, as_is


def _declared_deployment(reading: Reading) -> Any:
    """Read the deployment id only if it is declared, because auto-deploy keeps changing it."""
    return reading.get("main.DeploymentId") if "DeploymentId" in reading.properties else ABSENT


def _arn(reading: Reading, path: str) -> str:
    """Build an API Gateway ARN, which the API does not return. It has no account id."""
    from botocore.session import get_session

    partition = get_session().get_partition_for_region(reading.region)
    return f"arn:{partition}:apigateway:{reading.region}::{path}"


def _tags(arn: Callable[[Reading], str]) -> Tags:
    actions = ("apigateway:POST", "apigateway:DELETE")
    return Tags("TagResource", "UntagResource", {"ResourceArn": arn}, pairs=tag_map, actions=actions)


_API = Write("UpdateApi", {"ApiId": "{id}"})
_DELETE_CORS_CONFIGURATION = Write("DeleteCorsConfiguration", {"ApiId": "{id}"})
_API_TAGS = _tags(lambda reading: _arn(reading, f"/apis/{reading.id}"))

API = ResourceType(
    name="AWS::ApiGatewayV2::Api",
    service="apigatewayv2",
    gone=GONE,
    calls=(Call("GetApi", {"ApiId": "{id}"}),),
    properties={
        "ApiKeySelectionExpression": Prop(
            read=only_if("ProtocolType", "WEBSOCKET", "ApiKeySelectionExpression"), write=_API, send=as_is
        ),
        "CorsConfiguration": Prop(
            read=only_if("ProtocolType", "HTTP", "CorsConfiguration", {}),
            write=_API,
            remove=_DELETE_CORS_CONFIGURATION,
            send=as_is,
            warn="the web origins that can call the API change",
        ),
        "Description": Prop(empty="", write=_API),
        "DisableExecuteApiEndpoint": Prop(
            write=_API, unset=False, warn=Caution("the default endpoint is enabled", becomes(False))
        ),
        "IpAddressType": Prop(write=_API),
        "Name": Prop(empty="", filled=UNKNOWN, write=_API, unset=ABSENT, evidence="ImportApi reference"),
        "ProtocolType": Prop(),
        "RouteSelectionExpression": Prop(
            read=only_if("ProtocolType", "WEBSOCKET", "RouteSelectionExpression"), write=_API, send=as_is
        ),
        "Tags": Prop(tag_list, empty=[], write=_API_TAGS),
        "Version": Prop(write=_API, unset=""),
    },
    writes=(_API, _DELETE_CORS_CONFIGURATION, _API_TAGS),
)


def _reset_routes(update: Update) -> None:
    """Delete all settings of routes with extra settings; the API cannot remove just one."""
    desired, live = (bag.get("RouteSettings") or {} for bag in (update.desired, update.live))
    for route, settings in sorted(live.items()):
        if settings.keys() - desired.get(route, {}).keys():
            update.call("DeleteRouteSettings", {**update.fill(_STAGE_NAMED), "RouteKey": route}, done=GONE)


def _chooses_deployment(update: Update) -> None:
    if "DeploymentId" in update.drifted and update.wanted("AutoDeploy") is True:
        raise UpdateFailed("the stage deploys automatically, so its deployment cannot be chosen")


_STAGE_NAMED: Final = {"ApiId": API_ID, "StageName": "{id}"}
_STAGE_TAGS = _tags(lambda reading: _arn(reading, f"/apis/{reading.fill(API_ID)}/stages/{reading.id}"))
_NO_LOGS = Write("DeleteAccessLogSettings", _STAGE_NAMED)
_NO_SETTINGS = By(_reset_routes, ("DeleteRouteSettings",))
_STAGE = Write("UpdateStage", _STAGE_NAMED, check=_chooses_deployment, complete=emptied("StageVariables"))

STAGE = ResourceType(
    name="AWS::ApiGatewayV2::Stage",
    service="apigatewayv2",
    gone=GONE,
    calls=(Call("GetStage", _STAGE_NAMED),),
    properties={
        "AccessLogSettings": Prop(write=_STAGE, remove=_NO_LOGS),
        "ApiId": Prop(at="props.ApiId"),
        "AutoDeploy": Prop(empty=False, write=_STAGE),
        "ClientCertificateId": Prop(write=_STAGE, unset=""),
        "DefaultRouteSettings": Prop(write=_STAGE, unset={"DetailedMetricsEnabled": False}),
        "DeploymentId": Prop(
            read=_declared_deployment,
            write=_STAGE,
            send=as_is,
            warn="later deployments are rolled back",
            refuse=Caution("a stage requires a deployment", lambda desired, _: not desired),
            rewritten="auto-deploy creates a new deployment on every change",
            evidence="CreateStage reference: autoDeploy",
        ),
        "Description": Prop(empty="", write=_STAGE),
        "RouteSettings": Prop(write=(_NO_SETTINGS, _STAGE)),
        "StageName": Prop(),
        "StageVariables": Prop(write=_STAGE, unset={}),
        "Tags": Prop(tag_map, write=_STAGE_TAGS),
    },
    writes=(_NO_LOGS, _NO_SETTINGS, _STAGE, _STAGE_TAGS),
)
