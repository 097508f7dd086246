"""The routes that can be added to a route table outside a stack."""

from functools import partial
from ipaddress import IPv4Network
from typing import Final

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    Removal,
)
from driftwarden.resources.spec.networks import ANYWHERE_CIDRS, normalize_cidr
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.value_pairs import pair_fields
from driftwarden.resources.spec.writes import Write

DESTINATIONS: Final = ("DestinationCidrBlock", "DestinationIpv6CidrBlock", "DestinationPrefixListId")


def _get_destination(route: Child) -> str:
    for name in DESTINATIONS:
        if route.get(name):
            return normalize_cidr(str(route[name]))
    return ""


def _is_implicit_route(route: Child, _: ChildRead) -> bool:
    """Recognize local and propagated routes, and those of gateway endpoints and VPC Lattice.

    The local route counts only while its target is local. ReplaceRoute can send it to a network interface.
    """
    if route.get("Origin") in ("EnableVgwRoutePropagation", "Advertisement"):
        return True
    gateway: str = route.get("GatewayId", "")
    if gateway in ("local", "VpcLattice"):
        return True
    return gateway.startswith("vpce-") and "DestinationPrefixListId" in route


def _is_floating_route(block: str, file_system: ResourceState, route: Child) -> bool:
    """Match a route that FSx keeps from an endpoint of a Multi-AZ file system to its active server."""
    declared = get_path(file_system.properties, f"{block}.EndpointIpAddressRange")
    try:
        destination = IPv4Network(route.get("DestinationCidrBlock"))
        if isinstance(declared, str):
            is_endpoint = destination.subnet_of(IPv4Network(declared))
        else:
            # Without a declared range, FSx chooses a private one.
            is_endpoint = destination.is_private
    except ValueError:
        return False

    is_service_interface = "NetworkInterfaceId" in route and "InstanceId" not in route
    return is_endpoint and destination.num_addresses == 1 and is_service_interface


def _build_delete_route_request(read: ResourceRead) -> dict[str, str]:
    route = read.get("child")
    return {"RouteTableId": read.id} | {name: route[name] for name in DESTINATIONS if route.get(name)}


def _get_removal_refusal(route: Child) -> str:
    if route.get("Origin") == "CreateRouteTable":
        return "the local route cannot be deleted. Restore it with `aws ec2 replace-route --local-target`"
    return ""


def _is_internet_route(route: Child) -> bool:
    return _get_destination(route) in ANYWHERE_CIDRS and route.get("GatewayId", "").startswith("igw-")


ROUTE_TABLE_CHILDREN = (
    ChildCollection(
        name="Routes",
        calls=(
            Call(
                "DescribeRouteTables",
                {"RouteTableIds": ["{id}"]},
                result_path="RouteTables.0.Routes",
                cached_path="main.Routes",
            ),
        ),
        identity=_get_destination,
        omit=("State",),
        declared_by=(
            DeclaredBy(
                "AWS::EC2::Route",
                parent="RouteTableId",
                keys=lambda record: [
                    _get_destination(record.properties),
                    normalize_cidr(record.physical_id.rpartition("|")[2]),
                ],
                values=pair_fields(
                    "GatewayId",
                    "NatGatewayId",
                    "NetworkInterfaceId",
                    "TransitGatewayId",
                    "VpcPeeringConnectionId",
                ),
            ),
            *(
                DeclaredBy(
                    "AWS::FSx::FileSystem",
                    parent=f"{block}.RouteTableIds",
                    creates=partial(_is_floating_route, block),
                    is_side_effect=True,
                )
                for block in ("OntapConfiguration", "OpenZFSConfiguration")
            ),
        ),
        is_implicit=_is_implicit_route,
        created_by="CreateRoute",
        effect="An added route redirects traffic",
        public=("a default route to the internet was added", _is_internet_route),
        removal=Removal(
            Write("DeleteRoute", _build_delete_route_request),
            resources=(build_arn_template("ec2", "route-table/{id}"),),
            warning="traffic to the destination takes another route or is dropped",
            refuse=_get_removal_refusal,
        ),
    ),
)
