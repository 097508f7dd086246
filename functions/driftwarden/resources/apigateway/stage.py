"""REST API stages."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.model import ABSENT, UNKNOWN
from driftwarden.resources.apigateway.shared import GONE, REST_API, patched
from driftwarden.resources.caution import Caution
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import back, capitalised, pick, tag_list, tag_map
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags


def _method_settings(reading: Reading) -> Any:
    """Read only the declared settings; AWS returns every setting for each method."""
    answers = reading.get("main.methodSettings", {})
    declared = reading.properties.get("MethodSettings")
    if not isinstance(declared, list) or not declared:
        return ABSENT
    return [_method_setting(entry, answers) for entry in declared]


def _method_key(declared: Mapping[str, Any]) -> tuple[str, str]:
    """Return a setting's (path, method) key. `~1` is the root and `*/*` means all methods."""
    path = declared.get("ResourcePath", "/*")
    return "~1" if path == "/" else path.removeprefix("/"), declared.get("HttpMethod", "*")


def _method_setting(declared: Mapping[str, Any], answers: Mapping[str, Any]) -> dict[str, Any]:
    answer = answers.get("/".join(_method_key(declared)), {})
    setting = {name: declared[name] for name in ("ResourcePath", "HttpMethod") if name in declared}
    for name in declared.keys() - setting.keys():
        value = answer.get(f"{name[0].lower()}{name[1:]}")
        if value is not None:
            setting[name] = value
    return setting


_SETTINGS: Final = {
    "LoggingLevel": ("logging", "loglevel"),
    "DataTraceEnabled": ("logging", "dataTrace"),
    "MetricsEnabled": ("metrics", "enabled"),
    "ThrottlingBurstLimit": ("throttling", "burstLimit"),
    "ThrottlingRateLimit": ("throttling", "rateLimit"),
    "CachingEnabled": ("caching", "enabled"),
    "CacheTtlInSeconds": ("caching", "ttlInSeconds"),
    "CacheDataEncrypted": ("caching", "dataEncrypted"),
}


def _by_method(settings: list[Mapping[str, Any]]) -> dict[str, Any]:
    """Nest settings by resource, method and category, as patch paths do."""
    made: dict[str, Any] = {}
    for entry in settings:
        path, method = _method_key(entry)
        kinds = made.setdefault(path.replace("~1", "/"), {}).setdefault(method, {})
        for name, (kind, member) in _SETTINGS.items():
            if entry.get(name) not in (None, ""):
                kinds.setdefault(kind, {})[member] = entry[name]
    return made


_LOG: Final = pick(DestinationArn="destinationArn", Format="format")
_CANARY: Final = capitalised("stageVariableOverrides")
_PLAIN_CANARY: Final = {"percentTraffic": 0, "useStageCache": False, "stageVariableOverrides": {}}


def _arn(reading: Reading) -> str:
    """Build the stage ARN, which the API does not return. It has no account id."""
    from botocore.session import get_session

    partition = get_session().get_partition_for_region(reading.region)
    api = reading.fill(REST_API)
    return f"arn:{partition}:apigateway:{reading.region}::/restapis/{api}/stages/{reading.id}"


_TAGS = Tags(
    "TagResource",
    "UntagResource",
    {"resourceArn": _arn},
    pairs_at="tags",
    keys_at="tagKeys",
    pairs=tag_map,
    actions=("apigateway:PUT", "apigateway:DELETE"),
)
# One request, because related fields such as the log destination and format must be sent together.
_STAGE = patched("UpdateStage", {"restApiId": REST_API, "stageName": "{id}"})

STAGE = ResourceType(
    name="AWS::ApiGateway::Stage",
    service="apigateway",
    lowercase=True,
    gone=GONE,
    calls=(Call("GetStage", {"restApiId": REST_API, "stageName": "{id}"}),),
    properties={
        "AccessLogSetting": Prop(
            _LOG,
            at="accessLogSettings",
            write=_STAGE,
            to="/accessLogSettings",
            send=lambda setting: {"format": "", **back(_LOG, setting)},
            unset=None,
        ),
        "CacheClusterEnabled": Prop(
            write=_STAGE, unset=False, warn="the cache is flushed and takes minutes to update"
        ),
        "CacheClusterSize": Prop(write=_STAGE, warn="the cache is flushed and takes minutes to update"),
        "CanarySetting": Prop(
            _CANARY,
            at="canarySettings",
            write=_STAGE,
            to="/canarySettings",
            send=lambda canary: {**_PLAIN_CANARY, **back(_CANARY, canary)},
            unset=None,
            warn=Caution("a running canary ends", lambda desired, _: not desired),
        ),
        "ClientCertificateId": Prop(write=_STAGE, unset=""),
        "DeploymentId": Prop(
            empty="",
            filled=UNKNOWN,
            write=_STAGE,
            unset=ABSENT,
            warn="later deployments are rolled back",
            refuse=Caution("a stage requires a deployment", lambda desired, _: not desired),
            evidence="Stage reference",
        ),
        "Description": Prop(empty="", write=_STAGE),
        "DocumentationVersion": Prop(write=_STAGE, unset=""),
        "MethodSettings": Prop(read=_method_settings, write=_STAGE, to="/", send=_by_method),
        "RestApiId": Prop(at="props.RestApiId"),
        "StageName": Prop(),
        "Tags": Prop(tag_list, write=_TAGS),
        "TracingEnabled": Prop(write=_STAGE, unset=False),
        "Variables": Prop(write=_STAGE, unset={}),
    },
    writes=(_STAGE, _TAGS),
)
