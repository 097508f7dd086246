"""Declarations shared by the REST API types."""

from collections.abc import Iterator, Mapping
from typing import Final

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.follow_ups import FollowUp, find_referrers, get_text
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.siblings import SiblingLookup
from driftwarden.resources.spec.writes import RequestBody, Write

NOT_FOUND_CODES: Final = ("NotFoundException",)
REST_API: Final = "{props.RestApiId}"


def build_patch_write(operation: str, params: Mapping[str, str]) -> Write:
    """Declare an API Gateway update that takes `patchOperations`."""
    return Write(operation, params, body=RequestBody.PATCH_OPERATIONS, request_path="patchOperations")


def build_arn(path: str, context: ResourceRead) -> str:
    """Build the ARN of a `path` such as `/apis/{id}`, which the API does not return. It has no account id."""
    from botocore.session import get_session

    partition = get_session().get_partition_for_region(context.region)
    return f"arn:{partition}:apigateway:{context.region}::{context.fill(path)}"


def _get_api_id(record: ResourceState) -> str:
    if "|" in record.physical_id:  # Composite ids start with the API.
        return record.physical_id.partition("|")[0]
    if record.resource_type == "AWS::ApiGateway::RestApi":
        return record.physical_id
    return get_text(record, "RestApiId", "REST_API_ID")


def _list_stage_names(api: str, stack: SiblingLookup) -> list[str]:
    names = []
    for stage in find_referrers(stack, "AWS::ApiGateway::Stage", "RestApiId", api):
        names.append(stage.physical_id.split("|")[-1])
    for deployment in find_referrers(stack, "AWS::ApiGateway::Deployment", "RestApiId", api):
        names.append(get_text(deployment, "StageName"))
    return [name for name in names if name]


def _list_deploy_commands(record: ResourceState, stack: SiblingLookup) -> Iterator[tuple[str, ...]]:
    api = _get_api_id(record)
    for stage in _list_stage_names(api, stack) or ["STAGE_NAME"]:
        yield "apigateway", "create-deployment", "--rest-api-id", api, "--stage-name", stage


def require_deployment(*excluded: str) -> FollowUp:
    """Declare that all but the `excluded` properties reach the stages only with a deployment.

    Source: API Gateway Developer Guide, "Updates to a REST API that require redeployment".
    """
    return FollowUp(
        "a stage serves its last deployment, so callers may not see the revert yet. Unless the stage's "
        "DeploymentId is reverted too, deploy the API and then accept the new DeploymentId",
        _list_deploy_commands,
        not_needed_for=excluded,
    )
