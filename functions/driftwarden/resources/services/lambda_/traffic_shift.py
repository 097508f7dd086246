"""Controller rules for aliases that CodeDeploy shifts to a new version.

A deployment gives the new version a growing weight, then points the alias at it and removes the weight.
"""

from __future__ import annotations

from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.controllers import ControlledValue, get_setting
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty, refers_to


def is_released_version(value: ControlledValue) -> bool:
    """Match a published version that is newer than the expected one."""
    return _is_newer(value.actual, value.expected) and _has_deployment_group(value)


def resolve_canary_weight(value: ControlledValue) -> Any:
    """Return the expected `RoutingConfig`, allowing for a CodeDeploy traffic shift to one newer version."""
    weights = list_or_empty(get_path(value.actual, "AdditionalVersionWeights"))
    deployed = get_setting(value.record, "FunctionVersion")
    is_shift = len(weights) <= 1 and all(_is_newer(get_path(w, "FunctionVersion"), deployed) for w in weights)
    is_controlled = is_shift and value.declared is ABSENT and _has_deployment_group(value)
    return value.actual if is_controlled else value.expected


def _is_newer(version: Any, other: Any) -> bool:
    return str(version).isdecimal() and str(other).isdecimal() and int(version) > int(other)


def _has_deployment_group(value: ControlledValue) -> bool:
    """Return whether a CodeDeploy deployment group in the stack controls the alias.

    A group does not name its alias, so the alias must depend on one, or there must be one per alias.
    """
    applications = [
        application
        for application in value.stack.find_by_type("AWS::CodeDeploy::Application")
        if application.properties.get("ComputePlatform") == "Lambda"
    ]
    groups = {
        group.logical_id
        for group in value.stack.find_by_type("AWS::CodeDeploy::DeploymentGroup")
        if str(group.properties.get("DeploymentConfigName")).startswith("CodeDeployDefault.Lambda")
        or any(refers_to(group.properties.get("ApplicationName"), a, "ApplicationName") for a in applications)
    }
    aliases = {alias.logical_id for alias in (value.record, *value.stack.find_by_type("AWS::Lambda::Alias"))}
    return len(groups) >= len(aliases) or not groups.isdisjoint(value.record.dependencies)
