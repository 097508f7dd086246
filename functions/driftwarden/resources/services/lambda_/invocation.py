"""Lambda permissions, function URLs, aliases and asynchronous invocation settings."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.services.applicationautoscaling import scaled_by
from driftwarden.resources.services.lambda_.dependencies import ALIAS_DEPENDENCIES
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.controllers import ControlledValue, accept_if, get_setting
from driftwarden.resources.spec.converters import pick_with_defaults
from driftwarden.resources.spec.identity import LiveAttribute, id_after
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import EmptyResponseError, get_list, get_path
from driftwarden.resources.spec.siblings import SiblingLookup, refers_to
from driftwarden.resources.spec.sources import LIVE_REVERT, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.warnings import RevertWarning, becomes
from driftwarden.resources.spec.writes import Recreation, RequestBody, Write, as_is

_NOT_FOUND: Final = ("ResourceNotFoundException",)


def _find_statement(response: Any, context: ResourceRead) -> Any:
    """Return this permission's statement from the function policy, or ABSENT."""
    try:
        statements = json.loads(response.get("Policy") or "")["Statement"]
    except (KeyError, TypeError, ValueError) as error:
        raise EmptyResponseError("lambda:GetPolicy", "a policy document") from error
    for statement in statements:
        if statement.get("Sid") == _get_statement_id(context):
            return statement
    return ABSENT


def _get_statement_id(context: ResourceRead) -> str:
    return context.id.rsplit("|", 1)[-1]


def _get_first(value: Any) -> Any:
    if isinstance(value, list):
        if not value:
            return ABSENT
        return value[0]
    return value


def _convert_principal(value: Any) -> Any:
    if not isinstance(value, dict):
        return value
    for kind in ("Service", "AWS", "Federated"):
        if value.get(kind):
            return _get_first(value[kind])
    return ABSENT


def _convert_url_condition(value: Any) -> Any:
    if _get_first(value) == "true":
        return True
    return ABSENT


def _read_source_arn(context: ResourceRead) -> Any:
    equals = context.get("main.Condition.StringEquals.AWS:SourceArn")
    return _get_first(context.get("main.Condition.ArnLike.AWS:SourceArn", equals))


# No writes: Lambda cannot change a statement, and replacing it would interrupt invocations.
PERMISSION = ResourceType(
    name="AWS::Lambda::Permission",
    not_found_codes=_NOT_FOUND,
    calls=(Call("GetPolicy", {"FunctionName": "{props.FunctionName}"}, result_path=_find_statement),),
    # One policy contains all permissions of a function.
    batches=(BatchRead("GetPolicy", {"FunctionName": "{props.FunctionName}"}, items_path="", item_name=""),),
    properties={
        "Action": Prop(_get_first),
        "EventSourceToken": Prop(_get_first, response_path="Condition.StringEquals.lambda:EventSourceToken"),
        "FunctionName": Prop(response_path="props.FunctionName"),
        "FunctionUrlAuthType": Prop(
            _get_first, response_path="Condition.StringEquals.lambda:FunctionUrlAuthType"
        ),
        "InvokedViaFunctionUrl": Prop(
            _convert_url_condition,
            response_path="Condition.Bool.lambda:InvokedViaFunctionUrl",
        ),
        "Principal": Prop(_convert_principal),
        "PrincipalOrgID": Prop(_get_first, response_path="Condition.StringEquals.aws:PrincipalOrgID"),
        "SourceAccount": Prop(_get_first, response_path="Condition.StringEquals.AWS:SourceAccount"),
        "SourceArn": Prop(read=_read_source_arn),
    },
    recreation=Recreation((Write("AddPermission", {"StatementId": _get_statement_id}),)),
)


_CORS_LISTS: Final[Mapping[str, list[str]]] = {
    "AllowHeaders": [],
    "AllowMethods": [],
    "AllowOrigins": [],
    "ExposeHeaders": [],
}
_UNQUALIFIED_SEGMENTS: Final = 7
"""The segments of `arn:aws:lambda:REGION:ACCOUNT:function:NAME`. An eighth is the alias or version."""


