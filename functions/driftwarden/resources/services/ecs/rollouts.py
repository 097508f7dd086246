"""Wait until the deployment that a revert has started is known to work.

ECS returns a service's new settings at once, although the new tasks may never become healthy.
"""

import itertools
from collections.abc import Mapping, Sequence
from typing import Any, Final

from driftwarden.core.errors import RolloutFailed
from driftwarden.resources.services.ecs.revisions import find_primary
from driftwarden.resources.spec.protocols import ResourceUpdate

_MAX_STALE_READS: Final = 3
"""ECS is eventually consistent, so the first reads after a request can lack its deployment."""


def wait_for_deployment(update: ResourceUpdate, returned: Sequence[Mapping[str, Any]]) -> None:
    """Wait for the PRIMARY deployment among those that an UpdateService request has `returned`, if any.

    The deployment is followed by its id, because a service also becomes stable again by rolling it back.

    Raises:
        RolloutFailed: The deployment failed, or is no longer the service's PRIMARY deployment.
    """
    started = find_primary(returned)
    if not started:
        return
    had_tasks = bool(update.get("main.runningCount", 0))
    reads = itertools.count(1)

    def has_completed(update: ResourceUpdate) -> bool:
        deployments = update.get("main.deployments", [])
        own: Mapping[str, Any] = next((d for d in deployments if d.get("id") == started.get("id")), {})
        if next(reads) <= _MAX_STALE_READS and not own:
            return False
        state = own.get("rolloutState")
        if state == "FAILED":
            reason = own.get("rolloutStateReason", "no reason given")
            raise RolloutFailed(f"the ECS deployment failed, so the edited tasks may still run ({reason})")
        if own.get("status") != "PRIMARY":
            raise RolloutFailed("the ECS deployment was rolled back or replaced before it had completed")
        if state == "COMPLETED" and len(deployments) == 1:
            return True
        if not (had_tasks and _keeps_tasks_until_healthy(update)) or _may_roll_back_later(update):
            # A service behind a Classic Load Balancer has no `rolloutState` (API Reference, "Deployment").
            return state == "COMPLETED" or (state is None and _has_steady_state(update, own))

        # The state can stay `IN_PROGRESS` for minutes after the edited tasks have left the service. The API
        # reference does not list `DRAINING`, and no recorded response confirms it. Without it, the wait lasts
        # until the older deployments are gone. Running tasks alone prove nothing, as they may be unhealthy.
        is_alone = all(item is own or item.get("status") == "DRAINING" for item in deployments)
        return is_alone and bool(own.get("runningCount", 0) >= update.get("main.desiredCount", 1))

    update.wait(has_completed)


def _keeps_tasks_until_healthy(update: ResourceUpdate) -> bool:
    """Return whether ECS stops the last old task only after a new task is healthy.

    The minimum number of healthy tasks is rounded up, so any percentage above 0 keeps a task
    (DeploymentConfiguration reference).
    """
    default = 0 if update.get("main.schedulingStrategy") == "DAEMON" else 100
    return bool(update.get("main.deploymentConfiguration.minimumHealthyPercent", default))


def _may_roll_back_later(update: ResourceUpdate) -> bool:
    """Return whether alarms, hooks or a bake time can fail a deployment whose tasks are healthy."""
    settings = update.get("main.deploymentConfiguration", {})
    has_alarms = settings.get("alarms", {}).get("enable")
    return bool(
        has_alarms or settings.get("lifecycleHooks") or settings.get("strategy", "ROLLING") != "ROLLING"
    )


def _has_steady_state(update: ResourceUpdate, own: Mapping[str, Any]) -> bool:
    """Return whether a service event since the deployment's start says that the service is healthy."""
    return "createdAt" in own and any(
        "has reached a steady state" in event.get("message", "") and event["createdAt"] > own["createdAt"]
        for event in update.get("main.events", [])
    )
