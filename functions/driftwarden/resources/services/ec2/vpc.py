"""VPCs and subnets."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.services.ec2.common import TAGS, build_id_batch
from driftwarden.resources.services.ec2.vpc_children import VPC_CHILDREN
from driftwarden.resources.spec.attached_values import attached_by
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import RECORDED, SCHEMA_DESCRIPTION, TERRAFORM
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.controllers import ControlledValue, accept_attached, accept_if
from driftwarden.resources.spec.converters import drop_empty_result, non_empty, pick, tag_list, to_camel_case
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.networks import normalize_cidr
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import SiblingLookup, refers_to
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes
from driftwarden.resources.spec.watched import WatchedField, watch_elements
from driftwarden.resources.spec.writes import RequestBody, Write

_VPC_NOT_FOUND_CODES = ("InvalidVpcID.NotFound",)


def _build_attribute_call(name: str, result_key: str) -> Call:
    return Call(
        "DescribeVpcAttribute",
        {"VpcId": "{id}", "Attribute": to_camel_case(name)},
        result_path=f"{name}.Value",
        result_key=result_key,
        not_configured_codes=_VPC_NOT_FOUND_CODES,
    )


def _wants_dns_support(update: CheckedUpdate) -> bool:
    """Return whether DNS support should be enabled, which is the default."""
    return update.is_unset("EnableDnsSupport") or update.get_desired("EnableDnsSupport") is True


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


def _has_declared_encryption_control(value: ControlledValue) -> bool:
    controls = value.all_stacks.find_by_type("AWS::EC2::VPCEncryptionControl")
    return any(refers_to(control.properties.get("VpcId"), value.record) for control in controls)


def _convert_encryption_control(control: Mapping[str, Any]) -> dict[str, Any]:
    """Convert each exclusion's state to CloudFormation's `enable` or `disable`."""
    states = control.get("ResourceExclusions") or {}
    result: dict[str, Any] = pick("Mode")(control)
    for name in _EXCLUSIONS:
        if not states.get(name):
            continue
        if states[name].get("State") in ("enabled", "enabling"):
            result[f"{name}Exclusion"] = "enable"
        else:
            result[f"{name}Exclusion"] = "disable"
    return result


_ID_PARAMS: Final = {"VpcId": "{id}"}
# Hostnames require DNS support, so it is enabled before them and disabled after them.
_ENABLE_DNS = Write("ModifyVpcAttribute", _ID_PARAMS, when=_wants_dns_support)
_HOST_NAMES = Write("ModifyVpcAttribute", _ID_PARAMS)
_DISABLE_DNS = Write("ModifyVpcAttribute", _ID_PARAMS, when=lambda update: not _wants_dns_support(update))
_VPC_TENANCY = Write("ModifyVpcTenancy", _ID_PARAMS)


_IN_VPC = {"Name": "vpc-id", "Values": ["{id}"]}
_DEFAULT_ACL = Call("DescribeNetworkAcls", {"Filters": [_IN_VPC, {"Name": "default", "Values": ["true"]}]})
_DEFAULT_GROUP = Call(
    "DescribeSecurityGroups", {"Filters": [_IN_VPC, {"Name": "group-name", "Values": ["default"]}]}
)


def _watch_public_access_block(id_property: str) -> WatchedField:
    """Declare the mode of VPC Block Public Access, which an exclusion can lift for one VPC or subnet."""
    return WatchedField(
        "BlockPublicAccessStates.InternetGatewayBlockMode",
        safe=("block-ingress", "block-bidirectional"),
        owned_by=attached_by("AWS::EC2::VPCBlockPublicAccessExclusion", id_property),
    )


def _list_added_blocks(context: ResourceRead) -> list[str]:
    """List the address ranges besides the primary one."""
    blocks = []
    for prefix in ("", "Ipv6"):
        for item in context.get(f"{prefix}CidrBlockAssociationSet", []):
            if get_path(item, f"{prefix}CidrBlockState.State") not in ("disassociated", "failed"):
                blocks.append(item.get(f"{prefix}CidrBlock"))
    return [block for block in blocks if block and block != context.get("CidrBlock")]


def _find_declared_blocks(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Yield the declared ranges. If AWS or IPAM chooses one, any range of its IP version may be that one."""
    for other in stack.find_by_type("AWS::EC2::VPCCidrBlock"):
        declared = other.properties
        if declared.get("VpcId") != record.physical_id:
            continue
        if block := declared.get("CidrBlock") or declared.get("Ipv6CidrBlock"):
            yield normalize_cidr(str(block))
        elif "Ipv4IpamPoolId" in declared:
            yield lambda block: ":" not in block
        else:
            yield lambda block: ":" in block


