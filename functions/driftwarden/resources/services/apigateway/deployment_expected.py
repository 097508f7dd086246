"""Derive the expected stage of a REST API deployment from its `StageName` and `StageDescription`."""

from collections.abc import Callable
from typing import Any

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import Properties
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.resources.services.apigateway.method_settings import (
    ALL_METHODS,
    METHOD_SETTINGS,
    identify_method_setting,
)
from driftwarden.resources.spec.expansion import ExpansionInput
from driftwarden.resources.spec.follow_ups import find_referrers


def drop_unset(fields: Properties) -> dict[str, Any]:
    """Drop the fields that are None or empty. False and 0 are kept."""
    return {name: value for name, value in fields.items() if value not in (None, "", [], {})}


def _index_by_key(items: Any, key: Callable[[Properties], str]) -> dict[str, Properties]:
    """Return list elements by key. Raises ValueUnavailable if an element or its key is not known."""
    if isinstance(items, list) and all(
        isinstance(item, dict) and not has_unknown_or_masked(key(item)) for item in items
    ):
        return {key(item): item for item in items}
    raise ValueUnavailable("a tag or method setting of StageDescription is masked or unknown")


def _expand_method_settings(description: Properties) -> dict[str, Any]:
    """Return the settings of a `StageDescription` by method. Those at its top level apply to all methods."""
    entries = _index_by_key(description.get("MethodSettings", []), identify_method_setting)
    entries[ALL_METHODS] = {**description, **entries.get(ALL_METHODS, {})}

    settings = {}
    for key, entry in entries.items():
        settings[key] = drop_unset({name: entry.get(name) for name in METHOD_SETTINGS})
    return drop_unset(settings)


def build_expected_stages(given: ExpansionInput) -> Properties:
    """Return the expected `DefinedStages`, or `{}` if the stack declares the stage as a resource."""
    declared = given.record.properties
    name = declared["StageName"]
    api_id = str(declared.get("RestApiId"))
    description = declared.get("StageDescription") or {}
    if has_unknown_or_masked(name) or not isinstance(description, dict):
        raise ValueUnavailable("the stage's name or description is a reference, masked or unknown")

    stages = find_referrers(given.stack, "AWS::ApiGateway::Stage", "RestApiId", api_id)
    if any(stage.properties.get("StageName") == name for stage in stages):
        return {}  # That resource is compared instead.

    stage = _convert_stage_description(description)
    # A canary deployment leaves the stage on its earlier deployment (CreateDeployment reference), so only
    # other deployments expect the stage to point to them.
    if "DeploymentCanarySettings" not in declared:
        # The physical id is the deployment's id, which may be joined to the API's id with "|".
        stage["DeploymentId"] = next(part for part in given.record.physical_id.split("|") if part != api_id)
    return {"DefinedStages": {str(name): drop_unset(stage)}}


def _convert_stage_description(description: Properties) -> dict[str, Any]:
    """Return the stage's fields, with `MethodSettings` and `Tags` as maps, as GetStage has them."""
    stage = {key: value for key, value in description.items() if key not in METHOD_SETTINGS}
    stage["MethodSettings"] = _expand_method_settings(description)

    tags = _index_by_key(description.get("Tags", []), lambda tag: str(tag.get("Key")))
    stage["Tags"] = {key: tag.get("Value", "") for key, tag in tags.items()}

    if str(description.get("CacheClusterEnabled")).lower() != "true":
        stage.pop("CacheClusterSize", None)
    return stage
