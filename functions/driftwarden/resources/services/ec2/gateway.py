"""Internet and NAT gateways."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.resources.services.ec2.common import TAGS, build_id_batch
from driftwarden.resources.spec.attached_values import attached_by
from driftwarden.resources.spec.citations import CDKD_READER, TERRAFORM
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import tag_list
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import SiblingLookup
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.watched import watch_additions, watch_elements
from driftwarden.resources.spec.writes import Recreation, Write

_INTERNET_GATEWAY_NOT_FOUND_CODES = ("InvalidInternetGatewayID.NotFound",)
_INTERNET_GATEWAYS = build_id_batch("InternetGateways", "InternetGatewayId", "internet-gateway-id", "{id.0}")


def _find_declared_vpcs(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Yield the VPCs of declared attachments, and those whose own scan reports an added gateway."""
    yield from attached_by("AWS::EC2::VPCGatewayAttachment", "InternetGatewayId", "VpcId")(record, stack)
    yield from (vpc.physical_id for vpc in stack.find_by_type("AWS::EC2::VPC"))


INTERNET_GATEWAY = ResourceType(
    name="AWS::EC2::InternetGateway",
    not_found_codes=_INTERNET_GATEWAY_NOT_FOUND_CODES,
    calls=(
        Call("DescribeInternetGateways", {"InternetGatewayIds": ["{id}"]}, result_path="InternetGateways.0"),
    ),
    batches=(_INTERNET_GATEWAYS,),
    uncaptured=("Tags",),
    non_schema_fields={
        "Attachments": watch_additions("Attachments", "VpcId", owned_by=_find_declared_vpcs),
    },
    properties={"Tags": Prop(tag_list, write=TAGS)},
)


def _is_attached_to_vpc(attachment: Mapping[str, Any], context: ResourceRead) -> bool:
    vpc_id = context.id_parts[1]
    return attachment.get("VpcId") == vpc_id and attachment.get("State") not in {"detaching", "detached"}


VPC_GATEWAY_ATTACHMENT = ResourceType(
    name="AWS::EC2::VPCGatewayAttachment",
    reader_id="{props.InternetGatewayId}|{props.VpcId}",
    cloud_control_if=("VpnGatewayId",),
    id_part_count=2,
    not_found_codes=_INTERNET_GATEWAY_NOT_FOUND_CODES,
    calls=(
        Call(
            "DescribeInternetGateways",
            {"InternetGatewayIds": ["{id.0}"]},
            result_path="InternetGateways.0.Attachments",
            match=_is_attached_to_vpc,
        ),
    ),
    batches=(_INTERNET_GATEWAYS,),
    properties={
        "InternetGatewayId": Prop(response_path="id.0"),
        "VpcId": Prop(response_path="id.1"),
        "VpnGatewayId": Prop(
            unreadable_reason="the physical id can only be used to look up an internet gateway attachment",
            evidence=CDKD_READER,
        ),
    },
    recreation=Recreation(
        (
            Write("AttachInternetGateway", when=lambda update: update.is_unset("VpnGatewayId")),
            Write("AttachVpnGateway", when=lambda update: not update.is_unset("VpnGatewayId")),
        )
    ),
)


def _count_secondary_addresses(context: ResourceRead) -> Any:
    count = len(_list_secondary_addresses(context))
    if count or "SecondaryPrivateIpAddressCount" in context.properties:
        return count
    return ABSENT


def _build_secondary_reader(field: str) -> Callable[[ResourceRead], Any]:

    def read(context: ResourceRead) -> Any:
        addresses = _list_secondary_addresses(context)
        return [address[field] for address in addresses if address.get(field)] or ABSENT

    return read


def _list_secondary_addresses(context: ResourceRead) -> list[Mapping[str, Any]]:
    if context.get("main.AvailabilityMode", "zonal") == "regional":
        return []
    addresses = context.get("main.NatGatewayAddresses", [])
    # Without `IsPrimary`, the first address is the primary one.
    return [address for index, address in enumerate(addresses) if not address.get("IsPrimary", index == 0)]


def _read_zone_addresses(context: ResourceRead) -> Any:
    """Group the addresses of a regional NAT gateway by zone, named as in the template."""
    if context.get("main.AvailabilityMode", "zonal") != "regional":
        return ABSENT

    zones: dict[tuple[Any, Any], list[str]] = {}
    for address in context.get("main.NatGatewayAddresses", []):
        zone = address.get("AvailabilityZone"), address.get("AvailabilityZoneId")
        if address.get("AllocationId"):
            zones.setdefault(zone, []).append(address["AllocationId"])

    declared = {*iter_strings(context.properties.get("AvailabilityZoneAddresses"))}
    entries = []
    for (zone_name, zone_id), allocation_ids in zones.items():
        entry: dict[str, Any] = {"AllocationIds": sorted(allocation_ids)}
        if zone_name and zone_id not in declared:
            entry["AvailabilityZone"] = zone_name
        else:
            entry["AvailabilityZoneId"] = zone_id
        entries.append(entry)
    return entries or ABSENT


_AUTOMATIC = Prop(
    rewritten_reason="a regional gateway in automatic mode adds and removes zones as workloads change",
    evidence="CreateNatGateway reference",
)

NAT_GATEWAY = ResourceType(
    name="AWS::EC2::NatGateway",
    deploy_inputs=("MaxDrainDurationSeconds",),
    console_page="vpcconsole/home#NatGatewayDetails:natGatewayId={id}",
    not_found_codes=("NatGatewayNotFound",),
    read_formats={"AvailabilityZoneAddresses": 1},
    calls=(
        Call(
            "DescribeNatGateways",
            {"NatGatewayIds": ["{id}"]},
            result_path="NatGateways.0",
            # Deleted gateways stay visible for about an hour (VPC User Guide, "Delete a NAT gateway").
            status_path="State",
        ),
    ),
    uncaptured=("AvailabilityZoneAddresses", "SecondaryAllocationIds", "SecondaryPrivateIpAddresses", "Tags"),
    non_schema_fields={
        "AttachedAppliances": watch_elements("AttachedAppliances", "ApplianceArn"),
    },
    properties={
        "AllocationId": replace(_AUTOMATIC, response_path="NatGatewayAddresses.0.AllocationId"),
        "AvailabilityMode": Prop(default="zonal", evidence="CreateNatGateway reference"),
        "AvailabilityZoneAddresses": replace(_AUTOMATIC, read=_read_zone_addresses),
        "ConnectivityType": Prop(),
        "PrivateIpAddress": replace(_AUTOMATIC, response_path="NatGatewayAddresses.0.PrivateIp"),
        "SecondaryAllocationIds": Prop(read=_build_secondary_reader("AllocationId")),
        "SecondaryPrivateIpAddressCount": Prop(read=_count_secondary_addresses),
        "SecondaryPrivateIpAddresses": Prop(
            read=_build_secondary_reader("PrivateIp"), kind=ComparisonKind.SET, evidence=TERRAFORM
        ),
        "SubnetId": Prop(),
        "Tags": Prop(tag_list, write=TAGS),
        "VpcId": Prop(),
    },
)
