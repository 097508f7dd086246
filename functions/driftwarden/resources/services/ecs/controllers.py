"""Recognize the changes that ECS, CodeDeploy and auto scaling make to a service, which are not drift."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.spec.controllers import ControlledValue, get_setting
from driftwarden.resources.spec.siblings import (
    ALL_ELEMENTS,
    SiblingLookup,
    collect_identifiers,
)
from driftwarden.resources.spec.versions import is_later_version


def is_service_target(record: ResourceState, resource: str) -> bool:
    """Match `service/{cluster}/{name}`."""
    _, _, rest = resource.partition("service/")
    cluster, _, name = rest.rpartition("/")
    declared = str(record.properties.get("Cluster", cluster)).rsplit("/", 1)[-1]
    return name in collect_identifiers(record, "ServiceName") and cluster == declared


def is_daemon_count(value: ControlledValue) -> bool:
    """Match the task count of a daemon service, which follows the number of container instances."""
    return bool(get_setting(value.record, "SchedulingStrategy") == "DAEMON")


def is_released_revision(value: ControlledValue) -> bool:
    """Match another revision of the task definition, if CodeDeploy or an external controller deploys it."""
    if get_setting(value.record, "DeploymentController.Type") not in ("CODE_DEPLOY", "EXTERNAL"):
        return False
    return _get_family(value.expected) == _get_family(value.actual)


def _get_family(task_definition: Any) -> str:
    """Return `web` for `arn:...:task-definition/web:7`."""
    return str(task_definition).rpartition("/")[2].partition(":")[0]


def is_latest_platform(value: ControlledValue) -> bool:
    """Match a newer Fargate platform on a service that does not pin one."""
    return value.declared in (ABSENT, "LATEST") and is_later_version(
        value.expected, value.actual, fixed_parts=0
    )


def find_default_strategy(record: ResourceState, _: SiblingLookup) -> Iterator[Any]:
    """Ignore the uncaptured strategy of a service without a launch type, which inherits the cluster's."""
    if "LaunchType" not in record.properties and record.cdkd_capture is None:
        yield ALL_ELEMENTS
