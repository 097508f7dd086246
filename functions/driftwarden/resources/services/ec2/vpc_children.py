"""The subnets, gateways, connections and endpoints that can be added to a VPC outside a stack."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.severity import SeverityLevel
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    Removal,
    list_call,
)
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.writes import Write

_VPC_ARN: Final = build_arn_template("ec2", "vpc/{id}")
_ENDED_STATES: Final = frozenset(
    {"deleted", "deleting", "detached", "detaching", "expired", "failed", "rejected"}
)
"""EC2 keeps describing resources in these states for a while."""


def _describe(kind: str, filter_name: str, parameter: str = "Filters") -> Call:
    return list_call(f"Describe{kind}", {parameter: [{"Name": filter_name, "Values": ["{id}"]}]}, kind)


def _links_to_vpc(item: Child, vpc_id: str) -> bool:
    """Return whether an active resource is in or attached to the VPC. Each type names its VPC elsewhere."""
    if str(item.get("State") or get_path(item, "Status.Code")).lower() in _ENDED_STATES:
        return False

    links = (
        item,
        {"VpcId": item.get("ResourceId")},
        item.get("RequesterVpcInfo", {}),
        item.get("AccepterVpcInfo", {}),
        *item.get("Attachments", ()),
        *item.get("VpcAttachments", ()),
    )
    return any(link.get("VpcId") == vpc_id and link.get("State") not in _ENDED_STATES for link in links)


def _build_vpc_collection(name: str, *calls: Call, identity: str, **settings: Any) -> ChildCollection:
    """Declare the active resources that `calls` return and that are in or attached to the VPC."""

    def list_children(read: ChildRead) -> Iterable[Child]:
        items = {item[identity]: item for call in calls for item in read.fetch(call)}
        return [item for item in items.values() if _links_to_vpc(item, read.id)]

    omit = ("State", "AvailableIpAddressCount", "ExpirationTime", "DnsEntries", "NetworkInterfaceIds")
    return ChildCollection(
        name=name, calls=calls, list_children=list_children, identity=identity, omit=omit, **settings
    )


def _is_guardduty_endpoint(endpoint: Child, read: ChildRead) -> bool:
    """Recognize the endpoint that GuardDuty Runtime Monitoring creates."""
    guardduty = f"com.amazonaws.{read.region}.guardduty-data"
    return endpoint.get("ServiceName") in (guardduty, f"{guardduty}-fips")


VPC_CHILDREN = (
    _build_vpc_collection(
        "Subnets",
        _describe("Subnets", "vpc-id"),
        identity="SubnetId",
        declared_by=(DeclaredBy("AWS::EC2::Subnet"),),
        created_by="CreateSubnet",
        level=SeverityLevel.MEDIUM,
        effect="An added subnet uses the VPC's address space",
        removal="workloads may be running in the subnet",
    ),
    _build_vpc_collection(
        "InternetGateways",
        _describe("InternetGateways", "attachment.vpc-id"),
        identity="InternetGatewayId",
        declared_by=(DeclaredBy("AWS::EC2::VPCGatewayAttachment", parent="VpcId", keys="InternetGatewayId"),),
        created_by="AttachInternetGateway",
        effect="An added gateway can connect the VPC to the internet",
        removal=Removal(
            Write(
                "DetachInternetGateway", {"VpcId": "{id}", "InternetGatewayId": "{child.InternetGatewayId}"}
            ),
            resources=(_VPC_ARN, build_arn_template("ec2", "internet-gateway/{child.InternetGatewayId}")),
            warning="traffic through the gateway stops",
        ),
    ),
    _build_vpc_collection(
        "EgressOnlyInternetGateways",
        # This operation has no filter for the VPC.
        list_call("DescribeEgressOnlyInternetGateways", {}, "EgressOnlyInternetGateways"),
        identity="EgressOnlyInternetGatewayId",
        declared_by=(DeclaredBy("AWS::EC2::EgressOnlyInternetGateway"),),
        created_by="CreateEgressOnlyInternetGateway",
        effect="An added gateway can send IPv6 traffic to the internet",
        removal=Removal(
            Write(
                "DeleteEgressOnlyInternetGateway",
                {"EgressOnlyInternetGatewayId": "{child.EgressOnlyInternetGatewayId}"},
            ),
            resources=(
                build_arn_template("ec2", "egress-only-internet-gateway/{child.EgressOnlyInternetGatewayId}"),
            ),
            warning="traffic through the gateway stops",
        ),
    ),
    _build_vpc_collection(
        "NatGateways",
        _describe("NatGateways", "vpc-id", "Filter"),
        identity="NatGatewayId",
        declared_by=(DeclaredBy("AWS::EC2::NatGateway"),),
        created_by="CreateNatGateway",
        effect="An added NAT gateway can send traffic out of the VPC",
        removal="deleting a NAT gateway would drop the connections of running workloads",
    ),
    _build_vpc_collection(
        "VpnGateways",
        replace(_describe("VpnGateways", "attachment.vpc-id"), paginate=False),
        identity="VpnGatewayId",
        declared_by=(DeclaredBy("AWS::EC2::VPCGatewayAttachment", parent="VpcId", keys="VpnGatewayId"),),
        created_by="AttachVpnGateway",
        effect="An added gateway can connect the VPC to another network",
        removal=Removal(
            Write("DetachVpnGateway", {"VpcId": "{id}", "VpnGatewayId": "{child.VpnGatewayId}"}),
            resources=(_VPC_ARN, build_arn_template("ec2", "vpn-gateway/{child.VpnGatewayId}")),
            warning="traffic through the gateway stops",
        ),
    ),
    _build_vpc_collection(
        "PeeringConnections",
        _describe("VpcPeeringConnections", "requester-vpc-info.vpc-id"),
        _describe("VpcPeeringConnections", "accepter-vpc-info.vpc-id"),
        identity="VpcPeeringConnectionId",
        declared_by=(DeclaredBy("AWS::EC2::VPCPeeringConnection"),),
        created_by="CreateVpcPeeringConnection",
        effect="An added peering connection links the VPC to another VPC",
        removal=Removal(
            Write("DeleteVpcPeeringConnection", {"VpcPeeringConnectionId": "{child.VpcPeeringConnectionId}"}),
            resources=("arn:{partition}:ec2:*:*:vpc-peering-connection/{child.VpcPeeringConnectionId}",),
            warning="traffic between the VPCs stops",
        ),
    ),
    _build_vpc_collection(
        "TransitGatewayAttachments",
        # Unlike DescribeTransitGatewayVpcAttachments, this returns the gateway's owner.
        _describe("TransitGatewayAttachments", "resource-id"),
        identity="TransitGatewayAttachmentId",
        declared_by=(
            DeclaredBy("AWS::EC2::TransitGatewayAttachment"),
            DeclaredBy("AWS::EC2::TransitGatewayVpcAttachment"),
        ),
        created_by="CreateTransitGatewayVpcAttachment",
        effect="An added attachment connects the VPC to the networks of a transit gateway",
        removal=Removal(
            Write(
                "DeleteTransitGatewayVpcAttachment",
                {"TransitGatewayAttachmentId": "{child.TransitGatewayAttachmentId}"},
            ),
            resources=(
                "arn:{partition}:ec2:{region}:*:transit-gateway-attachment/{child.TransitGatewayAttachmentId}",
            ),
            warning="traffic through the transit gateway stops",
        ),
    ),
    _build_vpc_collection(
        "Endpoints",
        _describe("VpcEndpoints", "vpc-id"),
        identity="VpcEndpointId",
        declared_by=(
            DeclaredBy("AWS::EC2::VPCEndpoint"),
            DeclaredBy("AWS::OpenSearchServerless::VpcEndpoint"),
        ),
        is_implicit=lambda endpoint, _: bool(endpoint.get("RequesterManaged")),
        is_presumed=_is_guardduty_endpoint,
        created_by="CreateVpcEndpoint",
        level=SeverityLevel.MEDIUM,
        effect="An added endpoint connects the VPC to a service",
        removal=Removal(
            Write("DeleteVpcEndpoints", {"VpcEndpointIds": ["{child.VpcEndpointId}"]}),
            resources=(build_arn_template("ec2", "vpc-endpoint/{child.VpcEndpointId}"),),
            warning="traffic through the endpoint stops",
        ),
    ),
)
