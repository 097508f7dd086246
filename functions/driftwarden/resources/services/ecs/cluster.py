"""Amazon ECS clusters."""

from collections.abc import Iterator
from itertools import batched
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import UNKNOWN, ResourceState
from driftwarden.resources.services.ecs import dependencies, requests
from driftwarden.resources.spec.batch import RESOURCE_NAMES, BatchRead
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    ParentType,
    list_call,
)
from driftwarden.resources.spec.citations import SCHEMA_DEFAULT, TERRAFORM
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import capitalize_keys, tag_list
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import OwnedElementsFinder, SiblingLookup, list_or_empty, refers_to
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, removes_elements
from driftwarden.resources.spec.writes import RequestBody, Write

_DESCRIBED_PER_REQUEST: Final = 10


def _iter_services(update: CheckedUpdate) -> Iterator[Any]:
    request = {"cluster": update.id, "maxResults": 100}
    while True:
        page = update.call_read("ListServices", request)
        for arns in batched(page.get("serviceArns", ()), _DESCRIBED_PER_REQUEST, strict=False):
            described = update.call_read("DescribeServices", {"cluster": update.id, "services": list(arns)})
            yield from described.get("services", ())
        if not page.get("nextToken"):
            return
        request = {**request, "nextToken": page["nextToken"]}


def _check_providers_unused(update: CheckedUpdate) -> None:
    desired, live = update.get_values("CapacityProviders", ())
    removed = {*live} - {*desired}
    if not removed:
        return
    for service in _iter_services(update):
        if used := removed & {
            item["capacityProvider"] for item in service.get("capacityProviderStrategy", ())
        }:
            raise UpdateFailed(
                f"ECS does not remove the capacity provider {min(used)} while the service "
                f"{service.get('serviceName')} uses it. Change or revert that service first"
            )


_CLUSTER_CAPACITY_PROVIDERS = Write(
    "PutClusterCapacityProviders",
    {"cluster": "{clusterArn}"},
    body=RequestBody.ALL_PROPERTIES,
    check=_check_providers_unused,
)
_CLUSTER = Write("UpdateCluster", {"cluster": "{clusterArn}"})
_CLUSTER_TAGS = requests.build_tag_write("{clusterArn}")


def _build_association_finder(field: str) -> OwnedElementsFinder:
    def find_elements(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
        for other in stack.find_by_type("AWS::ECS::ClusterCapacityProviderAssociations"):
            if refers_to(other.properties.get("Cluster"), record, "ClusterName"):
                yield from list_or_empty(other.properties.get(field))

    return find_elements


_LIST_SERVICES = list_call("ListServices", {"cluster": "{id}", "maxResults": 100}, "serviceArns")
_DESCRIBE_SERVICE = Call("DescribeServices", {"cluster": "{id}"}, result_path="services.0")
_DEFINITION: Final = (
    "taskDefinition",
    "launchType",
    "networkConfiguration",
    "loadBalancers",
    "enableExecuteCommand",
)


def _describe_service(service: Child, read: ChildRead) -> Child:
    details = read.fetch(_DESCRIBE_SERVICE, services=[service["serviceArn"]])
    return {name: details[name] for name in _DEFINITION if name in details}


def _get_service_names(record: ResourceState) -> list[str]:
    """Return the name in a service ARN, in `ARN|cluster` (Cloud Control) or in `cluster|name`."""
    parts = record.physical_id.split("|")
    service = next((part for part in parts if ":service/" in part), parts[-1])
    return [service.rpartition("/")[2]]


_CLUSTER_CHILDREN = (
    ChildCollection(
        name="Services",
        calls=(_LIST_SERVICES, _DESCRIBE_SERVICE),
        list_children=lambda read: [{"serviceArn": arn} for arn in read.fetch(_LIST_SERVICES)],
        identity=lambda service: service["serviceArn"].rpartition("/")[2],
        describe=_describe_service,
        declared_by=(
            DeclaredBy("AWS::ECS::Service", parent="Cluster", keys=_get_service_names),
            DeclaredBy("AWS::ECS::ExpressGatewayService", parent="Cluster", keys=_get_service_names),
        ),
        created_by="CreateService",
        effect="An added service runs tasks in the cluster",
        removal="deleting a service would stop its workload",
    ),
)


CLUSTER = ParentType(
    name="AWS::ECS::Cluster",
    attributes={"Arn": build_arn_template("ecs", "cluster/{id}")},
    camel_case_api=True,
    not_found_codes=("ClusterNotFoundException",),
    calls=(
        Call(
            "DescribeClusters",
            {"clusters": ["{id}"], "include": ["TAGS", "SETTINGS", "CONFIGURATIONS"]},
            result_path=requests.build_extractor("DescribeClusters", "clusters", "clusterName"),
        ),
    ),
    batches=(
        BatchRead(
            "DescribeClusters",
            {"clusters": RESOURCE_NAMES, "include": ["TAGS", "SETTINGS", "CONFIGURATIONS"]},
            items_path="clusters",
            item_name="clusterName",
            name=requests.get_resource_name,
            max_names=100,
        ),
    ),
    update_read_calls=(Call("ListServices"), Call("DescribeServices")),
    children=_CLUSTER_CHILDREN,
    properties={
        "CapacityProviders": Prop(
            empty=[],
            write=_CLUSTER_CAPACITY_PROVIDERS,
            warn=RevertWarning(
                "a capacity provider that the revert removes can no longer run tasks", removes_elements
            ),
            owned_by=_build_association_finder("CapacityProviders"),
        ),
        "ClusterName": Prop(),
        "ClusterSettings": Prop(
            capitalize_keys(),
            response_path="settings",
            empty=[],
            write=_CLUSTER,
            request_path="settings",
            unset=[{"Name": "containerInsights", "Value": "disabled"}],
            kind=ComparisonKind.SET,
            evidence=TERRAFORM,
            initial_value=UNKNOWN,
        ),
        "Configuration": Prop(capitalize_keys(), write=_CLUSTER),
        "DefaultCapacityProviderStrategy": Prop(
            capitalize_keys(),
            empty=[],
            write=_CLUSTER_CAPACITY_PROVIDERS,
            owned_by=_build_association_finder("DefaultCapacityProviderStrategy"),
            kind=ComparisonKind.SET,
            evidence=TERRAFORM,
        ),
        "ServiceConnectDefaults": Prop(
            lambda namespace: {"Namespace": namespace},
            response_path="serviceConnectDefaults.namespace",
            write=_CLUSTER,
            request_path="serviceConnectDefaults.namespace",
            serialize=lambda defaults: defaults.get("Namespace", ""),
            unset={"Namespace": ""},
        ),
        "Tags": Prop(tag_list, empty=[], write=_CLUSTER_TAGS),
    },
    dependencies=dependencies.CLUSTER_DEPENDENCIES,
    writes=(_CLUSTER_CAPACITY_PROVIDERS, _CLUSTER, _CLUSTER_TAGS),
)

GATEWAY = ResourceType(
    name="AWS::ECS::Gateway", properties={"DeletionProtection": Prop(default=True, evidence=SCHEMA_DEFAULT)}
)