def _list_other_exclusions(context: ResourceRead) -> list[str]:
    """List the exclusions from encryption that are on, and that the schema lacks."""
    states = {
        name: context.get(f"EncryptionControl.ResourceExclusions.{name}.State")
        for name in ("ApiGatewayV2", "GlobalAccelerator")
    }
    return [name for name, state in states.items() if state in ("enabling", "enabled")]


VPC = ParentType(
    name="AWS::EC2::VPC",
    deploy_inputs=("Ipv4IpamPoolId", "Ipv4NetmaskLength"),
    immutable=("CidrBlock",),
    extra_read_calls=(_DEFAULT_ACL, _DEFAULT_GROUP),
    attributes={
        "DefaultNetworkAcl": LiveAttribute("NetworkAcls.0.NetworkAclId", _DEFAULT_ACL),
        "DefaultSecurityGroup": LiveAttribute("SecurityGroups.0.GroupId", _DEFAULT_GROUP),
    },
    console_page="vpcconsole/home#VpcDetails:VpcId={id}",
    not_found_codes=_VPC_NOT_FOUND_CODES,
    calls=(
        Call("DescribeVpcs", {"VpcIds": ["{id}"]}, result_path="Vpcs.0", status_path="State"),
        _build_attribute_call("EnableDnsHostnames", "hostnames"),
        _build_attribute_call("EnableDnsSupport", "support"),
    ),
    batches=(build_id_batch("Vpcs", "VpcId", "vpc-id"),),
    children=VPC_CHILDREN,
    uncaptured=("Tags",),
    non_schema_fields={
        "BlockPublicAccess": _watch_public_access_block("VpcId"),
        "CidrBlocks": WatchedField(_list_added_blocks, empty=[], safe=([],), owned_by=_find_declared_blocks),
        "DhcpOptionsId": WatchedField(
            "DhcpOptionsId",
            empty="default",
            safe=("default",),
            owned_by=attached_by("AWS::EC2::VPCDHCPOptionsAssociation", "VpcId", "DhcpOptionsId"),
            set_by=("AssociateDhcpOptions",),
        ),
        "NetworkFirewallAssociations": watch_elements(
            "NetworkFirewallAssociations", "FirewallArn", "FirewallMode"
        ),
        "EncryptionExclusions": WatchedField(
            _list_other_exclusions, safe=([],), derived_from=("EncryptionControl",)
        ),
    },
    properties={
        "CidrBlock": Prop(),
        "EnableDnsHostnames": Prop(
            response_path="hostnames",
            write=_HOST_NAMES,
            request_path="EnableDnsHostnames.Value",
            unset=False,
            warn=RevertWarning("instances lose their public DNS names", becomes(False)),
        ),
        "EnableDnsSupport": Prop(
            response_path="support",
            write=(_ENABLE_DNS, _DISABLE_DNS),
            request_path="EnableDnsSupport.Value",
            unset=True,
            warn=RevertWarning(
                "instances can no longer resolve names through the Amazon DNS server", becomes(False)
            ),
            initial_value=True,
            evidence=RECORDED,
        ),
        "InstanceTenancy": Prop(
            write=_VPC_TENANCY,
            unset="default",
            warn="new instances can run on shared hardware, and the VPC cannot be made dedicated again",
            refuse=RevertWarning(
                "a VPC can only be made dedicated when it is created", becomes("dedicated", "host")
            ),
        ),
        "Tags": Prop(tag_list, write=TAGS),
        "VpcEncryptionControl": Prop(
            drop_empty_result(_convert_encryption_control),
            response_path="EncryptionControl",
            controlled_by=accept_if(_has_declared_encryption_control),
            survives_deploy=True,
            evidence="CreateVpcEncryptionControl reference",
        ),
    },
    writes=(_ENABLE_DNS, _HOST_NAMES, _DISABLE_DNS, _VPC_TENANCY, TAGS),
)


def _check_ipv6_range(update: CheckedUpdate) -> None:
    assigns = update.differs("AssignIpv6AddressOnCreation") and update.desired.get(
        "AssignIpv6AddressOnCreation"
    )
    if assigns and update.is_unset("Ipv6CidrBlock"):
        raise UpdateFailed(
            "EC2 assigns IPv6 addresses only in a subnet that has an IPv6 range. Associate the range, and "
            "revert again"
        )


# The operation changes one attribute at a time.
_SUBNET_ATTRIBUTE = Write(
    "ModifySubnetAttribute",
    {"SubnetId": "{id}"},
    body=RequestBody.ONE_PROPERTY_PER_REQUEST,
    check=_check_ipv6_range,
)


