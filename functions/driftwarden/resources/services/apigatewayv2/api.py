"""HTTP and WebSocket APIs and their stages."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.resources.services.apigateway.shared import build_arn
from driftwarden.resources.services.apigatewayv2.children import API_CHILDREN
from driftwarden.resources.services.apigatewayv2.definition import DEFINITION
from driftwarden.resources.services.apigatewayv2.shared import (
    API_ID,
    NOT_FOUND_CODES,
    clear_extra_keys,
    require_deployment,
)
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import ERROR_MESSAGE, LIVE_REVERT, RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.controllers import accept_if
from driftwarden.resources.spec.converters import tag_list, tag_map
from driftwarden.resources.spec.dependencies import Dependency
from driftwarden.resources.spec.iam_actions import LOG_DELIVERY
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_list
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.variants import KindProperty
from driftwarden.resources.spec.warnings import RevertWarning, becomes, becomes_empty
from driftwarden.resources.spec.writes import CustomWrite, TagWrite, Write, as_is


def _read_deployment_id(context: ResourceRead) -> Any:
    """Read the deployment id only if it is declared, because auto-deploy keeps changing it."""
    if "DeploymentId" not in context.properties:
        return ABSENT
    return context.get("main.DeploymentId")


def _build_tag_write(path: str) -> TagWrite:
    params = {"ResourceArn": partial(build_arn, path)}
    actions = ("apigateway:POST", "apigateway:DELETE")
    return TagWrite("TagResource", "UntagResource", params, serialize_tags=tag_map, actions=actions)


_API = Write("UpdateApi", {"ApiId": "{id}"})
_API_TAGS = _build_tag_write("/apis/{id}")


def _normalize_route_selection(api: Mapping[str, Any]) -> Any:
    """An HTTP API has only one expression, which AWS documents with braces and returns without them."""
    if api.get("ProtocolType") == "HTTP":
        return "$request.method $request.path"
    return api.get("RouteSelectionExpression")


_PROTOCOL = KindProperty("ProtocolType", ("HTTP", "WEBSOCKET"))

API = ParentType(
    name="AWS::ApiGatewayV2::Api",
    deploy_inputs=("FailOnWarnings",),
    attributes={"ApiEndpoint": "https://{id}.execute-api.{region}.{suffix}"},
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetApi", {"ApiId": "{id}"}),),
    children=API_CHILDREN,
    expansions=(DEFINITION,),
    read_formats={
        "ApiKeySelectionExpression": 1,
        "CorsConfiguration": 1,
        "RouteSelectionExpression": 1,
        "Version": 1,
    },
    properties={
        "ApiKeySelectionExpression": _PROTOCOL.build_prop(
            "ApiKeySelectionExpression", "WEBSOCKET", write=_API
        ),
        "CorsConfiguration": _PROTOCOL.build_prop(
            "CorsConfiguration",
            "HTTP",
            omitted={},
            write=_API,
            remove=Write("DeleteCorsConfiguration", {"ApiId": "{id}"}),
            effect="the web origins that can call the API change",
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "Description": Prop(empty="", write=_API),
        "DisableExecuteApiEndpoint": Prop(
            write=_API,
            unset=False,
            warn=RevertWarning(
                "the revert enables the default execute-api endpoint, so clients can call the API without a "
                "custom domain",
                becomes(False),
            ),
        ),
        "IpAddressType": Prop(write=_API),
        "Name": Prop(
            empty="", initial_value=UNKNOWN, write=_API, unset=ABSENT, evidence="ImportApi reference"
        ),
        "ProtocolType": Prop(),
        "RouteSelectionExpression": _PROTOCOL.build_prop(
            "RouteSelectionExpression",
            "WEBSOCKET",
            write=_API,
            normalize=_normalize_route_selection,
            evidence=RECORDED,
        ),
        "Tags": Prop(tag_list, empty=[], write=_API_TAGS),
        "Version": Prop(
            write=_API,
            unset="",
            never_defaulted=True,
            inherited_from=("DefinedRoutes",),
            evidence="ImportApi reference: only a definition supplies a version",
        ),
    },
    dependencies=(
        Dependency(
            ("CorsConfiguration.AllowCredentials",),
            on=("CorsConfiguration.AllowOrigins",),
            when=lambda api: "*" in get_list(api, "CorsConfiguration.AllowOrigins"),
            reason="it cannot be combined with the origin *",
            value=False,
            evidence=ERROR_MESSAGE,
        ),
    ),
    follow_up=require_deployment("Description", "IpAddressType", "Name", "Stages", "Tags", "Version"),
    update_handler=UpdateHandler(
        not_resent=("BasePath", "Body", "BodyS3Location", "FailOnWarnings"),
        evidence="registry schema: they are the input of an import, which defines the API's routes",
    ),
)


def _reset_routes(update: ResourceUpdate) -> None:
    """Delete all settings of routes with extra settings; the API cannot remove just one."""
    desired, live = update.get_values("RouteSettings", {})
    for route, settings in sorted(live.items()):
        if settings.keys() - desired.get(route, {}).keys():
            update.call(
                "DeleteRouteSettings",
                {**update.fill(_STAGE_ID_PARAMS), "RouteKey": route},
                already_applied_codes=NOT_FOUND_CODES,
            )


def _check_not_auto_deployed(update: CheckedUpdate) -> None:
    if "DeploymentId" in update.drifted and update.get_desired("AutoDeploy") is True:
        raise UpdateFailed("the stage has AutoDeploy enabled, so its DeploymentId cannot be set")


_STAGE_ID_PARAMS: Final = {"ApiId": API_ID, "StageName": "{id}"}
_STAGE_TAGS = _build_tag_write("/apis/{props.ApiId}/stages/{id}")
_DELETE_ACCESS_LOGS = Write("DeleteAccessLogSettings", _STAGE_ID_PARAMS)
_RESET_ROUTE_SETTINGS = CustomWrite(_reset_routes, ("DeleteRouteSettings",))
_STAGE = Write(
    "UpdateStage",
    _STAGE_ID_PARAMS,
    check=_check_not_auto_deployed,
    finalize_request=clear_extra_keys("StageVariables"),
)

# UpdateStage merges the default route settings, and a limit of 0 rejects all requests (cdkd's provider).
_THROTTLING_LIMIT: Final = Prop(
    refuse=RevertWarning("a stage's throttling limit cannot be unset", becomes_empty),
    titles=(("the stage rejects requests", becomes(0)),),
)

STAGE = ResourceType(
    name="AWS::ApiGatewayV2::Stage",
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetStage", _STAGE_ID_PARAMS),),
    uncaptured=("Tags",),
    creation_marker="CreatedDate",
    properties={
        "AccessLogSettings": Prop(
            dependent_actions=LOG_DELIVERY,
            write=_STAGE,
            remove=_DELETE_ACCESS_LOGS,
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "ApiId": Prop(response_path="props.ApiId"),
        "AutoDeploy": Prop(empty=False, write=_STAGE),
        "ClientCertificateId": Prop(write=_STAGE, unset=""),
        "DefaultRouteSettings": Prop(write=_STAGE, unset={"DetailedMetricsEnabled": False}),
        "DefaultRouteSettings.DetailedMetricsEnabled": Prop(initial_value=False, evidence=RECORDED),
        "DefaultRouteSettings.LoggingLevel": Prop(initial_value="OFF", evidence=RECORDED),
        "DefaultRouteSettings.ThrottlingBurstLimit": replace(
            _THROTTLING_LIMIT, never_defaulted=True, evidence=RECORDED
        ),
        "DefaultRouteSettings.ThrottlingRateLimit": replace(
            _THROTTLING_LIMIT, never_defaulted=True, evidence=RECORDED
        ),
        "DeploymentId": Prop(
            read=_read_deployment_id,
            write=_STAGE,
            serialize=as_is,
            warn="the stage switches to the expected deployment of the API, which undoes any later release "
            "or rollback",
            refuse=RevertWarning(
                "the revert would unset the deployment, but a stage requires a deployment", becomes_empty
            ),
            rewritten_reason="auto-deploy creates a new deployment on every change",
            evidence="CreateStage reference: autoDeploy",
            controlled_by=accept_if(lambda value: value.is_enabled("AutoDeploy")),
            survives_deploy=True,
        ),
        # UpdateStage ignores an empty description (cdkd's provider).
        "Description": Prop(empty="", write=_STAGE, unset=ABSENT),
        "RouteSettings": Prop(
            write=(_RESET_ROUTE_SETTINGS, _STAGE), never_defaulted=True, evidence=SCHEMA_DESCRIPTION
        ),
        "StageName": Prop(),
        "StageVariables": Prop(write=_STAGE, unset={}, never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "Tags": Prop(tag_map, write=_STAGE_TAGS),
    },
    writes=(_DELETE_ACCESS_LOGS, _RESET_ROUTE_SETTINGS, _STAGE, _STAGE_TAGS),
    update_handler=UpdateHandler(
        # The handler sends the deployment id, which a stage with `AutoDeploy` rejects.
        service_properties=(
            "AccessLogSettings",
            "AutoDeploy",
            "ClientCertificateId",
            "DefaultRouteSettings",
            "DeploymentId",
            "Description",
            "RouteSettings",
            "StageVariables",
            "Tags",
        ),
        service_id="{id.1}",
        evidence=LIVE_REVERT,
    ),
)
