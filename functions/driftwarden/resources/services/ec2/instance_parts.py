"""Readers for an instance's volumes, network interfaces, SSM associations and inherited tags."""

import re
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.resources.spec.converters import map_items, pick, pluck, to_camel_case
from driftwarden.resources.spec.protocols import ResourceRead, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_list, get_path

_pick_volume_fields = pick(
    "VolumeType", "Iops", "Throughput", "Encrypted", "KmsKeyId", "SnapshotId", VolumeSize="Size"
)


def list_volume_ids(context: ResourceRead) -> Any:
    """Return the ids of the attached EBS volumes, or ABSENT if there are none."""
    mappings = context.get("main.BlockDeviceMappings", [])
    return [volume["VolumeId"] for volume in _convert_volumes(mappings)] or ABSENT


def read_block_devices(context: ResourceRead) -> list[dict[str, Any]]:
    """Return the block device mappings, with size and encryption from DescribeVolumes."""
    volumes = {item.get("VolumeId"): item for item in context.get("volumes", [])}
    return [_convert_block_device(mapping, volumes) for mapping in _list_own_mappings(context)]


def read_volumes(context: ResourceRead) -> Any:
    """Return the `Volumes` property, including the root volume."""
    if context.get("BlockDeviceMappings") is ABSENT:
        return ABSENT
    return _convert_volumes(_list_own_mappings(context))


def _list_own_mappings(context: ResourceRead) -> list[Mapping[str, Any]]:
    """Return the block device mappings, without the undeclared ones that AWS services and Kubernetes add."""
    managed = {volume.get("VolumeId") for volume in context.get("volumes", []) if _is_managed_volume(volume)}
    expected = _list_expected(context, "BlockDeviceMappings", "DeviceName")
    expected += _list_expected(context, "Volumes", "Device")
    return [
        mapping
        for mapping in context.get("BlockDeviceMappings", [])
        if get_path(mapping, "Ebs.VolumeId") not in managed or mapping.get("DeviceName") in expected
    ]


def _list_expected(context: ResourceRead, name: str, field: str) -> list[str]:
    """Return one field of each element that the template or cdkd's capture has in a list property."""
    elements = (*get_list(context.properties, name), *get_list(context.record.baseline, name))
    return [str(get_path(element, field)) for element in elements]


def _convert_block_device(
    mapping: Mapping[str, Any], volumes: Mapping[Any, Mapping[str, Any]]
) -> dict[str, Any]:
    result: dict[str, Any] = pick("DeviceName")(mapping)
    ebs = mapping.get("Ebs")
    if ebs is not None:
        result["Ebs"] = pick("DeleteOnTermination")(ebs) | _pick_volume_fields(
            volumes.get(ebs.get("VolumeId"), {})
        )
    return result


