"""Internet and NAT gateways."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.model import ABSENT
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import tag_list
from driftwarden.resources.ec2.by_id import by_id
from driftwarden.resources.ec2.tags import TAGS
from driftwarden.resources.sources import DEPLOY_TOOL, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType

_INTERNET_GATEWAY_GONE = ("InvalidInternetGatewayID.NotFound",)
_INTERNET_GATEWAYS = by_id(
    "DescribeInternetGateways", "InternetGateways", "InternetGatewayId", "internet-gateway-id", "{id.0}"
)

INTERNET_GATEWAY = ResourceType(
    name="AWS::EC2::InternetGateway",
    service="ec2",
    gone=_INTERNET_GATEWAY_GONE,
    calls=(Call("DescribeInternetGateways", {"InternetGatewayIds": ["{id}"]}, at="InternetGateways.0"),),
    batches=(_INTERNET_GATEWAYS,),
    properties={"Tags": Prop(tag_list, write=TAGS)},
    writes=(TAGS,),
)

VPC_GATEWAY_ATTACHMENT = ResourceType(
    name="AWS::EC2::VPCGatewayAttachment",
    service="ec2",
    id_parts=2,
    gone=_INTERNET_GATEWAY_GONE,
    calls=(
        Call(
            "DescribeInternetGateways",
            {"InternetGatewayIds": ["{id.0}"]},
            at="InternetGateways.0.Attachments",
            one=lambda attachment, reading: attachment.get("VpcId") == reading.parts[1],
        ),
    ),
    batches=(_INTERNET_GATEWAYS,),
    properties={
        "InternetGatewayId": Prop(at="id.0"),
        "VpcId": Prop(at="id.1"),
        "VpnGatewayId": Prop(
            unread="the physical id can only be used to look up an internet gateway attachment",
            evidence=DEPLOY_TOOL,
        ),
    },
)


def _secondary(member: str) -> Callable[[Reading], Any]:

    def read(reading: Reading) -> Any:
        beside = _beside(reading)
        return [address[member] for address in beside if address.get(member)] or ABSENT

    return read


def _beside(reading: Reading) -> list[Mapping[str, Any]]:
    if reading.get("main.AvailabilityMode", "zonal") == "regional":
        return []
    addresses = reading.get("main.NatGatewayAddresses", [])
    return [a for number, a in enumerate(addresses) if not a.get("IsPrimary", number == 0)]


def _zones(reading: Reading) -> Any:
    """Group the addresses of a regional NAT gateway by Availability Zone."""
    if reading.get("main.AvailabilityMode", "zonal") != "regional":
        return ABSENT
    zones: dict[tuple[Any, Any], list[str]] = {}
    for address in reading.get("main.NatGatewayAddresses", []):
        zone = address.get("AvailabilityZone"), address.get("AvailabilityZoneId")
        if address.get("AllocationId"):
            zones.setdefault(zone, []).append(address["AllocationId"])
    return [
        {
            "AllocationIds": sorted(ids),
            **({"AvailabilityZone": name} if name else {"AvailabilityZoneId": number}),
        }
        for (name, number), ids in zones.items()
    ] or ABSENT


NAT_GATEWAY = ResourceType(
    name="AWS::EC2::NatGateway",
    service="ec2",
    gone=("NatGatewayNotFound",),
    calls=(
        Call(
            "DescribeNatGateways",
            {"NatGatewayIds": ["{id}"]},
            at="NatGateways",
            # Deleted gateways stay visible for about an hour (VPC User Guide, "Delete a NAT gateway").
            one=lambda gateway, _: gateway.get("State") not in {"deleting", "deleted"},
        ),
    ),
    properties={
        "AllocationId": Prop(at="NatGatewayAddresses.0.AllocationId"),
        "AvailabilityMode": Prop(default="zonal", evidence="CreateNatGateway reference"),
        "AvailabilityZoneAddresses": Prop(read=_zones),
        "ConnectivityType": Prop(),
        "PrivateIpAddress": Prop(at="NatGatewayAddresses.0.PrivateIp"),
        "SecondaryAllocationIds": Prop(read=_secondary("AllocationId")),
        "SecondaryPrivateIpAddressCount": Prop(read=lambda reading: len(_beside(reading)) or ABSENT),
        "SecondaryPrivateIpAddresses": Prop(read=_secondary("PrivateIp"), kind=Kind.SET, evidence=TERRAFORM),
        "SubnetId": Prop(),
        "Tags": Prop(tag_list, write=TAGS),
        "VpcId": Prop(),
    },
    writes=(TAGS,),
)

TYPES = (INTERNET_GATEWAY, VPC_GATEWAY_ATTACHMENT, NAT_GATEWAY)
