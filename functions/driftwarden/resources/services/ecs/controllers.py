"""Service settings that ECS and CodeDeploy change at run time."""

from __future__ import annotations

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.controllers import ControlledValue, get_setting, is_later_version


def is_daemon_count(value: ControlledValue) -> bool:
    """Match the task count of a daemon service, which follows the number of container instances."""
    return bool(get_setting(value.record, "SchedulingStrategy") == "DAEMON")


def is_released_revision(value: ControlledValue) -> bool:
    """Match another revision of the task definition, if CodeDeploy or an external controller deploys it."""
    if get_setting(value.record, "DeploymentController.Type") not in ("CODE_DEPLOY", "EXTERNAL"):
        return False
    before, after = (str(arn).rpartition("/")[2].partition(":")[0] for arn in (value.expected, value.actual))
    return before == after


def is_latest_platform(value: ControlledValue) -> bool:
    """Match a newer Fargate platform on a service that does not pin one."""
    return value.declared in (ABSENT, "LATEST") and is_later_version(
        value.expected, value.actual, fixed_parts=0
    )
