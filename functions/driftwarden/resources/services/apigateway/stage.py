"""REST API stages.

GetStage returns method settings under keys of the form `PATH/METHOD`, in which `~1` stands for a slash. If
the template has `MethodSettings`, that property compares only the declared fields, and other changes are
reported as added children, `MethodOverrides`. If it has none, the property holds all live settings.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

from driftwarden.core.model import ABSENT, UNKNOWN, SeverityLevel
from driftwarden.resources.services.apigateway.shared import (
    NOT_FOUND_CODES,
    REST_API,
    build_arn,
    build_patch_write,
)
from driftwarden.resources.spec.children import Child, ChildCollection, ChildRead, ParentType, Removal
from driftwarden.resources.spec.converters import (
    capitalize_keys,
    pick,
    tag_list,
    tag_map,
    to_camel_case,
    to_request_value,
)
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.sources import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty
from driftwarden.resources.spec.writes import RequestBody, TagWrite, Write


def _read_method_settings(context: ResourceRead) -> Any:
    """Read only the declared settings, if there are any; AWS returns every setting for each method."""
    responses = context.get("main.methodSettings", {})
    declared = context.properties.get("MethodSettings")
    if not isinstance(declared, list) or not declared:
        return [
            _read_method_setting(_build_entry_with_all_settings(key), responses) for key in responses
        ] or ABSENT
    return [_read_method_setting(entry, responses) for entry in declared]


def _build_entry_with_all_settings(key: str) -> dict[str, Any]:
    path, _, method = key.rpartition("/")
    return {"ResourcePath": f"/{path}", "HttpMethod": method, **dict.fromkeys(SETTINGS)}


def _build_method_key(declared: Mapping[str, Any]) -> tuple[str, str]:
    """Return a setting's (path, method) key. `~1` is the root and `*/*` means all methods."""
    path = declared.get("ResourcePath", "/*")
    method = declared.get("HttpMethod", "*")
    if path == "/":
        return "~1", method
    return path.removeprefix("/"), method


def _read_method_setting(declared: Mapping[str, Any], responses: Mapping[str, Any]) -> dict[str, Any]:
    response = responses.get("/".join(_build_method_key(declared)), {})
    setting = {name: declared[name] for name in ("ResourcePath", "HttpMethod") if name in declared}
    for name in declared.keys() - setting.keys():
        value = response.get(to_camel_case(name))
        if value is not None:
            setting[name] = value
    return setting


SETTINGS: Final = {
    "LoggingLevel": ("logging", "loglevel"),
    "DataTraceEnabled": ("logging", "dataTrace"),
    "MetricsEnabled": ("metrics", "enabled"),
    "ThrottlingBurstLimit": ("throttling", "burstLimit"),
    "ThrottlingRateLimit": ("throttling", "rateLimit"),
    "CachingEnabled": ("caching", "enabled"),
    "CacheTtlInSeconds": ("caching", "ttlInSeconds"),
    "CacheDataEncrypted": ("caching", "dataEncrypted"),
}
"""The method settings, with the last two segments of their patch paths."""


def _serialize_method_settings(settings: list[Mapping[str, Any]]) -> dict[str, Any]:
    """Nest settings by resource, method and category, as patch paths do."""
    result: dict[str, Any] = {}
    for entry in settings:
        path, method = _build_method_key(entry)
        kinds = result.setdefault(path.replace("~1", "/"), {}).setdefault(method, {})
        for name, (kind, field) in SETTINGS.items():
            if entry.get(name) not in (None, ""):
                kinds.setdefault(kind, {})[field] = entry[name]
    return result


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

_GET_STAGE = Call(
    "GetStage",
    {"restApiId": REST_API, "stageName": "{id}"},
    cached_path="main",
    # Otherwise the MethodSettings property has all settings.
    when=lambda read: bool(read.properties.get("MethodSettings")) and read.record.provisioned_by != "cc-api",
)
_SWITCHED_OFF: Final = {
    "CachingEnabled": False,
    "DataTraceEnabled": False,
    "LoggingLevel": "OFF",
    "MetricsEnabled": False,
}
ALL_METHODS: Final = "*/*"