def _build_url_request(context: ResourceRead) -> dict[str, Any]:
    """Identify the function URL, adding the qualifier unless the physical id includes it."""
    qualifier = context.get("props.Qualifier")
    if qualifier is ABSENT or len(context.id.split(":")) > _UNQUALIFIED_SEGMENTS:
        return {"FunctionName": context.id}
    return {"FunctionName": context.id, "Qualifier": qualifier}


def _parse_alias(arn: str) -> Any:
    """Return the last segment of a qualified ARN, or ABSENT for an unqualified one."""
    segments = arn.split(":")
    if len(segments) > _UNQUALIFIED_SEGMENTS:
        return segments[_UNQUALIFIED_SEGMENTS]
    return ABSENT


def _serialize_cors(value: Mapping[str, Any]) -> dict[str, Any]:
    """Drop empty lists. Omitting a field resets it."""
    return {name: item for name, item in value.items() if item != []}


_FUNCTION_URL_CONFIG = Write("UpdateFunctionUrlConfig", _build_url_request)

URL = ResourceType(
    name="AWS::Lambda::Url",
    attributes={"FunctionUrl": LiveAttribute("FunctionUrl", prefer_event=True)},
    not_found_codes=_NOT_FOUND,
    calls=(Call("GetFunctionUrlConfig", _build_url_request),),
    properties={
        "AuthType": Prop(
            write=_FUNCTION_URL_CONFIG,
            warn=RevertWarning("anyone with the URL can invoke the function", becomes("NONE")),
        ),
        "Cors": Prop(
            pick_with_defaults(_CORS_LISTS, "MaxAge", "AllowCredentials"),
            empty=_CORS_LISTS,
            write=_FUNCTION_URL_CONFIG,
            serialize=_serialize_cors,
            unset={},
            warn="the set of origins that can call the function changes",
        ),
        "InvokeMode": Prop(write=_FUNCTION_URL_CONFIG, unset="BUFFERED"),
        "Qualifier": Prop(_parse_alias, response_path="FunctionArn"),
        "TargetFunctionArn": Prop(read=lambda context: context.id),
    },
)

_LATEST: Final = "$LATEST"


def _get_qualifier(context: ResourceRead) -> str:
    if len(context.id_parts) > 1:
        return context.id_parts[1]
    return _LATEST


def _build_invoke_config_request(context: ResourceRead) -> dict[str, str]:
    function = context.id_parts[0]
    qualifier = _get_qualifier(context)
    if qualifier == _LATEST:
        return {"FunctionName": function}
    return {"FunctionName": function, "Qualifier": qualifier}


def _convert_destinations(config: Any) -> Any:
    destinations = {}
    for outcome, settings in config.items():
        if settings and settings.get("Destination"):
            destinations[outcome] = {"Destination": settings["Destination"]}
    return destinations or ABSENT


_FUNCTION_EVENT_INVOKE_CONFIG = Write(
    "PutFunctionEventInvokeConfig", _build_invoke_config_request, body=RequestBody.ALL_PROPERTIES
)

EVENT_INVOKE_CONFIG = ResourceType(
    name="AWS::Lambda::EventInvokeConfig",
    reader_id="{props.FunctionName}|{props.Qualifier}",
    not_found_codes=_NOT_FOUND,
    calls=(Call("GetFunctionEventInvokeConfig", _build_invoke_config_request),),
    properties={
        "DestinationConfig": Prop(
            _convert_destinations, write=_FUNCTION_EVENT_INVOKE_CONFIG, serialize=as_is
        ),
        "FunctionName": Prop(read=lambda context: context.id_parts[0]),
        "MaximumEventAgeInSeconds": Prop(write=_FUNCTION_EVENT_INVOKE_CONFIG),
        "MaximumRetryAttempts": Prop(write=_FUNCTION_EVENT_INVOKE_CONFIG),
        "Qualifier": Prop(read=_get_qualifier),
    },
    recreation=Recreation((_FUNCTION_EVENT_INVOKE_CONFIG,), is_grant=False),
)


