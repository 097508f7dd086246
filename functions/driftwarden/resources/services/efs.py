"""Amazon EFS."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    ParentType,
    Removal,
    list_call,
)
from driftwarden.resources.spec.citations import RECORDED, TEMPLATE_REFERENCE
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import json_document, map_items, non_empty, pick, tag_list
from driftwarden.resources.spec.deletion import is_deleted_status
from driftwarden.resources.spec.dependencies import only_with, required_by
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes, becomes_empty, by_direction
from driftwarden.resources.spec.writes import RequestBody, TagWrite, Write, as_is

_FILE_SYSTEM_NOT_FOUND = ("FileSystemNotFound",)
_MOUNT_TARGET_NOT_FOUND = ("MountTargetNotFound",)


def _is_available(update: ResourceUpdate) -> bool:
    return bool(update.get("main.LifeCycleState", "available") == "available")


def _leaves_elastic_mode(update: CheckedUpdate) -> bool:
    return update.differs("ThroughputMode") and update.live.get("ThroughputMode") == "elastic"


def _is_deleted(child: Child, _: ChildRead) -> bool:
    return is_deleted_status(child.get("LifeCycleState"))


def _add_declared_bypass(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Skip the lockout check if the template does, because EFS would reject the template's policy."""
    if update.get("props.BypassPolicyLockoutSafetyCheck") in (True, "true"):
        return {**request, "BypassPolicyLockoutSafetyCheck": True}
    return request


