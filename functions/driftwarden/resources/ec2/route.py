"""Route tables, their routes, and the subnets that use them."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT, Record
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import tag_list
from driftwarden.resources.ec2.association import own_association
from driftwarden.resources.ec2.by_id import by_id
from driftwarden.resources.ec2.tags import TAGS
from driftwarden.resources.network import network
from driftwarden.resources.siblings import Stack
from driftwarden.resources.spec import Call, Prop, ResourceType, Write

_ROUTE_TABLE_GONE = ("InvalidRouteTableID.NotFound",)

_DESTINATIONS: Final = ("DestinationCidrBlock", "DestinationIpv6CidrBlock", "DestinationPrefixListId")


def _routes(record: Record, stack: Stack) -> Iterator[Any]:
    for other in stack.of_type("AWS::EC2::Route"):
        if other.properties.get("RouteTableId") == record.physical_id:
            yield {key: value for key, value in other.properties.items() if key != "RouteTableId"}


_ROUTE_TABLES: Final = by_id("DescribeRouteTables", "RouteTables", "RouteTableId", "route-table-id", "{id.0}")

ROUTE_TABLE = ResourceType(
    name="AWS::EC2::RouteTable",
    service="ec2",
    gone=_ROUTE_TABLE_GONE,
    calls=(Call("DescribeRouteTables", {"RouteTableIds": ["{id}"]}, at="RouteTables.0"),),
    batches=(_ROUTE_TABLES,),
    properties={
        "Routes": Prop(at=None, owned_by=_routes),
        "Tags": Prop(tag_list, write=TAGS),
        "VpcId": Prop(),
    },
    writes=(TAGS,),
)


def _leads_there(route: Mapping[str, Any], reading: Reading) -> bool:
    return any(_same(route.get(name), reading) for name in _DESTINATIONS)


def _same(destination: str | None, reading: Reading) -> bool:
    return destination is not None and network(destination) == network(reading.parts[1])


def _destination(name: str) -> Callable[[Reading], Any]:
    return lambda reading: reading.parts[1] if _same(reading.get(f"main.{name}", None), reading) else ABSENT


def _gateway(endpoint: bool) -> Callable[[Any], Any]:
    """Separate gateways from VPC endpoints, which EC2 also returns as `GatewayId`."""
    return lambda gateway: gateway if gateway.startswith("vpce-") is endpoint else ABSENT


_TARGETS: Final = (
    "CarrierGatewayId",
    "CoreNetworkArn",
    "EgressOnlyInternetGatewayId",
    "InstanceId",
    "LocalGatewayId",
    "NatGatewayId",
    "NetworkInterfaceId",
    "OdbNetworkArn",
    "TransitGatewayId",
    "VpcPeeringConnectionId",
)
_ALL_TARGETS: Final = (*_TARGETS, "GatewayId", "VpcEndpointId")


def _towards(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Build the ReplaceRoute request. Deleting and recreating the route would interrupt traffic."""
    if update.get("main.Origin", "") == "EnableVgwRoutePropagation":
        raise UpdateFailed("a virtual private gateway propagates this route, so it cannot be replaced")
    destination = [name for name in _DESTINATIONS if update.live.get(name)]
    target = _target(update)
    to = {"LocalTarget": True} if target == ("GatewayId", "local") else dict([target])
    return {**request, destination[0]: update.parts[1], **to}


def _target(update: Update) -> tuple[str, Any]:
    """Select the baseline's single target. EC2 returns an instance together with its network interface."""
    named = {n: update.wanted(n) for n in _ALL_TARGETS if n in update.drifted and not update.unset(n)}
    declared = {n: v for n, v in named.items() if n in update.record.properties}
    found = declared or named
    if found.keys() == {"InstanceId", "NetworkInterfaceId"}:
        del found["NetworkInterfaceId"]
    if len(found) != 1:
        raise UpdateFailed(f"the baseline must have exactly one target, but has {len(found)}")
    return next(iter(found.items()))


_REPLACE = Write("ReplaceRoute", {"RouteTableId": "{id.0}"}, style="bare", complete=_towards)
_GOES_ELSEWHERE: Final = "traffic to this destination is rerouted"
_TARGET = Prop(write=_REPLACE, warn=_GOES_ELSEWHERE)

ROUTE = ResourceType(
    name="AWS::EC2::Route",
    service="ec2",
    id_parts=2,
    gone=_ROUTE_TABLE_GONE,
    calls=(
        Call(
            "DescribeRouteTables", {"RouteTableIds": ["{id.0}"]}, at="RouteTables.0.Routes", one=_leads_there
        ),
    ),
    batches=(_ROUTE_TABLES,),
    properties={
        "CarrierGatewayId": _TARGET,
        "CoreNetworkArn": _TARGET,
        "DestinationCidrBlock": Prop(read=_destination("DestinationCidrBlock")),
        "DestinationIpv6CidrBlock": Prop(read=_destination("DestinationIpv6CidrBlock")),
        "DestinationPrefixListId": Prop(read=_destination("DestinationPrefixListId")),
        "EgressOnlyInternetGatewayId": _TARGET,
        "GatewayId": Prop(_gateway(endpoint=False), write=_REPLACE, warn=_GOES_ELSEWHERE),
        "InstanceId": _TARGET,
        "LocalGatewayId": _TARGET,
        "NatGatewayId": _TARGET,
        "NetworkInterfaceId": _TARGET,
        "OdbNetworkArn": _TARGET,
        "RouteTableId": Prop(at="id.0"),
        "TransitGatewayId": _TARGET,
        "VpcEndpointId": Prop(_gateway(endpoint=True), at="GatewayId", write=_REPLACE, warn=_GOES_ELSEWHERE),
        "VpcPeeringConnectionId": _TARGET,
    },
    writes=(_REPLACE,),
)

SUBNET_ROUTE_TABLE_ASSOCIATION = ResourceType(
    name="AWS::EC2::SubnetRouteTableAssociation",
    service="ec2",
    gone=("InvalidAssociationID.NotFound",),
    calls=(
        Call(
            "DescribeRouteTables",
            {"Filters": [{"Name": "association.route-table-association-id", "Values": ["{id}"]}]},
            at=own_association("DescribeRouteTables", "RouteTables", "RouteTableAssociationId"),
        ),
    ),
    batches=(replace(_ROUTE_TABLES, name="{props.RouteTableId}"),),
    properties={"RouteTableId": Prop(), "SubnetId": Prop()},
)

TYPES = (ROUTE_TABLE, ROUTE, SUBNET_ROUTE_TABLE_ASSOCIATION)
