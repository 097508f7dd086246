"""Amazon ECS: clusters and services."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from driftwarden.errors import ReadError, UpdateFailed
from driftwarden.model import ABSENT, Record
from driftwarden.resources.answers import EmptyAnswer
from driftwarden.resources.applicationautoscaling import scaled_by
from driftwarden.resources.caution import Caution, lower
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import capitalised, holding, tag_list
from driftwarden.resources.siblings import Owner, Stack, listed, names_of, refers
from driftwarden.resources.sources import DESCRIBED, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write
from driftwarden.resources.together import NAMES, Batch


def _last(reading: Reading) -> str:
    return reading.parts[-1].rpartition("/")[2]


def _described(operation: str, member: str, name: str) -> Callable[[Any, Reading], Any]:
    """Build a `result_path` function for a Describe response, which reports errors under `failures`.

    A deleted cluster or service stays visible for a while with status INACTIVE (Amazon ECS API Reference,
    DescribeClusters and DescribeServices).
    """

    def read(answer: Any, _: Reading) -> Any:
        found = answer.get(member)
        if found and found[0].get(name):
            return ABSENT if found[0].get("status") == "INACTIVE" else found[0]
        reasons = [str(f.get("reason", "")) for f in answer.get("failures") or ()]
        refused = next((r for r in reasons if r != "MISSING"), None)
        if refused is not None:
            raise ReadError(
                f"ecs:{operation} failed with {refused or 'no reason'}. Run the scan again.",
                operation=f"ecs:{operation}",
                code=refused,
            )
        if found or (found is None and not reasons):
            raise EmptyAnswer(f"ecs:{operation}", member)
        return ABSENT

    return read


def _tags(arn: str) -> Tags:
    return Tags(
        "TagResource",
        "UntagResource",
        {"resourceArn": arn},
        pairs_at="tags",
        keys_at="tagKeys",
        pairs=capitalised(),
    )


_CLUSTER_CAPACITY_PROVIDERS = Write("PutClusterCapacityProviders", {"cluster": "{clusterArn}"}, style="whole")
_CLUSTER = Write("UpdateCluster", {"cluster": "{clusterArn}"})
_CLUSTER_TAGS = _tags("{clusterArn}")


def _associated(member: str) -> Owner:
    def owner(record: Record, stack: Stack) -> Iterator[Any]:
        for other in stack.of_type("AWS::ECS::ClusterCapacityProviderAssociations"):
            if refers(other.properties.get("Cluster"), record, "ClusterName"):
                yield from listed(other.properties.get(member))

    return owner


CLUSTER = ResourceType(
    name="AWS::ECS::Cluster",
    service="ecs",
    lowercase=True,
    gone=("ClusterNotFoundException",),
    calls=(
        Call(
            "DescribeClusters",
            {"clusters": ["{id}"], "include": ["TAGS", "SETTINGS", "CONFIGURATIONS"]},
            at=_described("DescribeClusters", "clusters", "clusterName"),
        ),
    ),
    batches=(
        Batch(
            "DescribeClusters",
            {"clusters": NAMES, "include": ["TAGS", "SETTINGS", "CONFIGURATIONS"]},
            "clusters",
            "clusterName",
            name=_last,
            most=100,
        ),
    ),
    properties={
        "CapacityProviders": Prop(
            empty=[],
            write=_CLUSTER_CAPACITY_PROVIDERS,
            warn="capacity providers not in the baseline are removed from the cluster",
            owned_by=_associated("CapacityProviders"),
        ),
        "ClusterName": Prop(),
        "ClusterSettings": Prop(
            capitalised(),
            at="settings",
            empty=[],
            write=_CLUSTER,
            to="settings",
            unset=[{"Name": "containerInsights", "Value": "disabled"}],
            kind=Kind.SET,
            evidence=TERRAFORM,
        ),
        "Configuration": Prop(capitalised(), write=_CLUSTER),
        "DefaultCapacityProviderStrategy": Prop(
            capitalised(),
            empty=[],
            write=_CLUSTER_CAPACITY_PROVIDERS,
            owned_by=_associated("DefaultCapacityProviderStrategy"),
            kind=Kind.SET,
            evidence=TERRAFORM,
        ),
        "ServiceConnectDefaults": Prop(
            lambda namespace: {"Namespace": namespace},
            at="serviceConnectDefaults.namespace",
            write=_CLUSTER,
            to="serviceConnectDefaults.namespace",
            send=lambda defaults: defaults.get("Namespace", ""),
            unset={"Namespace": ""},
        ),
        "Tags": Prop(tag_list, empty=[], write=_CLUSTER_TAGS),
    },
    writes=(_CLUSTER_CAPACITY_PROVIDERS, _CLUSTER, _CLUSTER_TAGS),
)


def _cluster(reading: Reading) -> str:
    """Get the cluster from a `cluster|service` id or ARN, else from the template, else use `default`."""
    if len(reading.parts) > 1:
        return reading.parts[0]
    resource = reading.id.rpartition(":")[2].split("/") if reading.id.startswith("arn:") else []
    if len(resource) == len(("service", "cluster", "name")):
        return resource[1]
    declared = reading.get("props.Cluster")
    return declared if isinstance(declared, str) else "default"


def _placement(reading: Reading) -> Any:
    """Read the placement strategy, which applies only to the EC2 and EXTERNAL launch types."""
    strategy = reading.get("main.placementStrategy", [])
    own_machines = reading.get("main.launchType") in {"EC2", "EXTERNAL"}
    return capitalised()(strategy) if strategy or own_machines else ABSENT


def _capacity_providers(reading: Reading) -> Any:
    strategy = reading.get("main.capacityProviderStrategy", [])
    return capitalised()(strategy) if strategy or not reading.get("main.launchType", "") else ABSENT


def _lattice(reading: Reading) -> Any:
    """Read from the PRIMARY deployment, because the service description lacks this field."""
    deployments = reading.get("main.deployments", [])
    current: Mapping[str, Any] = next((d for d in deployments if d.get("status") == "PRIMARY"), {})
    return capitalised()(current.get("vpcLatticeConfigurations") or []) or ABSENT


_DEPLOYED: Final = frozenset(
    {
        "CapacityProviderStrategy",
        "LoadBalancers",
        "NetworkConfiguration",
        "PlatformVersion",
        "ServiceRegistries",
        "TaskDefinition",
        "VpcLatticeConfigurations",
    }
)
"""Properties that start a deployment. They can be updated only with the ECS deployment controller."""


def _check_service(update: Update) -> None:
    controller = update.get("main.deploymentController.type", "ECS")
    elsewhere = sorted(_DEPLOYED & update.drifted) if controller != "ECS" else []
    if elsewhere:
        raise UpdateFailed(f"{', '.join(elsewhere)} is set by its {controller} deployments")
    if "DesiredCount" in update.drifted and _is_scaled(update):
        raise UpdateFailed("Application Auto Scaling sets its DesiredCount, which a revert would undo")


def _deploy(update: Update, request: dict[str, Any]) -> Mapping[str, Any]:
    """Force a deployment when the capacity provider strategy changes, as ECS requires."""
    return request | ({"forceNewDeployment": True} if "capacityProviderStrategy" in request else {})


def _is_scaled(update: Update) -> bool:
    resource = update.get("main.serviceArn").rpartition(":")[2]
    if resource.count("/") == 1:
        resource = f"service/{update.get('main.clusterArn').rpartition('/')[2]}/{resource.partition('/')[2]}"
    request = {
        "ServiceNamespace": "ecs",
        "ResourceIds": [resource],
        "ScalableDimension": "ecs:service:DesiredCount",
    }
    return bool(update.ask("DescribeScalableTargets", request).get("ScalableTargets"))


# Send one request, because each can start a deployment. Send only drifted fields, because resending the count
# or task definition could undo auto scaling or another pipeline's deployment.
_SERVICE = Write(
    "UpdateService",
    {"cluster": "{main.clusterArn}", "service": "{main.serviceArn}"},
    check=_check_service,
    complete=_deploy,
)
_ROLLING: Final = "DeploymentConfiguration reference, and services that predate this setting"
_REDEPLOYED: Final = "a new deployment starts"
_SERVICE_TAGS = _tags("{serviceArn}")


def _is_service(record: Record, resource: str) -> bool:
    """Match `service/{cluster}/{name}`."""
    _, _, rest = resource.partition("service/")
    cluster, _, name = rest.rpartition("/")
    declared = str(record.properties.get("Cluster", cluster)).rsplit("/", 1)[-1]
    return name in names_of(record, "ServiceName") and cluster == declared


SERVICE = ResourceType(
    name="AWS::ECS::Service",
    service="ecs",
    lowercase=True,
    gone=("ClusterNotFoundException", "ServiceNotFoundException"),
    calls=(
        Call(
            "DescribeServices",
            {"cluster": _cluster, "services": [lambda reading: reading.parts[-1]], "include": ["TAGS"]},
            at=_described("DescribeServices", "services", "serviceName"),
        ),
    ),
    batches=(
        Batch(
            "DescribeServices",
            {"cluster": _cluster, "services": NAMES, "include": ["TAGS"]},
            "services",
            "serviceName",
            name=_last,
            most=10,
        ),
    ),
    asks=(Call("DescribeScalableTargets", service="application-autoscaling"),),
    evidence="UpdateService reference",
    properties={
        "AvailabilityZoneRebalancing": Prop(write=_SERVICE),
        "CapacityProviderStrategy": Prop(
            read=_capacity_providers, write=_SERVICE, send=capitalised(), unset=[], warn=_REDEPLOYED
        ),
        "Cluster": Prop(at="clusterArn"),
        "DeploymentConfiguration": Prop(capitalised("hookDetails"), write=_SERVICE),
        "DeploymentConfiguration.BakeTimeInMinutes": Prop(default=0, evidence=_ROLLING),
        "DeploymentConfiguration.LifecycleHooks": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "DeploymentConfiguration.LifecycleHooks.*.LifecycleStages": Prop(
            kind=Kind.SET, evidence="DeploymentLifecycleHook reference: runs at every listed stage"
        ),
        "DeploymentConfiguration.Strategy": Prop(default="ROLLING", evidence=_ROLLING),
        "DeploymentController": Prop(holding("Type"), at="deploymentController.type", empty={"Type": "ECS"}),
        "DesiredCount": Prop(
            write=_SERVICE,
            warn=Caution("tasks are stopped", lower),
            moved_by=scaled_by("ecs:service:DesiredCount", _is_service),
        ),
        "EnableECSManagedTags": Prop(write=_SERVICE, unset=False),
        "EnableExecuteCommand": Prop(write=_SERVICE, default=False),
        "HealthCheckGracePeriodSeconds": Prop(write=_SERVICE, unset=0),
        "LaunchType": Prop(),
        "LoadBalancers": Prop(
            capitalised(), empty=[], write=_SERVICE, warn=_REDEPLOYED, kind=Kind.SET, evidence=TERRAFORM
        ),
        "NetworkConfiguration": Prop(capitalised(), write=_SERVICE, warn=_REDEPLOYED),
        "PlacementConstraints": Prop(
            capitalised(), empty=[], write=_SERVICE, kind=Kind.SET, evidence=TERRAFORM
        ),
        "PlacementStrategies": Prop(
            read=_placement, write=_SERVICE, to="placementStrategy", send=capitalised(), unset=[]
        ),
        "PlacementStrategy": Prop(read=_placement, write=_SERVICE, send=capitalised(), unset=[]),
        "PlatformVersion": Prop(
            write=_SERVICE, unset="LATEST", warn=_REDEPLOYED, kind=Kind.CHOSEN, evidence=DESCRIBED
        ),
        "PropagateTags": Prop(write=_SERVICE, unset="NONE"),
        "Role": Prop(at="roleArn", kind=Kind.RESOURCE, evidence=DESCRIBED),
        "SchedulingStrategy": Prop(),
        "ServiceName": Prop(),
        "ServiceRegistries": Prop(capitalised(), empty=[], write=_SERVICE, kind=Kind.SET, evidence=DESCRIBED),
        "Tags": Prop(tag_list, empty=[], write=_SERVICE_TAGS),
        "TaskDefinition": Prop(write=_SERVICE, warn="later deployments by other pipelines are rolled back"),
        "VolumeConfigurations": Prop(at=None),
        "VpcLatticeConfigurations": Prop(
            read=_lattice, write=_SERVICE, send=capitalised(), unset=[], warn=_REDEPLOYED
        ),
    },
    writes=(_SERVICE, _SERVICE_TAGS),
)


TYPES = (CLUSTER, SERVICE)
