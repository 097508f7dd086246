"""Services of a cluster."""

from __future__ import annotations

from typing import Final

from driftwarden.core.model import ResourceState, SeverityLevel
from driftwarden.resources.spec.children import Child, ChildCollection, ChildRead, DeclaredBy, list_call
from driftwarden.resources.spec.types import Call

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
    return [next((part for part in parts if ":service/" in part), parts[-1]).rpartition("/")[2]]


CLUSTER_CHILDREN = (
    ChildCollection(
        name="Services",
        calls=(_LIST_SERVICES, _DESCRIBE_SERVICE),
        list_children=lambda read: [{"serviceArn": arn} for arn in read.fetch(_LIST_SERVICES)],
        identity=lambda service: service["serviceArn"].rpartition("/")[2],
        describe=_describe_service,
        declared_by=(
            DeclaredBy("AWS::ECS::Service", "Cluster", _get_service_names),
            DeclaredBy("AWS::ECS::ExpressGatewayService", "Cluster", _get_service_names),
        ),
        created_by="CreateService",
        level=SeverityLevel.HIGH,
        effect="An added service runs tasks in the cluster",
        removal="a service runs workloads",
    ),
)