def _is_released_version(value: ControlledValue) -> bool:
    """Match a newer version than the expected one, if CodeDeploy controls the alias."""
    return _is_newer(value.actual, value.expected) and _has_deployment_group(value)


def _resolve_canary_weight(value: ControlledValue) -> Any:
    """Return the expected `RoutingConfig`, allowing for a CodeDeploy traffic shift to one newer version.

    A deployment gives the new version a growing weight, then points the alias at it and removes the weight.
    """
    weights = get_list(value.actual, "AdditionalVersionWeights")
    deployed = get_setting(value.record, "FunctionVersion")
    versions = [get_path(weight, "FunctionVersion") for weight in weights]
    is_shift = len(versions) <= 1 and all(_is_newer(version, deployed) for version in versions)
    is_controlled = is_shift and value.declared is ABSENT and _has_deployment_group(value)
    if is_controlled:
        return value.actual
    return value.expected


def _is_newer(version: Any, other: Any) -> bool:
    return str(version).isdecimal() and str(other).isdecimal() and int(version) > int(other)


def _has_deployment_group(value: ControlledValue) -> bool:
    """Return whether a CodeDeploy deployment group in the stack controls the alias.

    A group does not name its alias, so the alias must depend on one, or there must be one per alias.
    """
    all_groups = value.stack.find_by_type("AWS::CodeDeploy::DeploymentGroup")
    groups = {group.logical_id for group in all_groups if _deploys_functions(group, value.stack)}
    aliases = {alias.logical_id for alias in (value.record, *value.stack.find_by_type("AWS::Lambda::Alias"))}
    return len(groups) >= len(aliases) or not groups.isdisjoint(value.record.dependencies)


def _deploys_functions(group: ResourceState, stack: SiblingLookup) -> bool:
    if str(group.properties.get("DeploymentConfigName")).startswith("CodeDeployDefault.Lambda"):
        return True
    for application in stack.find_by_type("AWS::CodeDeploy::Application"):
        is_lambda = application.properties.get("ComputePlatform") == "Lambda"
        if is_lambda and refers_to(group.properties.get("ApplicationName"), application, "ApplicationName"):
            return True
    return False


def _is_alias(record: ResourceState, resource: str) -> bool:
    """Match a scalable target id of the form `function:{name}:{alias}`."""
    _, _, rest = resource.partition("function:")
    function, _, alias = rest.rpartition(":")
    declared = str(record.properties.get("FunctionName", "")).rsplit(":", 1)[-1]
    return function == declared and alias == record.properties.get("Name")


_find_scaling_ranges = scaled_by("lambda:function:ProvisionedConcurrency", _is_alias)


def _resolve_scaled_to_zero(value: ControlledValue) -> Any:
    """Return the expected provisioned concurrency, or ABSENT if auto scaling can have removed it.

    Lambda's minimum is 1, so scaling to 0 deletes the configuration.
    """
    if value.actual is not ABSENT or value.expected is ABSENT:
        return value.expected
    ranges = _find_scaling_ranges(value.record, value.all_stacks)
    if any(str(bounds.minimum) == "0" for bounds in ranges):
        return ABSENT
    return value.expected


ALIAS = ResourceType(
    name="AWS::Lambda::Alias",
    properties={
        "FunctionVersion": Prop(
            controlled_by=accept_if(_is_released_version), evidence="CodeDeploy AppSpec reference"
        ),
        "ProvisionedConcurrencyConfig": Prop(
            controlled_by=_resolve_scaled_to_zero, evidence="PutProvisionedConcurrencyConfig reference"
        ),
        "ProvisionedConcurrencyConfig.ProvisionedConcurrentExecutions": Prop(
            autoscaled_by=_find_scaling_ranges
        ),
        "RoutingConfig": Prop(
            never_defaulted=True, controlled_by=_resolve_canary_weight, evidence=SCHEMA_DESCRIPTION
        ),
    },
    dependencies=ALIAS_DEPENDENCIES,
    update_handler=UpdateHandler(reset_values={"Description": ""}, evidence=LIVE_REVERT),
)

VERSION = ResourceType(name="AWS::Lambda::Version", attributes={"Version": id_after(":")})
