"""EC2 instances, key pairs, network interfaces and Spot Fleets."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.model import ABSENT, Record
from driftwarden.resources.answers import dig
from driftwarden.resources.applicationautoscaling import is_named, scaled_by
from driftwarden.resources.caution import Caution, becomes, emptied
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import every, holding, if_any, non_empty, pick, tag_list
from driftwarden.resources.ec2 import instance_parts as parts
from driftwarden.resources.ec2.tags import TAGS
from driftwarden.resources.siblings import Stack, With
from driftwarden.resources.sources import DESCRIBED, EXPERIENCE, RECORDED, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType, Write, as_is

_GONE = ("InvalidInstanceID.NotFound",)

_NOT_BURSTABLE = ("InvalidInstanceID", "InvalidParameterCombination", "UnsupportedOperation")
"""Only burstable instances have credits (API Reference, DescribeInstanceCreditSpecifications)."""

_METADATA: Final = (
    "HttpEndpoint",
    "HttpProtocolIpv6",
    "HttpPutResponseHopLimit",
    "HttpTokens",
    "InstanceMetadataTags",
)


def _watched(update: Update) -> bool:
    return bool(update.desired.get("Monitoring"))


_INSTANCE_ATTRIBUTE = Write("ModifyInstanceAttribute", {"InstanceId": "{id}"}, style="each")
_INSTANCE_METADATA_OPTIONS = Write("ModifyInstanceMetadataOptions", {"InstanceId": "{id}"})
_CREDITS = Write(
    "ModifyInstanceCreditSpecification",
    {"InstanceCreditSpecifications": [{"InstanceId": "{id}", "CpuCredits": "{value}"}]},
    style="each",
)
_MONITOR = Write("MonitorInstances", {"InstanceIds": ["{id}"]}, style="bare", when=_watched)
_UNMONITOR = Write(
    "UnmonitorInstances", {"InstanceIds": ["{id}"]}, style="bare", when=lambda u: not _watched(u)
)


def _volumes(record: Record, stack: Stack) -> Iterator[Any]:
    for other in stack.of_type("AWS::EC2::VolumeAttachment"):
        if other.properties.get("InstanceId") == record.physical_id:
            yield With("VolumeId", other.properties.get("VolumeId"))


INSTANCE = ResourceType(
    name="AWS::EC2::Instance",
    service="ec2",
    gone=_GONE,
    calls=(
        Call(
            "DescribeInstances",
            {"InstanceIds": ["{id}"]},
            at="Reservations.0.Instances",
            # Terminated instances stay visible for about an hour (EC2 User Guide, "Instance lifecycle").
            one=lambda instance, _: dig(instance, "State.Name") not in {"shutting-down", "terminated"},
        ),
        Call(
            "DescribeVolumes",
            {"VolumeIds": parts.volume_ids},
            at="Volumes",
            into="volumes",
            absent=("InvalidVolume.NotFound", *_GONE),
        ),
        Call(
            "DescribeInstanceAttribute",
            {"InstanceId": "{id}", "Attribute": "disableApiTermination"},
            at="DisableApiTermination.Value",
            into="protection",
            absent=_GONE,
        ),
        Call(
            "DescribeInstanceCreditSpecifications",
            {"InstanceIds": ["{id}"]},
            at="InstanceCreditSpecifications.0.CpuCredits",
            into="credits",
            absent=(*_NOT_BURSTABLE, *_GONE),
        ),
        parts.attribute("UserData", "script"),
        parts.attribute("InstanceInitiatedShutdownBehavior", "shutdown"),
        parts.ASSOCIATIONS,
    ),
    more=(parts.ASSOCIATION,),
    properties={
        "Affinity": Prop(at="Placement.Affinity"),
        "AvailabilityZone": Prop(at="Placement.AvailabilityZone"),
        "BlockDeviceMappings": Prop(read=parts.block_devices, kind=Kind.AT_LEAST, evidence=EXPERIENCE),
        "CpuOptions": Prop(if_any(pick("CoreCount", "ThreadsPerCore"))),
        "CreditSpecification": Prop(holding("CPUCredits"), at="credits", write=_CREDITS),
        "DisableApiTermination": Prop(
            at="protection",
            write=_INSTANCE_ATTRIBUTE,
            to="DisableApiTermination.Value",
            unset=False,
            warn=Caution("termination protection is disabled", becomes(False)),
        ),
        "EbsOptimized": Prop(),
        "ElasticGpuSpecifications": Prop(
            unread="EC2 returns the accelerator's id, not its type",
            held=True,
            evidence="ElasticGpuAssociation reference",
        ),
        "ElasticInferenceAccelerators": Prop(
            unread="EC2 returns the accelerator's id, not its type",
            held=True,
            evidence="ElasticInferenceAcceleratorAssociation reference",
        ),
        "EnclaveOptions": Prop(pick("Enabled")),
        "EnclaveOptions.Enabled": Prop(default=False, evidence="Terraform's aws_instance: enclave_options"),
        "HibernationOptions": Prop(pick("Configured")),
        "HibernationOptions.Configured": Prop(default=False, evidence="HibernationOptionsRequest reference"),
        "HostId": Prop(at="Placement.HostId"),
        "HostResourceGroupArn": Prop(at="Placement.HostResourceGroupArn"),
        "IamInstanceProfile": Prop(at="IamInstanceProfile.Arn", users_own=True, evidence=RECORDED),
        "ImageId": Prop(),
        "InstanceInitiatedShutdownBehavior": Prop(
            at="shutdown",
            default="stop",
            write=_INSTANCE_ATTRIBUTE,
            to="InstanceInitiatedShutdownBehavior.Value",
            warn=Caution("an operating system shutdown terminates the instance", becomes("terminate")),
            evidence="RunInstances reference",
        ),
        "InstanceType": Prop(),
        "KernelId": Prop(),
        "KeyName": Prop(),
        "LaunchTemplate": Prop(
            unread="EC2 does not return the launch template of an instance",
            held=True,
            evidence="Instance reference",
        ),
        "MetadataOptions": Prop(lambda options: non_empty()(pick(*_METADATA)(options))),
        "MetadataOptions.HttpEndpoint": Prop(write=_INSTANCE_METADATA_OPTIONS, to="HttpEndpoint"),
        "MetadataOptions.HttpProtocolIpv6": Prop(write=_INSTANCE_METADATA_OPTIONS, to="HttpProtocolIpv6"),
        "MetadataOptions.HttpPutResponseHopLimit": Prop(
            write=_INSTANCE_METADATA_OPTIONS, to="HttpPutResponseHopLimit"
        ),
        "MetadataOptions.HttpTokens": Prop(
            write=_INSTANCE_METADATA_OPTIONS,
            to="HttpTokens",
            warn=Caution("IMDSv1 is enabled, so credentials need no session token", becomes("optional")),
        ),
        "MetadataOptions.InstanceMetadataTags": Prop(
            write=_INSTANCE_METADATA_OPTIONS, to="InstanceMetadataTags"
        ),
        "Monitoring": Prop(
            lambda state: state in {"enabled", "pending"},
            at="Monitoring.State",
            empty=False,
            write=(_MONITOR, _UNMONITOR),
        ),
        "NetworkInterfaces": Prop(
            read=parts.network_interfaces, kind=Keyed(("DeviceIndex",)), evidence=TERRAFORM
        ),
        "PlacementGroupName": Prop(non_empty(), at="Placement.GroupName"),
        "PrivateDnsNameOptions": Prop(
            if_any(pick("EnableResourceNameDnsAAAARecord", "EnableResourceNameDnsARecord", "HostnameType"))
        ),
        "PrivateIpAddress": Prop(),
        "RamdiskId": Prop(),
        "SecurityGroupIds": Prop(
            lambda groups: sorted(every("GroupId")(groups)),
            at="SecurityGroups",
            empty=[],
            write=_INSTANCE_ATTRIBUTE,
            to="Groups",
            send=as_is,
            unset=ABSENT,
            warn="the clients that can connect change",
            refuse=Caution("it would be left without any security group", emptied),
        ),
        "SecurityGroups": Prop(if_any(every("GroupName"))),
        "SourceDestCheck": Prop(write=_INSTANCE_ATTRIBUTE, to="SourceDestCheck.Value", unset=True),
        "SsmAssociations": Prop(read=parts.associations, kind=Kind.AT_LEAST, evidence=EXPERIENCE),
        "SubnetId": Prop(),
        "Tags": Prop(tag_list, empty=[], write=TAGS),
        "Tenancy": Prop(at="Placement.Tenancy"),
        "UserData": Prop(at="script"),
        "Volumes": Prop(
            parts.volumes, at="BlockDeviceMappings", kind=Kind.AT_LEAST, owned_by=_volumes, evidence=RECORDED
        ),
    },
    writes=(_INSTANCE_ATTRIBUTE, _INSTANCE_METADATA_OPTIONS, _CREDITS, _MONITOR, _UNMONITOR, TAGS),
)


def _named_key(pair: Mapping[str, Any]) -> Any:
    """Replace the key's comment with the key pair name, as EC2 does."""
    return " ".join([*str(pair.get("PublicKeyMaterial", "")).split()[:2], str(pair.get("KeyName", ""))])


KEY_PAIR = ResourceType(
    name="AWS::EC2::KeyPair", properties={"PublicKeyMaterial": Prop(stores=_named_key, evidence=RECORDED)}
)


NETWORK_INTERFACE = ResourceType(
    name="AWS::EC2::NetworkInterface",
    properties={"PrivateIpAddresses": Prop(kind=Kind.AT_LEAST, evidence=DESCRIBED)},
)


SPOT_FLEET = ResourceType(
    name="AWS::EC2::SpotFleet",
    properties={
        "SpotFleetRequestConfigData.LaunchSpecifications.*.NetworkInterfaces.*.PrivateIpAddresses": Prop(
            kind=Kind.SET, evidence="PrivateIpAddressSpecification reference: the primary one is marked"
        ),
        "SpotFleetRequestConfigData.LaunchTemplateConfigs": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "SpotFleetRequestConfigData.TargetCapacity": Prop(
            moved_by=scaled_by("ec2:spot-fleet-request:TargetCapacity", is_named("spot-fleet-request", "Id"))
        ),
    },
)


TYPES = (SPOT_FLEET, INSTANCE, KEY_PAIR, NETWORK_INTERFACE)
