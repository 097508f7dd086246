"""VPCs and subnets."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.answers import dig
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.comparing import Keyed
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import if_any, non_empty, pick, tag_list
from driftwarden.resources.ec2.by_id import by_id
from driftwarden.resources.ec2.tags import TAGS
from driftwarden.resources.sources import DESCRIBED, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType, Write

_VPC_GONE = ("InvalidVpcID.NotFound",)


def _attribute(name: str, into: str) -> Call:
    return Call(
        "DescribeVpcAttribute",
        {"VpcId": "{id}", "Attribute": f"{name[0].lower()}{name[1:]}"},
        at=f"{name}.Value",
        into=into,
        absent=_VPC_GONE,
    )


def _resolves(update: Update) -> bool:
    """Return whether DNS support should be enabled, which is the default."""
    return update.unset("EnableDnsSupport") or update.wanted("EnableDnsSupport") is True


_EXCLUSIONS: Final = (
    "EgressOnlyInternetGateway",
    "ElasticFileSystem",
    "InternetGateway",
    "Lambda",
    "NatGateway",
    "VirtualPrivateGateway",
    "VpcLattice",
    "VpcPeering",
)


def _encryption(control: Mapping[str, Any]) -> dict[str, Any]:
    """Convert each exclusion's state to CloudFormation's `enable` or `disable`."""
    states = control.get("ResourceExclusions") or {}
    excluded = {
        f"{name}Exclusion": "enable" if states[name].get("State") in ("enabled", "enabling") else "disable"
        for name in _EXCLUSIONS
        if states.get(name)
    }
    return {**pick("Mode")(control), **excluded}


_NAMED: Final = {"VpcId": "{id}"}
# Hostnames require DNS support, so it is enabled before them and disabled after them.
_DNS = Write("ModifyVpcAttribute", _NAMED, when=_resolves)
_HOST_NAMES = Write("ModifyVpcAttribute", _NAMED)
_NO_DNS = Write("ModifyVpcAttribute", _NAMED, when=lambda update: not _resolves(update))
_VPC_TENANCY = Write("ModifyVpcTenancy", _NAMED)

VPC = ResourceType(
    name="AWS::EC2::VPC",
    service="ec2",
    gone=_VPC_GONE,
    calls=(
        Call("DescribeVpcs", {"VpcIds": ["{id}"]}, at="Vpcs.0"),
        _attribute("EnableDnsHostnames", "hostnames"),
        _attribute("EnableDnsSupport", "support"),
    ),
    batches=(by_id("DescribeVpcs", "Vpcs", "VpcId", "vpc-id"),),
    properties={
        "CidrBlock": Prop(),
        "EnableDnsHostnames": Prop(
            at="hostnames",
            write=_HOST_NAMES,
            to="EnableDnsHostnames.Value",
            unset=False,
            warn=Caution("instances lose their public DNS names", becomes(False)),
        ),
        "EnableDnsSupport": Prop(
            at="support",
            write=(_DNS, _NO_DNS),
            to="EnableDnsSupport.Value",
            unset=True,
            warn=Caution("instances can no longer resolve names", becomes(False)),
        ),
        "InstanceTenancy": Prop(
            write=_VPC_TENANCY,
            unset="default",
            refuse=Caution(
                "a VPC can only be made dedicated when it is created", becomes("dedicated", "host")
            ),
        ),
        "Tags": Prop(tag_list, write=TAGS),
        "VpcEncryptionControl": Prop(if_any(_encryption), at="EncryptionControl"),
    },
    writes=(_DNS, _HOST_NAMES, _NO_DNS, _VPC_TENANCY, TAGS),
)

# The operation changes one attribute at a time.
_SUBNET_ATTRIBUTE = Write("ModifySubnetAttribute", {"SubnetId": "{id}"}, style="each")


def _ipv6_block(blocks: list[Mapping[str, Any]]) -> Any:
    """Skip disassociated blocks, which stay listed for a while."""
    used = (b for b in blocks if dig(b, "Ipv6CidrBlockState.State") in ("associated", "associating"))
    return next((block.get("Ipv6CidrBlock", ABSENT) for block in used), ABSENT)


_RECORDS_ON_LAUNCH: Final = ("EnableResourceNameDnsAAAARecord", "EnableResourceNameDnsARecord")

SUBNET = ResourceType(
    name="AWS::EC2::Subnet",
    service="ec2",
    gone=("InvalidSubnetID.NotFound",),
    calls=(Call("DescribeSubnets", {"SubnetIds": ["{id}"]}, at="Subnets.0"),),
    batches=(by_id("DescribeSubnets", "Subnets", "SubnetId", "subnet-id"),),
    properties={
        "AssignIpv6AddressOnCreation": Prop(
            default=False,
            write=_SUBNET_ATTRIBUTE,
            to="AssignIpv6AddressOnCreation.Value",
            warn=Caution("new instances get a public address", becomes(True)),
            evidence=DESCRIBED,
        ),
        "AvailabilityZone": Prop(),
        "AvailabilityZoneId": Prop(),
        "CidrBlock": Prop(),
        "EnableDns64": Prop(
            default=False,
            write=_SUBNET_ATTRIBUTE,
            to="EnableDns64.Value",
            warn=Caution("IPv6-only hosts can no longer reach IPv4-only destinations", becomes(False)),
            evidence="Terraform's aws_subnet: enable_dns64",
        ),
        "Ipv6CidrBlock": Prop(_ipv6_block, at="Ipv6CidrBlockAssociationSet"),
        "Ipv6Native": Prop(),
        "MapPublicIpOnLaunch": Prop(
            write=_SUBNET_ATTRIBUTE,
            to="MapPublicIpOnLaunch.Value",
            unset=False,
            warn=Caution("new instances get a public address", becomes(True)),
        ),
        "OutpostArn": Prop(non_empty()),
        "PrivateDnsNameOptionsOnLaunch": Prop(if_any(pick(*_RECORDS_ON_LAUNCH, "HostnameType"))),
        **{
            f"PrivateDnsNameOptionsOnLaunch.{name}": Prop(
                default=False,
                write=_SUBNET_ATTRIBUTE,
                to=f"{name}OnLaunch.Value",
                evidence="Terraform's aws_subnet: enable_resource_name_dns_..._on_launch",
            )
            for name in _RECORDS_ON_LAUNCH
        },
        "PrivateDnsNameOptionsOnLaunch.HostnameType": Prop(
            write=_SUBNET_ATTRIBUTE, to="PrivateDnsHostnameTypeOnLaunch"
        ),
        "Tags": Prop(tag_list, write=TAGS),
        "VpcId": Prop(),
    },
    writes=(_SUBNET_ATTRIBUTE, TAGS),
)

PREFIX_LIST = ResourceType(
    name="AWS::EC2::PrefixList", properties={"Entries": Prop(kind=Keyed(("Cidr",)), evidence=TERRAFORM)}
)


TYPES = (VPC, SUBNET, PREFIX_LIST)
