"""Declarations shared by the HTTP and WebSocket API types."""

from collections.abc import Callable, Iterator
from typing import Any, Final

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.follow_ups import FollowUp, find_referrers, get_text
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.siblings import SiblingLookup

NOT_FOUND_CODES: Final = ("NotFoundException",)
API_ID: Final = "{props.ApiId}"


def clear_extra_keys(*names: str) -> Callable[[ResourceUpdate, dict[str, Any]], dict[str, Any]]:
    """Build a request finalizer that sends extra keys of these maps empty, since AWS keeps omitted keys."""

    def finalize(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
        result = dict(request)
        for name in names:
            if name in request:
                live = update.get(f"main.{name}", {})
                # The empty value has the type of the live one: "" or {}.
                cleared = {key: type(value)() for key, value in live.items()}
                result[name] = cleared | request[name]
        return result

    return finalize


def _list_deploy_commands(record: ResourceState, stack: SiblingLookup) -> Iterator[tuple[str, ...]]:
    if record.resource_type == "AWS::ApiGatewayV2::Api":
        api = record.physical_id
    else:
        api = get_text(record, "ApiId", "API_ID")

    command = ("apigatewayv2", "create-deployment", "--api-id", api, "--stage-name")
    stages = find_referrers(stack, "AWS::ApiGatewayV2::Stage", "ApiId", api)
    if not stages:
        yield *command, "STAGE_NAME"

    for stage in stages:
        if stage.properties.get("AutoDeploy") not in (True, "true"):
            yield *command, stage.physical_id.split("|")[-1]


def require_deployment(*excluded: str) -> FollowUp:
    """Declare that all but the `excluded` properties need a deployment (CreateStage reference)."""
    return FollowUp(
        "a stage without AutoDeploy serves its last deployment, so callers may not see the revert yet. "
        "Unless the stage's DeploymentId is reverted too, deploy the API and then accept the new "
        "DeploymentId",
        _list_deploy_commands,
        not_needed_for=excluded,
    )
