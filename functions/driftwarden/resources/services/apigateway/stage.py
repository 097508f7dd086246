"""REST API stages."""

from dataclasses import replace
from functools import partial
from typing import Any, Final

from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.resources.services.apigateway.method_overrides import METHOD_OVERRIDES
from driftwarden.resources.services.apigateway.method_settings import (
    gains_zero_limit,
    read_method_settings,
    serialize_method_settings,
)
from driftwarden.resources.services.apigateway.shared import (
    NOT_FOUND_CODES,
    REST_API,
    build_arn,
    build_patch_write,
)
from driftwarden.resources.spec.attached_values import build_web_acl_field
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.converters import capitalize_keys, pick, tag_list, tag_map, to_request_value
from driftwarden.resources.spec.logged_values import LoggedValue
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty, by_direction
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import RequestBody, TagWrite

_LOG: Final = pick(DestinationArn="destinationArn", Format="format")
_CANARY: Final = capitalize_keys("stageVariableOverrides")
_CANARY_DEFAULTS: Final = {"percentTraffic": 0, "useStageCache": False, "stageVariableOverrides": {}}


_TAGS = TagWrite(
    "TagResource",
    "UntagResource",
    {"resourceArn": partial(build_arn, "/restapis/{props.RestApiId}/stages/{id}")},
    serialize_tags=tag_map,
    actions=("apigateway:PUT", "apigateway:DELETE"),
)
# One request, because related fields such as the log destination and format must be sent together.
_STAGE = build_patch_write("UpdateStage", {"restApiId": REST_API, "stageName": "{id}"})


def _remove_method_settings(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Remove each method's settings, as Terraform's aws_api_gateway_method_settings does."""
    keys = update.get("main.methodSettings", {})
    return {**request, "patchOperations": [{"op": "remove", "path": f"/{key}"} for key in keys]}


_REMOVE_METHOD_SETTINGS = replace(_STAGE, body=RequestBody.CUSTOM, finalize_request=_remove_method_settings)


def _list_open_caches(context: ResourceRead) -> list[str]:
    """List the methods for which any client can invalidate the cache (MethodSetting reference)."""
    settings = context.get("methodSettings", {})
    return [key for key, item in settings.items() if item.get("requireAuthorizationForCacheControl") is False]


STAGE = ParentType(
    name="AWS::ApiGateway::Stage",
    console_page="apigateway/main/apis/{props.RestApiId}/stages?api={props.RestApiId}",
    camel_case_api=True,
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetStage", {"restApiId": REST_API, "stageName": "{id}"}),),
    uncaptured=("Tags",),
    read_formats={"MethodSettings": 1},
    creation_marker="createdDate",
    logged_id_fields=("restApiId", "stageName"),
    logged_values=(LoggedValue("CreateDeployment", "DeploymentId", field="responseElements.id"),),
    non_schema_fields={
        "WebAclArn": build_web_acl_field("webAclArn"),
        "UnauthorizedCacheControl": WatchedField(_list_open_caches, empty=[], safe=([],)),
    },
    properties={
        "AccessLogSetting": Prop(
            _LOG,
            response_path="accessLogSettings",
            write=_STAGE,
            request_path="/accessLogSettings",
            serialize=lambda setting: {"format": "", **to_request_value(_LOG, setting)},
            unset=None,
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "CacheClusterEnabled": Prop(
            write=_STAGE,
            unset=False,
            warn=by_direction(
                changed="an empty cache is created, which takes minutes and incurs charges",
                removed="the cache is deleted, so all requests reach the backend",
            ),
            initial_value=False,
            evidence=RECORDED,
        ),
        "CacheClusterSize": Prop(write=_STAGE, warn="any cached responses are lost"),
        "CanarySetting": Prop(
            _CANARY,
            response_path="canarySettings",
            write=_STAGE,
            request_path="/canarySettings",
            serialize=lambda canary: {**_CANARY_DEFAULTS, **to_request_value(_CANARY, canary)},
            unset=None,
            warn=RevertWarning("a running canary release is stopped", becomes_empty),
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "ClientCertificateId": Prop(
            write=_STAGE, unset="", never_defaulted=True, evidence=SCHEMA_DESCRIPTION
        ),
        "DeploymentId": Prop(
            empty="",
            initial_value=UNKNOWN,
            write=_STAGE,
            unset=ABSENT,
            warn="the stage switches to the expected deployment of the API, which undoes any later release "
            "or rollback",
            refuse=RevertWarning(
                "the revert would unset the deployment, but a stage requires a deployment", becomes_empty
            ),
            evidence="Stage reference",
        ),
        "Description": Prop(empty="", write=_STAGE),
        "DocumentationVersion": Prop(write=_STAGE, unset=""),
        "MethodSettings": Prop(
            read=read_method_settings,
            titles=(("the stage rejects requests", gains_zero_limit),),
            write=_STAGE,
            remove=_REMOVE_METHOD_SETTINGS,
            request_path="/",
            serialize=serialize_method_settings,
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "RestApiId": Prop(response_path="props.RestApiId"),
        "StageName": Prop(),
        "Tags": Prop(tag_list, write=_TAGS),
        "TracingEnabled": Prop(write=_STAGE, unset=False, initial_value=False, evidence=RECORDED),
        "Variables": Prop(write=_STAGE, unset={}, never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
    },
    children=(METHOD_OVERRIDES,),
)