def _convert_volumes(mappings: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Convert block device mappings to the Volumes property, including the root volume."""
    return [
        {"Device": mapping.get("DeviceName"), "VolumeId": mapping["Ebs"]["VolumeId"]}
        for mapping in mappings
        if get_path(mapping, "Ebs.VolumeId") is not ABSENT
    ]


_MANAGED_VOLUME_TAGS: Final = frozenset(
    {"AmazonECSManaged", "CSIVolumeName", "ebs.csi.aws.com/cluster", "kubernetes.io/created-for/pv/name"}
)
"""Tags of the volumes that ECS and Kubernetes attach for a task or a pod (EBS CSI driver, `tagging.md`)."""
_MANAGED_INTERFACE: Final = re.compile(r"aws-K8S-|aws-k8s-|arn:[\w-]+:ecs:")
"""The start of the description of an interface that the VPC CNI plugin or ECS attaches."""


def _is_managed_volume(volume: Mapping[str, Any]) -> bool:
    has_managed_tag = any(tag.get("Key") in _MANAGED_VOLUME_TAGS for tag in volume.get("Tags", ()))
    return has_managed_tag or get_path(volume, "Operator.Managed") is True


def _list_own_interfaces(context: ResourceRead) -> list[Mapping[str, Any]]:
    """Return the interfaces, without the undeclared ones that AWS services and Kubernetes attach."""
    expected = ["0", *_list_expected(context, "NetworkInterfaces", "DeviceIndex")]
    own = []
    for interface in context.get("NetworkInterfaces", []):
        has_managed_description = _MANAGED_INTERFACE.match(interface.get("Description", ""))
        is_managed = has_managed_description or get_path(interface, "Operator.Managed") is True
        if not is_managed or str(get_path(interface, "Attachment.DeviceIndex")) in expected:
            own.append(interface)
    return own


def read_root_volume(context: ResourceRead) -> Any:
    """Return the id of the root volume, or ABSENT if there is none."""
    for volume in _convert_volumes(context.get("BlockDeviceMappings", [])):
        if volume["Device"] == context.get("RootDeviceName"):
            return volume["VolumeId"]
    return ABSENT


def read_undeclared_root_deletion(context: ResourceRead) -> Any:
    """Return whether the root volume is deleted with the instance, unless `BlockDeviceMappings` shows it."""
    if not stack_expects("BlockDeviceMappings")(context):
        for mapping in context.get("BlockDeviceMappings", []):
            if mapping.get("DeviceName") == context.get("RootDeviceName"):
                return get_path(mapping, "Ebs.DeleteOnTermination")
    return ABSENT


def list_elastic_ips(context: ResourceRead) -> list[dict[str, str]]:
    """Return the public addresses, except for the one that EC2 assigns at each start."""
    interface_ids = {}
    for interface in context.get("NetworkInterfaces", []):
        for holder in (interface, *interface.get("PrivateIpAddresses", ())):
            association = holder.get("Association", {})
            if association.get("PublicIp") and association.get("IpOwnerId") != "amazon":
                interface_ids[association["PublicIp"]] = interface.get("NetworkInterfaceId", "")
    return [{"PublicIp": address, "NetworkInterfaceId": name} for address, name in interface_ids.items()]


def list_attached_volumes(context: ResourceRead) -> Any:
    """Return the ids of the other volumes, except for those that AWS services and Kubernetes attach."""
    attached = [volume["VolumeId"] for volume in _convert_volumes(_list_own_mappings(context))]
    if attached and context.get("volumes") is ABSENT:
        return UNKNOWN  # A volume was deleted between the two requests.
    return [volume_id for volume_id in attached if volume_id != read_root_volume(context)]


def list_attached_interfaces(context: ResourceRead) -> list[str]:
    """Return the ids of the secondary interfaces, unless the template declares its interfaces."""
    if "NetworkInterfaces" in context.properties:
        return []
    return [
        interface.get("NetworkInterfaceId", "")
        for interface in _list_own_interfaces(context)
        if get_path(interface, "Attachment.DeviceIndex") != 0
    ]


_INTERFACE: Final = pick(
    "Description",
    "NetworkInterfaceId",
    "PrivateIpAddress",
    "SubnetId",
    GroupSet=("Groups", pluck("GroupId")),
    Ipv6Addresses=("Ipv6Addresses", map_items(pick("Ipv6Address"))),
    PrivateIpAddresses=("PrivateIpAddresses", map_items(pick("Primary", "PrivateIpAddress"))),
)
_ATTACHMENT: Final = pick("DeleteOnTermination", "EnaSrdSpecification", DeviceIndex=("DeviceIndex", str))


def read_network_interfaces(context: ResourceRead) -> Any:
    """Return the attached interfaces, with the address counts that CloudFormation declares."""
    interfaces = _list_own_interfaces(context)
    is_running = context.get("main.State.Name", "") == "running"
    return [_convert_interface(interface, is_running) for interface in interfaces] or ABSENT


def _convert_interface(interface: Mapping[str, Any], is_running: bool) -> dict[str, Any]:
    addresses = interface.get("PrivateIpAddresses") or ()
    return {
        **_INTERFACE(interface),
        **_ATTACHMENT(interface.get("Attachment", {})),
        "AssociateCarrierIpAddress": bool(
            get_path(interface, "Association.CarrierIp") not in (ABSENT, None, "")
        ),
        "AssociatePublicIpAddress": _infer_public_ip_setting(interface, is_running),
        "Ipv6AddressCount": len(interface.get("Ipv6Addresses") or ()),
        "SecondaryPrivateIpAddressCount": sum(not address.get("Primary") for address in addresses),
    }


def _infer_public_ip_setting(interface: Mapping[str, Any], is_running: bool) -> Any:
    """Infer AssociatePublicIpAddress. It is UNKNOWN if the instance is stopped or has an Elastic IP."""
    owner = get_path(interface, "Association.IpOwnerId")
    if owner == "amazon":
        return True
    if is_running and owner is ABSENT:
        return False
    return UNKNOWN


def build_attribute_call(name: str, result_key: str) -> Call:
    """Declare a DescribeInstanceAttribute call for the property `name`."""
    return Call(
        "DescribeInstanceAttribute",
        {"InstanceId": "{id}", "Attribute": to_camel_case(name)},
        result_path=f"{name}.Value",
        result_key=result_key,
        detects_deletion=False,
        optional=(name,),
    )


ASSOCIATIONS: Final = Call(
    "ListAssociations",
    {"AssociationFilterList": [{"key": "InstanceId", "value": "{id}"}]},
    result_path="Associations",
    result_key="associations",
    paginate=True,
    detects_deletion=False,
    service="ssm",
    when=stack_expects("SsmAssociations"),
)
"""This filter returns only the associations that were created with the deprecated `InstanceId` parameter, as
those of `SsmAssociations` are (ListAssociations reference). One with `Targets` is not read."""
ASSOCIATION: Final = Call("DescribeAssociation", service="ssm")


def read_ssm_associations(context: ResourceRead) -> Any:
    """Return the SSM documents associated with the instance, with their parameters."""
    summaries = context.get("associations")
    if summaries is ABSENT:
        return ABSENT
    return [_read_ssm_association(summary, context) for summary in summaries]


def _read_ssm_association(summary: Mapping[str, Any], context: ResourceRead) -> dict[str, Any]:
    response = context.call("DescribeAssociation", {"AssociationId": summary["AssociationId"]})
    described = response.get("AssociationDescription") or {}
    parameters = [
        {"Key": name, "Value": value} for name, value in sorted((described.get("Parameters") or {}).items())
    ]
    association = {"DocumentName": summary.get("Name")}
    if parameters:
        association["AssociationParameters"] = parameters
    return association


LAUNCH_VERSION: Final = Call("DescribeLaunchTemplateVersions", detects_deletion=False)


def _read_all_tags(context: ResourceRead) -> dict[str, str]:
    """Return the instance's tags by key, including the `aws:` tags that the `Tags` property omits."""
    instance = context.get("main")
    if instance is ABSENT and "LaunchTemplate" in context.properties:  # Cloud Control read the instance.
        response = context.call(
            "DescribeInstances",
            {"InstanceIds": [context.id]},
            not_configured_codes=("InvalidInstanceID.NotFound",),
        )
        instance = get_path(response, "Reservations.0.Instances.0")
    return {tag["Key"]: tag.get("Value", "") for tag in get_list(instance, "Tags")}


def read_launch_tags(context: ResourceRead) -> dict[str, str] | None:
    """Return the tags of the launch template version that launched the instance, or None if it is deleted.

    EC2 names that version in two tags that nobody can edit, and a version is immutable (EC2 User Guide,
    "Launch instances from a launch template" and "Restrictions for launch templates"). So a new version
    cannot hide a tag that was added later.
    """
    live_tags = _read_all_tags(context)
    template_id = live_tags.get("aws:ec2launchtemplate:id")
    number = live_tags.get("aws:ec2launchtemplate:version", "")
    if not (template_id and number.isdigit()):
        return {}

    response = context.call(
        LAUNCH_VERSION.operation,
        {"LaunchTemplateId": template_id, "Versions": [number]},
        not_configured_codes=("InvalidLaunchTemplateId.NotFound", "InvalidLaunchTemplateId.VersionNotFound"),
    )
    version = get_path(response, "LaunchTemplateVersions.0")
    if version is ABSENT:
        return None
    for specification in get_list(version, "LaunchTemplateData.TagSpecifications"):
        if specification.get("ResourceType") == "instance":
            return {tag["Key"]: tag.get("Value", "") for tag in specification.get("Tags", ())}
    return {}
