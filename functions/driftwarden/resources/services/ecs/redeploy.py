"""The command that an operator must run before a service's tasks use some reverted settings."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import get_value
from driftwarden.resources.spec.follow_ups import FollowUp, get_text
from driftwarden.resources.spec.siblings import (
    SiblingLookup,
)


def _list_deploy_commands(record: ResourceState, _: SiblingLookup) -> Iterator[tuple[str, ...]]:
    """Yield the AWS CLI arguments that replace the tasks. The operator fills in the upper-case words."""
    cluster, service = _get_cluster_and_service(record)
    target = ("--cluster", cluster, "--service", service)

    controller = get_value(record.properties, ("DeploymentController", "Type"))
    if controller == "CODE_DEPLOY":
        yield "ecs", "deploy", *target, "--task-definition", "TASK_FILE", "--codedeploy-appspec", "APPSPEC"
    elif controller == "EXTERNAL":
        yield "ecs", "create-task-set", *target, "--task-definition", "TASK_DEFINITION"
    else:
        yield "ecs", "update-service", *target, "--force-new-deployment"


def _get_cluster_and_service(record: ResourceState) -> tuple[str, str]:
    """Take the cluster from the service's ARN, else from a composite id, else from the template."""
    # Cloud Control puts the service ARN first, and cdkd's composite id puts it last.
    *clusters, service = sorted(record.physical_id.split("|"), key=lambda part: ":service/" in part)
    *prefix, name = service.split("/")
    if len(prefix) > 1:  # The ARN ends with `service/CLUSTER/NAME`.
        return prefix[1], name
    if clusters:
        return clusters[0], name
    return get_text(record, "Cluster", "default"), name


REPLACE_TASKS: Final = FollowUp(
    "running tasks keep the old setting until a deployment replaces them",
    _list_deploy_commands,
    # UpdateService reference: these describe tasks, but start no deployment.
    needed_for=(
        "EnableECSManagedTags",
        "EnableExecuteCommand",
        "PlacementConstraints",
        "PlacementStrategies",
        "PlacementStrategy",
        "PropagateTags",
    ),
)
