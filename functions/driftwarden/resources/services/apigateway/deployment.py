"""REST API deployments, and the stage that their `StageName` creates.

That stage is not a resource of the stack, so it is compared as a synthetic property of the deployment:

    {"DefinedStages": {"prod": {"DeploymentId": "abc123", "TracingEnabled": True}}}

`_expand_stage` builds the expected value from `StageName` and `StageDescription`, and `_read_stages` builds
the live one from GetStage. The live value has the fields that are expected, and others only if they differ
from their defaults. In the tables of defaults, None means "not set".
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ABSENT, Properties
from driftwarden.core.property_paths import get_value, replace_value
from driftwarden.core.unknown_values import is_hidden
from driftwarden.resources.services.apigateway.method_settings import (
    ALL_METHODS,
    METHOD_SETTINGS,
    identify_method_setting,
    normalize_method_key,
)
from driftwarden.resources.services.apigateway.shared import NOT_FOUND_CODES, REST_API
from driftwarden.resources.spec.children import ChildRead, ParentType
from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.converters import capitalize_keys
from driftwarden.resources.spec.expansion import DefinedChildren, Expansion, ExpansionInput
from driftwarden.resources.spec.follow_ups import find_referrers
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import mapping_or_empty
from driftwarden.resources.spec.tags import is_aws_managed_tag

_TYPE_NAME: Final = "AWS::ApiGateway::Deployment"
_GET_STAGE = Call("GetStage", {"restApiId": REST_API})
# The keys inside these four maps are chosen by users, so they keep their case.
_capitalize_fields: Final = capitalize_keys("methodSettings", "stageVariableOverrides", "tags", "variables")
_STAGE_DEFAULTS: Final = {
    **dict.fromkeys(("AccessLogSetting", "ClientCertificateId", "Description", "DocumentationVersion")),
    **dict.fromkeys(("CanarySetting", "MethodSettings", "Tags", "Variables")),
    "CacheClusterEnabled": False,
    "TracingEnabled": False,
}
_METHOD_SETTING_DEFAULTS: Final = {
    **dict.fromkeys(("CacheDataEncrypted", "CachingEnabled", "DataTraceEnabled", "MetricsEnabled"), False),
    "CacheTtlInSeconds": 300,
    "LoggingLevel": "OFF",
}
_MIN_THROTTLING_QUOTA: Final = 1250
"""Throttling limits default to the account's quota, which is at least this (API Gateway quotas)."""
_CANARY_DEFAULTS: Final = {"PercentTraffic": 0, "StageVariableOverrides": None, "UseStageCache": False}


def _drop_unset(fields: Properties) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value not in (None, "", [], {})}


def _index_by_key(items: Any, key: Callable[[Properties], str]) -> dict[str, Properties]:
    """Return list elements by key. Raises ValueUnavailable if an element or its key is not known."""
    if isinstance(items, list) and all(isinstance(item, dict) and not is_hidden(key(item)) for item in items):
        return {key(item): item for item in items}
    raise ValueUnavailable("a tag or method setting of StageDescription is masked or unknown")


def _expand_method_settings(description: Properties) -> dict[str, Any]:
    """Return the settings of a `StageDescription` by method. Those at its top level apply to all methods."""
    entries = _index_by_key(description.get("MethodSettings", []), identify_method_setting)
    entries[ALL_METHODS] = {**description, **entries.get(ALL_METHODS, {})}

    settings = {}
    for key, entry in entries.items():
        settings[key] = _drop_unset({name: entry.get(name) for name in METHOD_SETTINGS})
    return _drop_unset(settings)


def _expand_stage(source: ExpansionInput) -> Properties:
    """Return the expected `DefinedStages`, or `{}` if the stack declares the stage as a resource."""
    record = source.record
    declared = source.record.properties
    name = declared["StageName"]
    api = str(declared.get("RestApiId"))
    fields = declared.get("StageDescription") or {}
    if is_hidden(name) or not isinstance(fields, dict):
        raise ValueUnavailable("the stage's name or description is a reference, masked or unknown")

    stages = find_referrers(source.stack, "AWS::ApiGateway::Stage", "RestApiId", api)
    if any(stage.properties.get("StageName") == name for stage in stages):
        return {}  # That resource is compared instead.

    stage = {key: value for key, value in fields.items() if key not in METHOD_SETTINGS}
    stage["MethodSettings"] = _expand_method_settings(fields)
    tags = _index_by_key(fields.get("Tags", []), lambda tag: str(tag.get("Key")))
    stage["Tags"] = {key: tag.get("Value", "") for key, tag in tags.items()}
    if str(fields.get("CacheClusterEnabled")).lower() != "true":
        stage.pop("CacheClusterSize", None)
    # A canary deployment leaves the stage on its earlier deployment (CreateDeployment reference), so only
    # other deployments expect the stage to point to them.
    if "DeploymentCanarySettings" not in declared:
        # The physical id is the deployment's id, which may be joined to the API's id with "|".
        stage["DeploymentId"] = next(part for part in record.physical_id.split("|") if part != api)
    return {"DefinedStages": {str(name): _drop_unset(stage)}}


