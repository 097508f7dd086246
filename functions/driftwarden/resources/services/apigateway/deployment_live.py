"""Read the stage that a REST API deployment created, in the same format as the expected stage.

The result has the expected fields, and others only if they differ from their defaults. For example, an
undeclared `TracingEnabled` is included only if it is true.
"""

from typing import Any, Final

from driftwarden.core.model import Properties
from driftwarden.resources.services.apigateway.deployment_expected import (
    drop_unset,
)
from driftwarden.resources.services.apigateway.method_settings import (
    ALL_METHODS,
    METHOD_SETTINGS,
    normalize_method_key,
)
from driftwarden.resources.services.apigateway.shared import REST_API
from driftwarden.resources.spec.children import ChildRead
from driftwarden.resources.spec.converters import capitalize_keys
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import mapping_or_empty
from driftwarden.resources.spec.tags import is_aws_managed_tag

GET_STAGE = Call("GetStage", {"restApiId": REST_API})
# The keys inside these four maps are chosen by users, so they keep their case.
_capitalize_fields: Final = capitalize_keys("methodSettings", "stageVariableOverrides", "tags", "variables")
_STAGE_DEFAULTS: Final = {
    "AccessLogSetting": None,
    "ClientCertificateId": None,
    "Description": None,
    "DocumentationVersion": None,
    "CanarySetting": None,
    "MethodSettings": None,
    "Tags": None,
    "Variables": None,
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


def _select_compared_fields(live: Properties, expected: Any, defaults: Properties) -> dict[str, Any]:
    """Return the expected fields, and the others that differ from their defaults."""
    changed = [name for name, default in defaults.items() if live.get(name, default) != default]
    names = (*mapping_or_empty(expected), *changed)
    return drop_unset({name: live.get(name, defaults.get(name)) for name in names})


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
    return drop_unset(found)


def _drop_automatic_tags(read: ChildRead, live: Properties, declared: Properties) -> dict[str, Any]:
    """Return the live tags without those of AWS and of the stack, unless the stage declares them."""
    tags = {}
    for key, value in live.items():
        is_automatic = is_aws_managed_tag(key, read.record) or key in read.record.stack_tags
        if key in declared or not is_automatic:
            tags[key] = value
    return tags


def read_live_stages(read: ChildRead, expected_stages: Properties) -> Properties:
    """Return `{name: live fields}` for the one expected stage, or `{}` if it does not exist."""
    ((name, expected),) = expected_stages.items()
    response = read.fetch(GET_STAGE, stageName=name)
    if not response:
        return {}

    live = _capitalize_fields(response)
    live["AccessLogSetting"] = live.get("AccessLogSettings")
    live["MethodSettings"] = _read_method_settings(
        live.get("MethodSettings", {}), expected.get("MethodSettings", {})
    )
    live["Tags"] = _drop_automatic_tags(read, live.get("Tags", {}), expected.get("Tags", {}))

    canary = live.get("CanarySettings")
    if canary and _should_compare_canary(expected):
        live["CanarySetting"] = _select_compared_fields(
            canary, expected.get("CanarySetting"), _CANARY_DEFAULTS
        )
    return {name: _select_compared_fields(live, expected, _STAGE_DEFAULTS)}


def _should_compare_canary(expected: Properties) -> bool:
    """A canary deployment creates a canary itself, which is compared only if the template describes one."""
    is_canary_deployment = "DeploymentId" not in expected  # It leaves the stage on an earlier deployment.
    return "CanarySetting" in expected or not is_canary_deployment
