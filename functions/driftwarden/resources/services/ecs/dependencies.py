"""The settings of clusters and services that depend on each other."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import Properties
from driftwarden.resources.spec.citations import ERROR_MESSAGE, UNDOCUMENTED
from driftwarden.resources.spec.dependencies import (
    Dependency,
    excluded_by,
    get_number,
    only_with,
    required_by,
)
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.siblings import list_or_empty

_STRATEGY: Final = "DefaultCapacityProviderStrategy"
_ALL_TASKS: Final = 100
_DISABLED: Final = {
    "alarms": {"alarmNames": [], "enable": False, "rollback": False},
    "deploymentCircuitBreaker": {"enable": False, "rollback": False},
}


def _keep_associated_providers(cluster: Properties) -> list[Any]:
    providers = list_or_empty(cluster.get("CapacityProviders"))
    return [
        item for item in list_or_empty(cluster.get(_STRATEGY)) if item.get("CapacityProvider") in providers
    ]


def _lacks_room_to_rebalance(service: Properties) -> bool:
    if service.get("AvailabilityZoneRebalancing") != "ENABLED":
        return False
    return get_number(service, "DeploymentConfiguration.MaximumPercent", 200) <= _ALL_TASKS


CLUSTER_DEPENDENCIES: Final = (
    Dependency(
        (_STRATEGY,),
        on=("CapacityProviders",),
        when=lambda cluster: _keep_associated_providers(cluster) != cluster.get(_STRATEGY),
        reason="it can name only the cluster's capacity providers",
        value=_keep_associated_providers,
        evidence="PutClusterCapacityProviders reference",
    ),
    only_with(
        "Configuration.ExecuteCommandConfiguration.Logging",
        "OVERRIDE",
        paths=("Configuration.ExecuteCommandConfiguration.LogConfiguration",),
        evidence=UNDOCUMENTED,
    ),
    required_by(
        "Configuration.ExecuteCommandConfiguration.Logging",
        "OVERRIDE",
        path="Configuration.ExecuteCommandConfiguration.LogConfiguration",
        evidence="ExecuteCommandConfiguration reference",
    ),
)

SERVICE_DEPENDENCIES: Final = (
    # UpdateService reference: an empty strategy returns a service to its launch type.
    excluded_by(
        "LaunchType", paths=("CapacityProviderStrategy",), value=[], evidence="CreateService reference"
    ),
    Dependency(
        ("AvailabilityZoneRebalancing",),
        on=("DeploymentConfiguration.MaximumPercent",),
        when=_lacks_room_to_rebalance,
        reason="it requires a MaximumPercent above 100",
        value="DISABLED",
        evidence=ERROR_MESSAGE,
    ),
    only_with(
        "DeploymentConfiguration.Alarms.AlarmNames",
        paths=("DeploymentConfiguration.Alarms.Enable", "DeploymentConfiguration.Alarms.Rollback"),
        value=False,
        evidence=UNDOCUMENTED,
    ),
)


def finalize_service_request(update: ResourceUpdate, request: dict[str, Any]) -> Mapping[str, Any]:
    """Add what UpdateService needs for a change to take place.

    A new capacity provider strategy requires a deployment. ECS merges the deployment configuration, so a
    removed block must be disabled (cdkd's provider).
    """
    if "deploymentConfiguration" in request:
        live = update.get("main.deploymentConfiguration", {})
        disabled = {name: block for name, block in _DISABLED.items() if live.get(name, {}).get("enable")}
        request["deploymentConfiguration"] = disabled | request["deploymentConfiguration"]
    if "capacityProviderStrategy" in request:
        return {**request, "forceNewDeployment": True}
    return request