def normalize_method_key(key: str) -> str:
    """Return a key of GetStage's `methodSettings` without escapes and leading slashes."""
    return key.replace("~1", "/").lstrip("/")


def identify_method_setting(declared: Mapping[str, Any]) -> str:
    """Return the normalized key of a declared method setting."""
    return normalize_method_key("/".join(_build_method_key(declared)))


def _list_overrides(read: ChildRead) -> Iterator[Child]:
    """Yield the settings of undeclared methods, and undeclared features that are on for declared ones.

    A feature that has the same value for all methods is inherited, and is not reported for the method. Each
    child carries `undo`, the patch operation that removes it.
    """
    live = (read.fetch(_GET_STAGE) or {}).get("methodSettings", {})
    declared: dict[str, Any] = {ALL_METHODS: {}}
    for setting in read.properties.get("MethodSettings") or ():
        declared[identify_method_setting(setting)] = setting

    for key, settings in live.items():
        entry = declared.get(normalize_method_key(key))
        if entry is None:
            yield {"path": key, **settings, "undo": {"op": "remove", "path": f"/{key}"}}
            continue
        for name, off in _SWITCHED_OFF.items():
            field = to_camel_case(name)
            path = "/".join((key, *SETTINGS[name]))
            inherited = off
            if key != ALL_METHODS:
                inherited = live.get(ALL_METHODS, {}).get(field)
            if name not in entry and settings.get(field, off) not in (off, inherited):
                # A patch value is text: "OFF" for the logging level, and "false" for the flags.
                undo = {"op": "replace", "path": f"/{path}", "value": off or "false"}
                yield {"path": path, field: settings[field], "undo": undo}


_OVERRIDES = ChildCollection(
    name="MethodOverrides",
    calls=(_GET_STAGE,),
    list_children=_list_overrides,
    identity="path",
    omit=("undo",),
    created_by="UpdateStage",
    level=SeverityLevel.MEDIUM,
    effect="An added method setting changes logging, caching or throttling",
    removal=Removal(
        Write(
            "UpdateStage", {"restApiId": REST_API, "stageName": "{id}", "patchOperations": ["{child.undo}"]}
        ),
        resources=("arn:{partition}:apigateway:{region}::/restapis/{props.RestApiId}/stages/{id}",),
        warning="the method returns to its default logging, caching or throttling",
        allows_bulk_revert=True,
    ),
)

STAGE = ParentType(
    name="AWS::ApiGateway::Stage",
    console_page="apigateway/main/apis/{props.RestApiId}/stages?api={props.RestApiId}",
    camel_case_api=True,
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetStage", {"restApiId": REST_API, "stageName": "{id}"}),),
    uncaptured=("Tags",),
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
            write=_STAGE, unset=False, warn="the cache is flushed and takes minutes to update"
        ),
        "CacheClusterSize": Prop(write=_STAGE, warn="the cache is flushed and takes minutes to update"),
        "CanarySetting": Prop(
            _CANARY,
            response_path="canarySettings",
            write=_STAGE,
            request_path="/canarySettings",
            serialize=lambda canary: {**_CANARY_DEFAULTS, **to_request_value(_CANARY, canary)},
            unset=None,
            warn=RevertWarning("a running canary ends", becomes_empty),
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
            warn="later deployments are rolled back",
            refuse=RevertWarning("a stage requires a deployment", becomes_empty),
            evidence="Stage reference",
        ),
        "Description": Prop(empty="", write=_STAGE),
        "DocumentationVersion": Prop(write=_STAGE, unset=""),
        "MethodSettings": Prop(
            read=_read_method_settings,
            write=_STAGE,
            remove=_REMOVE_METHOD_SETTINGS,
            request_path="/",
            serialize=_serialize_method_settings,
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "RestApiId": Prop(response_path="props.RestApiId"),
        "StageName": Prop(),
        "Tags": Prop(tag_list, write=_TAGS),
        "TracingEnabled": Prop(write=_STAGE, unset=False),
        "Variables": Prop(write=_STAGE, unset={}, never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
    },
    children=(_OVERRIDES,),
)