def _split_transitions(policies: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Put each transition in its own entry, as PutLifecycleConfiguration requires."""
    return [{name: value} for policy in policies for name, value in policy.items()]


_THROUGHPUT = Write(
    "UpdateFileSystem",
    {"FileSystemId": "{id}"},
    body=RequestBody.ALL_PROPERTIES,
    wait_until=_is_available,
)
# The Archive storage class requires elastic throughput (PutLifecycleConfiguration reference).
_LIFECYCLE_FIRST = Write(
    "PutLifecycleConfiguration", {"FileSystemId": "{id}"}, when=_leaves_elastic_mode, wait_until=_is_available
)
_LIFECYCLE_CONFIGURATION = replace(_LIFECYCLE_FIRST, when=lambda update: not _leaves_elastic_mode(update))
_BACKUP_POLICY = Write("PutBackupPolicy", {"FileSystemId": "{id}"})
_FILE_SYSTEM_POLICY = Write(
    "PutFileSystemPolicy", {"FileSystemId": "{id}"}, finalize_request=_add_declared_bypass
)
_FILE_SYSTEM_PROTECTION = Write("UpdateFileSystemProtection", {"FileSystemId": "{id}"})
_TAGS = TagWrite("TagResource", "UntagResource", {"ResourceId": "{id}"})


_FILE_SYSTEM_CHILDREN = (
    ChildCollection(
        name="MountTargets",
        calls=(list_call("DescribeMountTargets", {"FileSystemId": "{id}"}, "MountTargets"),),
        identity="MountTargetId",
        omit=("LifeCycleState",),
        declared_by=(DeclaredBy("AWS::EFS::MountTarget"),),
        is_implicit=_is_deleted,
        created_by="CreateMountTarget",
        effect="An added mount target exposes the file system in another subnet",
        removal="running workloads can have the file system mounted through it",
    ),
    ChildCollection(
        name="AccessPoints",
        calls=(list_call("DescribeAccessPoints", {"FileSystemId": "{id}"}, "AccessPoints"),),
        identity="AccessPointId",
        omit=("LifeCycleState", "ClientToken"),
        declared_by=(DeclaredBy("AWS::EFS::AccessPoint"),),
        is_implicit=_is_deleted,
        created_by="CreateAccessPoint",
        effect="An added access point gives access to files as another user",
        removal=Removal(
            Write("DeleteAccessPoint", {"AccessPointId": "{child.AccessPointId}"}),
            resources=("{child.AccessPointArn}",),
            warning="clients can no longer mount through the access point, but the files are kept",
        ),
    ),
)


def _read_replication(context: ResourceRead) -> Any:
    """Return where the file system is copied to. EFS also returns the configuration for its destination."""
    destinations = context.get("replication")
    if destinations is ABSENT or any(item.get("FileSystemId") == context.id for item in destinations):
        return ABSENT
    return {"Destinations": map_items(pick("FileSystemId", "Region", "RoleArn"))(destinations)}


FILE_SYSTEM = ParentType(
    name="AWS::EFS::FileSystem",
    deploy_inputs=("BypassPolicyLockoutSafetyCheck",),
    attributes={"Arn": build_arn_template("elasticfilesystem", "file-system/{id}")},
    restore="backup:StartRestoreJob, if AWS Backup has a recovery point",
    not_found_codes=_FILE_SYSTEM_NOT_FOUND,
    calls=(
        Call(
            "DescribeFileSystems",
            {"FileSystemId": "{id}"},
            result_path="FileSystems.0",
            status_path="LifeCycleState",
        ),
        Call(
            "DescribeLifecycleConfiguration",
            {"FileSystemId": "{id}"},
            result_path="LifecyclePolicies",
            result_key="lifecycle",
        ),
        Call(
            "DescribeBackupPolicy",
            {"FileSystemId": "{id}"},
            result_path="BackupPolicy.Status",
            result_key="backup",
            not_configured_codes=("PolicyNotFound",),
        ),
        Call(
            "DescribeFileSystemPolicy",
            {"FileSystemId": "{id}"},
            result_path="Policy",
            result_key="policy",
            not_configured_codes=("PolicyNotFound",),
        ),
        Call(
            "DescribeReplicationConfigurations",
            {"FileSystemId": "{id}"},
            result_path="Replications.0.Destinations",
            result_key="replication",
            not_configured_codes=("ReplicationNotFound",),
            detects_deletion=False,
            optional=("ReplicationConfiguration",),
        ),
    ),
    retryable_codes=("IncorrectFileSystemLifeCycleState",),
    children=_FILE_SYSTEM_CHILDREN,
    uncaptured=("ReplicationConfiguration",),
    read_formats={"ReplicationConfiguration": 1},
    properties={
        "AvailabilityZoneName": Prop(),
        "BackupPolicy": Prop(
            lambda status: {"Status": status},
            response_path="backup",
            write=_BACKUP_POLICY,
            serialize=as_is,
            unset={"Status": "DISABLED"},
        ),
        "BackupPolicy.Status": Prop(
            initial_value="DISABLED",
            inherited_from=("AvailabilityZoneName",),
            evidence="CreateFileSystem reference",
        ),
        "Encrypted": Prop(),
        "FileSystemPolicy": Prop(
            non_empty(json_document),
            response_path="policy",
            never_defaulted=True,
            write=_FILE_SYSTEM_POLICY,
            remove=Write("DeleteFileSystemPolicy", {"FileSystemId": "{id}"}),
            request_path="Policy",
            warn=RevertWarning(
                "the revert deletes the file system policy, so any client that reaches a mount target gets "
                "access",
                becomes_empty,
            ),
            evidence=RECORDED,
        ),
        "FileSystemProtection": Prop(
            lambda protection: {"ReplicationOverwriteProtection": protection},
            response_path="FileSystemProtection.ReplicationOverwriteProtection",
            write=_FILE_SYSTEM_PROTECTION,
            request_path="ReplicationOverwriteProtection",
            serialize=lambda protection: protection.get("ReplicationOverwriteProtection", "ENABLED"),
            unset={"ReplicationOverwriteProtection": "ENABLED"},
        ),
        "FileSystemProtection.ReplicationOverwriteProtection": Prop(
            initial_value="ENABLED",
            evidence="UpdateFileSystemProtection reference",
            warn=RevertWarning(
                "a replication may overwrite the files of this file system", becomes("DISABLED")
            ),
            refuse=RevertWarning(
                "only EFS replication can set the value REPLICATING", becomes("REPLICATING")
            ),
        ),
        "FileSystemTags": Prop(tag_list, response_path="Tags", empty=[], write=_TAGS),
        "KmsKeyId": Prop(),
        "LifecyclePolicies": Prop(
            non_empty(),
            response_path="lifecycle",
            never_defaulted=True,
            write=(_LIFECYCLE_FIRST, _LIFECYCLE_CONFIGURATION),
            serialize=_split_transitions,
            unset=[],
            effect=by_direction(
                changed="files move between storage classes by other rules, which changes the costs",
                removed="files no longer move between storage classes",
            ),
            kind=ComparisonKind.SET,
            evidence=RECORDED,
        ),
        "PerformanceMode": Prop(),
        "ProvisionedThroughputInMibps": Prop(write=_THROUGHPUT),
        "ReplicationConfiguration": Prop(
            read=_read_replication, never_defaulted=True, evidence="CreateReplicationConfiguration reference"
        ),
        "ThroughputMode": Prop(
            write=_THROUGHPUT,
            unset="bursting",
            effect=(
                RevertWarning("the throughput mode cannot change again for 24 hours", becomes("provisioned")),
                RevertWarning("the file system's throughput limit and costs change"),
            ),
            initial_value="bursting",
            evidence=TEMPLATE_REFERENCE,
        ),
    },
    dependencies=(
        only_with(
            "ThroughputMode",
            "provisioned",
            paths=("ProvisionedThroughputInMibps",),
            evidence="UpdateFileSystem reference",
        ),
        required_by(
            "ThroughputMode",
            "provisioned",
            path="ProvisionedThroughputInMibps",
            evidence="UpdateFileSystem reference",
        ),
    ),
    writes=(
        _LIFECYCLE_FIRST,
        _THROUGHPUT,
        _LIFECYCLE_CONFIGURATION,
        _BACKUP_POLICY,
        _FILE_SYSTEM_POLICY,
        _FILE_SYSTEM_PROTECTION,
        _TAGS,
    ),
)


def _convert_posix_user(user: Mapping[str, Any]) -> Any:
    convert = pick("Uid", "Gid", SecondaryGids=("SecondaryGids", non_empty()))
    return convert(user) or ABSENT


ACCESS_POINT = ResourceType(
    name="AWS::EFS::AccessPoint",
    attributes={"Arn": build_arn_template("elasticfilesystem", "access-point/{id}")},
    not_found_codes=("AccessPointNotFound",),
    calls=(
        Call(
            "DescribeAccessPoints",
            {"AccessPointId": "{id}"},
            result_path="AccessPoints.0",
            status_path="LifeCycleState",
        ),
    ),
    uncaptured=("AccessPointTags",),
    properties={
        "AccessPointTags": Prop(non_empty(tag_list), response_path="Tags", write=_TAGS),
        "ClientToken": Prop(),
        "FileSystemId": Prop(),
        "PosixUser": Prop(_convert_posix_user),
        "RootDirectory": Prop(lambda root: pick("Path", "CreationInfo")(root) or ABSENT),
    },
)

_MOUNT_TARGET_SECURITY_GROUPS = Write("ModifyMountTargetSecurityGroups", {"MountTargetId": "{id}"})

MOUNT_TARGET = ResourceType(
    name="AWS::EFS::MountTarget",
    not_found_codes=_MOUNT_TARGET_NOT_FOUND,
    calls=(
        Call(
            "DescribeMountTargets",
            {"MountTargetId": "{id}"},
            result_path="MountTargets.0",
            status_path="LifeCycleState",
        ),
        Call(
            "DescribeMountTargetSecurityGroups",
            {"MountTargetId": "{id}"},
            result_path="SecurityGroups",
            result_key="groups",
            dependent_actions=("ec2:DescribeNetworkInterfaceAttribute",),
            not_configured_codes=_MOUNT_TARGET_NOT_FOUND,
        ),
    ),
    properties={
        "FileSystemId": Prop(),
        "IpAddress": Prop(),
        "Ipv6Address": Prop(),
        "SecurityGroups": Prop(
            response_path="groups",
            empty=[],
            dependent_actions=("ec2:ModifyNetworkInterfaceAttribute",),
            write=_MOUNT_TARGET_SECURITY_GROUPS,
            unset=ABSENT,
            effect="the set of clients that can mount the file system changes",
        ),
        "SubnetId": Prop(),
    },
)
