"""Amazon EFS."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution, becomes, emptied
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Update, declares
from driftwarden.resources.convert import each, json_document, non_empty, pick, tag_list
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write, as_is

_FILE_SYSTEM_GONE = ("FileSystemNotFound",)
_MOUNT_TARGET_GONE = ("MountTargetNotFound",)


def _amount(update: Update, request: dict[str, Any]) -> Mapping[str, Any]:
    """Drop the throughput value outside provisioned mode, where EFS rejects it."""
    if request["ThroughputMode"] != "provisioned":
        request.pop("ProvisionedThroughputInMibps", None)
    return request


def _available(update: Update) -> bool:
    return bool(update.get("main.LifeCycleState", "available") == "available")


def _single_transitions(policies: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Put each transition in its own entry, as PutLifecycleConfiguration requires."""
    return [{name: value} for policy in policies for name, value in policy.items()]


_THROUGHPUT = Write(
    "UpdateFileSystem", {"FileSystemId": "{id}"}, style="whole", complete=_amount, ready=_available
)
_LIFECYCLE_CONFIGURATION = Write("PutLifecycleConfiguration", {"FileSystemId": "{id}"}, ready=_available)
_BACKUP_POLICY = Write("PutBackupPolicy", {"FileSystemId": "{id}"})
_FILE_SYSTEM_POLICY = Write("PutFileSystemPolicy", {"FileSystemId": "{id}"})
_DELETE_FILE_SYSTEM_POLICY = Write("DeleteFileSystemPolicy", {"FileSystemId": "{id}"})
_FILE_SYSTEM_PROTECTION = Write("UpdateFileSystemProtection", {"FileSystemId": "{id}"})
_TAGS = Tags("TagResource", "UntagResource", {"ResourceId": "{id}"})


FILE_SYSTEM = ResourceType(
    name="AWS::EFS::FileSystem",
    service="efs",
    gone=_FILE_SYSTEM_GONE,
    calls=(
        Call("DescribeFileSystems", {"FileSystemId": "{id}"}, at="FileSystems.0"),
        Call(
            "DescribeLifecycleConfiguration",
            {"FileSystemId": "{id}"},
            at="LifecyclePolicies",
            into="lifecycle",
        ),
        Call(
            "DescribeBackupPolicy",
            {"FileSystemId": "{id}"},
            at="BackupPolicy.Status",
            into="backup",
            absent=("PolicyNotFound",),
        ),
        Call(
            "DescribeFileSystemPolicy",
            {"FileSystemId": "{id}"},
            at="Policy",
            into="policy",
            absent=("PolicyNotFound",),
        ),
        Call(
            "DescribeReplicationConfigurations",
            {"FileSystemId": "{id}"},
            at="Replications.0.Destinations",
            into="replication",
            absent=("ReplicationNotFound",),
            gone=False,
            when=declares("ReplicationConfiguration"),
        ),
    ),
    busy=("IncorrectFileSystemLifeCycleState",),
    properties={
        "AvailabilityZoneName": Prop(),
        "BackupPolicy": Prop(
            lambda status: {"Status": status},
            at="backup",
            write=_BACKUP_POLICY,
            send=as_is,
            unset={"Status": "DISABLED"},
        ),
        "Encrypted": Prop(),
        "FileSystemPolicy": Prop(
            non_empty(json_document),
            at="policy",
            users_own=True,
            write=_FILE_SYSTEM_POLICY,
            remove=_DELETE_FILE_SYSTEM_POLICY,
            to="Policy",
            warn=Caution("any client that reaches a mount target has access", emptied),
            evidence=RECORDED,
        ),
        "FileSystemProtection": Prop(
            lambda protection: {"ReplicationOverwriteProtection": protection},
            at="FileSystemProtection.ReplicationOverwriteProtection",
            write=_FILE_SYSTEM_PROTECTION,
            to="ReplicationOverwriteProtection",
            send=lambda protection: protection.get("ReplicationOverwriteProtection", "ENABLED"),
            unset={"ReplicationOverwriteProtection": "ENABLED"},
        ),
        "FileSystemProtection.ReplicationOverwriteProtection": Prop(
            warn=Caution("a replication may overwrite its files", becomes("DISABLED")),
            refuse=Caution("only replication can set this value", becomes("REPLICATING")),
        ),
        "FileSystemTags": Prop(tag_list, at="Tags", empty=[], write=_TAGS),
        "KmsKeyId": Prop(),
        "LifecyclePolicies": Prop(
            non_empty(),
            at="lifecycle",
            users_own=True,
            write=_LIFECYCLE_CONFIGURATION,
            send=_single_transitions,
            unset=[],
            warn="files move to another storage class, which incurs charges",
            kind=Kind.SET,
            evidence=RECORDED,
        ),
        "PerformanceMode": Prop(),
        "ProvisionedThroughputInMibps": Prop(write=_THROUGHPUT),
        "ReplicationConfiguration": Prop(
            lambda destinations: {
                "Destinations": each(pick("FileSystemId", "Region", "RoleArn"))(destinations)
            },
            at="replication",
        ),
        "ThroughputMode": Prop(
            write=_THROUGHPUT, unset="bursting", warn="the mode cannot change again for 24 hours"
        ),
    },
    writes=(
        _THROUGHPUT,
        _LIFECYCLE_CONFIGURATION,
        _BACKUP_POLICY,
        _FILE_SYSTEM_POLICY,
        _DELETE_FILE_SYSTEM_POLICY,
        _FILE_SYSTEM_PROTECTION,
        _TAGS,
    ),
)

ACCESS_POINT = ResourceType(
    name="AWS::EFS::AccessPoint",
    service="efs",
    gone=("AccessPointNotFound",),
    calls=(Call("DescribeAccessPoints", {"AccessPointId": "{id}"}, at="AccessPoints.0"),),
    properties={
        "AccessPointTags": Prop(non_empty(tag_list), at="Tags", write=_TAGS),
        "ClientToken": Prop(),
        "FileSystemId": Prop(),
        "PosixUser": Prop(
            lambda user: non_empty()(pick("Uid", "Gid", SecondaryGids=("SecondaryGids", non_empty()))(user))
        ),
        "RootDirectory": Prop(lambda root: non_empty()(pick("Path", "CreationInfo")(root))),
    },
    writes=(_TAGS,),
)

_MOUNT_TARGET_SECURITY_GROUPS = Write("ModifyMountTargetSecurityGroups", {"MountTargetId": "{id}"})

MOUNT_TARGET = ResourceType(
    name="AWS::EFS::MountTarget",
    service="efs",
    gone=_MOUNT_TARGET_GONE,
    calls=(
        Call("DescribeMountTargets", {"MountTargetId": "{id}"}, at="MountTargets.0"),
        Call(
            "DescribeMountTargetSecurityGroups",
            {"MountTargetId": "{id}"},
            at="SecurityGroups",
            into="groups",
            absent=_MOUNT_TARGET_GONE,
        ),
    ),
    properties={
        "FileSystemId": Prop(),
        "IpAddress": Prop(),
        "Ipv6Address": Prop(),
        "SecurityGroups": Prop(
            at="groups",
            empty=[],
            write=_MOUNT_TARGET_SECURITY_GROUPS,
            unset=ABSENT,
            warn="the set of clients that can mount the file system changes",
        ),
        "SubnetId": Prop(),
    },
    writes=(_MOUNT_TARGET_SECURITY_GROUPS,),
)

TYPES = (FILE_SYSTEM, ACCESS_POINT, MOUNT_TARGET)
