"""Readers for an instance's volumes, network interfaces and SSM associations."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.model import ABSENT, UNKNOWN
from driftwarden.resources.answers import dig
from driftwarden.resources.contexts import Reading, declares
from driftwarden.resources.convert import each, every, pick
from driftwarden.resources.spec import Call

_of_volume = pick(
    "VolumeType", "Iops", "Throughput", "Encrypted", "KmsKeyId", "SnapshotId", VolumeSize="Size"
)


def volume_ids(reading: Reading) -> Any:
    """Return the ids of the attached EBS volumes, or ABSENT if there are none."""
    mappings = reading.get("main.BlockDeviceMappings", [])
    return [m["Ebs"]["VolumeId"] for m in mappings if dig(m, "Ebs.VolumeId") is not ABSENT] or ABSENT


def block_devices(reading: Reading) -> list[dict[str, Any]]:
    """Return the block device mappings, with size and encryption from DescribeVolumes."""
    volumes = {v.get("VolumeId"): v for v in reading.get("volumes", [])}
    return [_block_device(m, volumes) for m in reading.get("main.BlockDeviceMappings", [])]


def _block_device(mapping: Mapping[str, Any], volumes: Mapping[Any, Mapping[str, Any]]) -> dict[str, Any]:
    made: dict[str, Any] = pick("DeviceName")(mapping)
    ebs = mapping.get("Ebs")
    if ebs is not None:
        made["Ebs"] = pick("DeleteOnTermination")(ebs) | _of_volume(volumes.get(ebs.get("VolumeId"), {}))
    return made


def volumes(mappings: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Convert block device mappings to the Volumes property, including the root volume."""
    return [
        {"Device": mapping.get("DeviceName"), "VolumeId": mapping["Ebs"]["VolumeId"]}
        for mapping in mappings
        if dig(mapping, "Ebs.VolumeId") is not ABSENT
    ]


_INTERFACE: Final = pick(
    "Description",
    "NetworkInterfaceId",
    "PrivateIpAddress",
    "SubnetId",
    GroupSet=("Groups", every("GroupId")),
    Ipv6Addresses=("Ipv6Addresses", each(pick("Ipv6Address"))),
    PrivateIpAddresses=("PrivateIpAddresses", each(pick("Primary", "PrivateIpAddress"))),
)
_ATTACHMENT: Final = pick("DeleteOnTermination", "EnaSrdSpecification", DeviceIndex=("DeviceIndex", str))


def network_interfaces(reading: Reading) -> Any:
    """Return the attached interfaces, with the address counts that CloudFormation declares."""
    found = reading.get("main.NetworkInterfaces", [])
    runs = reading.get("main.State.Name", "") == "running"
    return [_interface(interface, runs) for interface in found] or ABSENT


def _interface(interface: Mapping[str, Any], runs: bool) -> dict[str, Any]:
    addresses = interface.get("PrivateIpAddresses") or ()
    return {
        **_INTERFACE(interface),
        **_ATTACHMENT(interface.get("Attachment", {})),
        "AssociateCarrierIpAddress": bool(dig(interface, "Association.CarrierIp") not in (ABSENT, None, "")),
        "AssociatePublicIpAddress": _public(interface, runs),
        "Ipv6AddressCount": len(interface.get("Ipv6Addresses") or ()),
        "SecondaryPrivateIpAddressCount": sum(not address.get("Primary") for address in addresses),
    }


def _public(interface: Mapping[str, Any], runs: bool) -> Any:
    """Infer AssociatePublicIpAddress. It is UNKNOWN if the instance is stopped or has an Elastic IP."""
    owner = dig(interface, "Association.IpOwnerId")
    if owner == "amazon":
        return True
    return False if runs and owner is ABSENT else UNKNOWN


def attribute(name: str, into: str) -> Call:
    """Declare a DescribeInstanceAttribute call that runs only if the template declares `name`."""
    return Call(
        "DescribeInstanceAttribute",
        {"InstanceId": "{id}", "Attribute": f"{name[0].lower()}{name[1:]}"},
        at=f"{name}.Value",
        into=into,
        gone=False,
        when=declares(name),
    )


ASSOCIATIONS: Final = Call(
    "ListAssociations",
    {"AssociationFilterList": [{"key": "InstanceId", "value": "{id}"}]},
    at="Associations",
    into="associations",
    pages=True,
    gone=False,
    service="ssm",
    when=declares("SsmAssociations"),
)
ASSOCIATION: Final = Call("DescribeAssociation", service="ssm")


def associations(reading: Reading) -> Any:
    """Return the SSM documents associated with the instance, with their parameters."""
    found = reading.get("associations")
    return ABSENT if found is ABSENT else [_association(one, reading) for one in found]


def _association(found: Mapping[str, Any], reading: Reading) -> dict[str, Any]:
    answer = reading.call("DescribeAssociation", {"AssociationId": found["AssociationId"]})
    described = answer.get("AssociationDescription") or {}
    parameters = [{"Key": k, "Value": v} for k, v in sorted((described.get("Parameters") or {}).items())]
    return {"DocumentName": found.get("Name")} | ({"AssociationParameters": parameters} if parameters else {})