def _select_compared_fields(live: Properties, expected: Any, defaults: Properties) -> dict[str, Any]:
    """Return the expected fields, and the others that differ from their defaults."""
    changed = [name for name, default in defaults.items() if live.get(name, default) != default]
    names = (*mapping_or_empty(expected), *changed)
    return _drop_unset({name: live.get(name, defaults.get(name)) for name in names})


def _is_edited(name: str, value: Any, inherited: Properties) -> bool:
    """Return whether an undeclared method setting is neither a default nor that of all methods."""
    if value == inherited.get(name):
        return False
    if name in _METHOD_SETTING_DEFAULTS:
        return bool(value != _METHOD_SETTING_DEFAULTS[name])
    # The other settings are throttling limits. A high one may be the account's quota, so it does not count.
    return bool(0 <= value < _MIN_THROTTLING_QUOTA)


def _read_method_settings(response: Properties, expected: Properties) -> dict[str, Any]:
    """Return, by method, the live settings that are declared or were edited."""
    live = {normalize_method_key(key): _capitalize_fields(settings) for key, settings in response.items()}
    found: dict[str, dict[str, Any]] = {}
    for key in {**expected, **live}:
        settings = _METHOD_SETTING_DEFAULTS | live.get(key, {})
        inherited = {}
        if key != ALL_METHODS:
            inherited = live.get(ALL_METHODS, {})

        found[key] = {}
        for name in METHOD_SETTINGS:
            if name not in settings:
                continue
            if name in expected.get(key, ()) or _is_edited(name, settings[name], inherited):
                found[key][name] = settings[name]
    return _drop_unset(found)


def _drop_automatic_tags(read: ChildRead, live: Properties, declared: Properties) -> dict[str, Any]:
    """Return the live tags without those of AWS and of the stack, unless the stage declares them."""
    tags = {}
    for key, value in live.items():
        is_automatic = is_aws_managed_tag(key, read.record) or key in read.record.stack_tags
        if key in declared or not is_automatic:
            tags[key] = value
    return tags


def _read_stages(read: ChildRead, expected: Properties) -> Properties:
    """Return `{name: live fields}` for the one expected stage, or `{}` if it does not exist."""
    ((name, stage),) = expected.items()
    if not (response := read.fetch(_GET_STAGE, stageName=name)):
        return {}

    live = _capitalize_fields(response)
    declared_tags = stage.get("Tags", {})
    live["AccessLogSetting"] = live.get("AccessLogSettings")
    live["MethodSettings"] = _read_method_settings(
        live.get("MethodSettings", {}), stage.get("MethodSettings", {})
    )
    live["Tags"] = _drop_automatic_tags(read, live.get("Tags", {}), declared_tags)

    # A canary deployment creates a canary itself, which is compared only if `StageDescription` declares one.
    canary = live.get("CanarySettings")
    is_canary_deployment = "DeploymentId" not in stage  # `_expand_stage` omits it for those.
    if canary and (not is_canary_deployment or "CanarySetting" in stage):
        live["CanarySetting"] = _select_compared_fields(canary, stage.get("CanarySetting"), _CANARY_DEFAULTS)
    return {name: _select_compared_fields(live, stage, _STAGE_DEFAULTS)}


def _follow_other_deployments(value: ControlledValue) -> Any:
    """Return the expected stage, with the live `DeploymentId` if a stack declares that deployment for it.

    Several stacks can deploy to one stage, as with a shared API. It then serves the latest deployment.
    """
    name = next(iter(mapping_or_empty(value.expected)), "")
    path = (name, "DeploymentId")
    live = get_value(value.actual, path)
    if live in (ABSENT, get_value(value.expected, path)):
        return value.expected

    for deployment in value.all_stacks.find_by_type(_TYPE_NAME):
        if live in deployment.physical_id.split("|") and deployment.properties.get("StageName") == name:
            return replace_value(value.expected, path, live)
    return value.expected


_STAGE = Expansion(
    sources=("StageName",),
    options=("StageDescription",),
    expand=_expand_stage,
    children={
        "DefinedStages": DefinedChildren(
            resource_type="AWS::ApiGateway::Stage",
            calls=(_GET_STAGE,),
            read=_read_stages,
            advice="only a new deployment writes the stage; restore it with `aws apigateway create-stage` "
            "or `update-stage`, or give this resource a new logical id and deploy",
            controlled_by=_follow_other_deployments,
        )
    },
)

DEPLOYMENT = ParentType(
    name=_TYPE_NAME,
    camel_case_api=True,
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetDeployment", {"restApiId": REST_API, "deploymentId": "{id}"}),),
    properties={"Description": Prop(empty=""), "RestApiId": Prop(response_path="props.RestApiId")},
    expansions=(_STAGE,),
    children=(),
)