def _find_active_ipv6_block(blocks: list[Mapping[str, Any]]) -> Any:
    """Skip disassociated blocks, which stay listed for a while."""
    for block in blocks:
        if get_path(block, "Ipv6CidrBlockState.State") in ("associated", "associating"):
            return block.get("Ipv6CidrBlock", ABSENT)
    return ABSENT


_IPV6_ONLY: Final = ("Ipv6Native",)
"""Such a subnet assigns IPv6 addresses and AAAA records (response in manageiq-providers-amazon PR 914)."""

_RECORDS_ON_LAUNCH: Final = ("EnableResourceNameDnsAAAARecord", "EnableResourceNameDnsARecord")

SUBNET = ResourceType(
    name="AWS::EC2::Subnet",
    deploy_inputs=("Ipv4IpamPoolId", "Ipv4NetmaskLength", "Ipv6IpamPoolId", "Ipv6NetmaskLength"),
    immutable=("CidrBlock",),
    attributes={
        "AvailabilityZone": LiveAttribute("AvailabilityZone"),
        "AvailabilityZoneId": LiveAttribute("AvailabilityZoneId"),
    },
    console_page="vpcconsole/home#SubnetDetails:subnetId={id}",
    not_found_codes=("InvalidSubnetID.NotFound",),
    calls=(Call("DescribeSubnets", {"SubnetIds": ["{id}"]}, result_path="Subnets.0"),),
    batches=(build_id_batch("Subnets", "SubnetId", "subnet-id"),),
    uncaptured=("Tags",),
    non_schema_fields={
        "BlockPublicAccess": _watch_public_access_block("SubnetId"),
        "CustomerOwnedIpv4Pool": WatchedField("CustomerOwnedIpv4Pool", empty=""),
        "MapCustomerOwnedIpOnLaunch": WatchedField("MapCustomerOwnedIpOnLaunch", safe=(False,)),
        "NetworkFirewallConnectivityType": WatchedField("NetworkFirewallConnectivityType"),
    },
    properties={
        "AssignIpv6AddressOnCreation": Prop(
            default=False,
            inherited_from=_IPV6_ONLY,
            write=_SUBNET_ATTRIBUTE,
            request_path="AssignIpv6AddressOnCreation.Value",
            warn=RevertWarning("new instances get a public address", becomes(True), restates=("P-SUBNET",)),
            evidence=SCHEMA_DESCRIPTION,
        ),
        "AvailabilityZone": Prop(),
        "AvailabilityZoneId": Prop(),
        "CidrBlock": Prop(),
        "EnableDns64": Prop(
            default=False,
            write=_SUBNET_ATTRIBUTE,
            request_path="EnableDns64.Value",
            warn=RevertWarning("IPv6-only hosts can no longer reach IPv4-only destinations", becomes(False)),
            evidence="Terraform's aws_subnet: enable_dns64",
        ),
        "Ipv6CidrBlock": Prop(
            _find_active_ipv6_block,
            response_path="Ipv6CidrBlockAssociationSet",
            controlled_by=accept_attached("AWS::EC2::SubnetCidrBlock", "SubnetId", "Ipv6CidrBlock"),
            survives_deploy=True,
            evidence="AssociateSubnetCidrBlock reference",
        ),
        "Ipv6Native": Prop(),
        "MapPublicIpOnLaunch": Prop(
            write=_SUBNET_ATTRIBUTE,
            request_path="MapPublicIpOnLaunch.Value",
            default=False,
            evidence=SCHEMA_DESCRIPTION,
            warn=RevertWarning("new instances get a public address", becomes(True), restates=("P-SUBNET",)),
        ),
        "OutpostArn": Prop(non_empty()),
        "PrivateDnsNameOptionsOnLaunch": Prop(drop_empty_result(pick(*_RECORDS_ON_LAUNCH, "HostnameType"))),
        **{
            f"PrivateDnsNameOptionsOnLaunch.{name}": Prop(
                default=False,
                inherited_from=_IPV6_ONLY,
                write=_SUBNET_ATTRIBUTE,
                request_path=f"{name}OnLaunch.Value",
                evidence="Terraform's aws_subnet: enable_resource_name_dns_..._on_launch",
            )
            for name in _RECORDS_ON_LAUNCH
        },
        "PrivateDnsNameOptionsOnLaunch.HostnameType": Prop(
            write=_SUBNET_ATTRIBUTE, request_path="PrivateDnsHostnameTypeOnLaunch"
        ),
        "Tags": Prop(tag_list, write=TAGS),
        "VpcId": Prop(),
    },
)

PREFIX_LIST = ResourceType(
    name="AWS::EC2::PrefixList", properties={"Entries": Prop(kind=KeyedList(("Cidr",)), evidence=TERRAFORM)}
)
