"""Amazon FSx."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.model import ABSENT, UNKNOWN
from driftwarden.resources.caution import Caution, becomes, beyond, lower, older
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update, declares
from driftwarden.resources.convert import Convert, every, non_empty, pick, tag_list
from driftwarden.resources.sources import EXPERIENCE, TERRAFORM
from driftwarden.resources.spec import Call, Items, Prop, ResourceType, Tags, Write

_ALL: Final = (
    "AutomaticBackupRetentionDays",
    "DailyAutomaticBackupStartTime",
    "DeploymentType",
    "ThroughputCapacity",
    "WeeklyMaintenanceStartTime",
)
_ROOT_VOLUME: Final = "OpenZFSConfiguration.RootVolumeConfiguration"
_REPOSITORY: Final = pick("ImportPath", "ExportPath", "AutoImportPolicy", "ImportedFileChunkSize")


def _blocks(*names: str) -> dict[str, tuple[str, Convert]]:
    return {name: (name, non_empty()) for name in names}


def _lustre(block: Mapping[str, Any]) -> dict[str, Any]:
    """Flatten the data repository settings into the Lustre block, as CloudFormation does."""
    own: dict[str, Any] = _LUSTRE(block)
    linked: dict[str, Any] = _REPOSITORY(block.get("DataRepositoryConfiguration", {}))
    return own | linked


_LUSTRE: Final = pick(
    *_ALL,
    "CopyTagsToBackups",
    "DataCompressionType",
    "DriveCacheType",
    "EfaEnabled",
    "PerUnitStorageThroughput",
    **_blocks("DataReadCacheConfiguration", "LogConfiguration", "MetadataConfiguration"),
)
_WINDOWS: Final = pick(
    *_ALL,
    "ActiveDirectoryId",
    "CopyTagsToBackups",
    "PreferredSubnetId",
    **_blocks(
        "AuditLogConfiguration",
        "DiskIopsConfiguration",
        "FsrmConfiguration",
        "SelfManagedActiveDirectoryConfiguration",
    ),
    Aliases=("Aliases", every("Name")),
)
_ONTAP: Final = pick(
    *_ALL,
    "EndpointIpAddressRange",
    "EndpointIpv6AddressRange",
    "HAPairs",
    "PreferredSubnetId",
    "RouteTableIds",
    "ThroughputCapacityPerHAPair",
    **_blocks("DiskIopsConfiguration"),
)
_OPENZFS: Final = pick(
    *_ALL,
    "CopyTagsToBackups",
    "CopyTagsToVolumes",
    "EndpointIpAddressRange",
    "EndpointIpv6AddressRange",
    "PreferredSubnetId",
    "RouteTableIds",
    **_blocks("DiskIopsConfiguration", "ReadCacheConfiguration"),
)


def _of(kind: str, member: str, convert: Convert) -> Callable[[Reading], Any]:
    """Build a reader for the configuration block of one file system type."""

    def read(reading: Reading) -> Any:
        if reading.get("main.FileSystemType") != kind:
            return ABSENT
        return convert(reading.get(f"main.{member}", {}))

    return read


def _openzfs(reading: Reading) -> Any:
    """Read the OpenZFS block and the declared settings of its root volume, a separate FSx resource."""
    block = _of("OPENZFS", "OpenZFSConfiguration", _OPENZFS)(reading)
    declared = reading.get(f"props.{_ROOT_VOLUME}")
    if block is ABSENT or not isinstance(declared, Mapping):
        return block
    return {**block, "RootVolumeConfiguration": pick(*declared)(reading.get("root", {}))}


def _groups(interfaces: list[Mapping[str, Any]]) -> list[str]:
    """Collect security groups from EC2 network interfaces, since FSx does not return them."""
    return sorted({group["GroupId"] for one in interfaces for group in one.get("Groups") or ()})


def _settled(update: Update) -> bool:
    """Check that no update is pending. Storage optimization can take hours and is not awaited."""
    return not any(
        action.get("Status") in ("PENDING", "IN_PROGRESS")
        and action.get("AdministrativeActionType") in ("FILE_SYSTEM_UPDATE", *_ALIASING)
        for action in update.get("main.AdministrativeActions", [])
    )


def _provisioned(block: Mapping[str, Any]) -> Mapping[str, Any]:
    """Keep only the mode unless it is USER_PROVISIONED, the one mode that accepts an amount."""
    mode = {name: block[name] for name in ("Mode", "SizingMode") if name in block}
    return mode if mode and "USER_PROVISIONED" not in mode.values() else block


_ALIASING: Final = ("FILE_SYSTEM_ALIAS_ASSOCIATION", "FILE_SYSTEM_ALIAS_DISASSOCIATION")
_NAMED: Final = {"FileSystemId": "{id}"}
_SETTINGS = Write("UpdateFileSystem", _NAMED, ready=_settled)
# FSx accepts ThroughputCapacity or ThroughputCapacityPerHAPair, but not both.
_THROUGHPUT = Write(
    "UpdateFileSystem",
    _NAMED,
    when=lambda update: not update.differs("OntapConfiguration.ThroughputCapacityPerHAPair"),
    ready=_settled,
)


def _routes(block: str) -> Items:
    """Build the write that adds and removes route tables. FSx does not accept a full list."""
    return Items(
        "UpdateFileSystem",
        "UpdateFileSystem",
        _NAMED,
        at=f"{block}.AddRouteTableIds",
        remove_at=f"{block}.RemoveRouteTableIds",
        ready=_settled,
    )


_ONTAP_ROUTES = _routes("OntapConfiguration")
_OPENZFS_ROUTES = _routes("OpenZFSConfiguration")
_NAMES = Items(
    "AssociateFileSystemAliases",
    "DisassociateFileSystemAliases",
    _NAMED,
    at="Aliases",
    many=True,
    ready=_settled,
)
_TAGS = Tags("TagResource", "UntagResource", {"ResourceARN": "{main.ResourceARN}"})

_EXCHANGED: Final = "the file servers are replaced, which interrupts clients"
_SCHEDULE: Final = (
    "AutomaticBackupRetentionDays",
    "DailyAutomaticBackupStartTime",
    "WeeklyMaintenanceStartTime",
)
_MEMBERS: Final[Mapping[str, Prop]] = {
    "AuditLogConfiguration": Prop(write=_SETTINGS),
    "AutoImportPolicy": Prop(write=_SETTINGS),
    "AutomaticBackupRetentionDays": Prop(
        write=_SETTINGS, warn=Caution("older automated backups are deleted", lower, loses=True)
    ),
    "CopyTagsToBackups": Prop(write=_SETTINGS),
    "CopyTagsToVolumes": Prop(write=_SETTINGS),
    "DailyAutomaticBackupStartTime": Prop(write=_SETTINGS),
    "DataCompressionType": Prop(write=_SETTINGS),
    "DataReadCacheConfiguration": Prop(write=_SETTINGS, send=_provisioned),
    "DiskIopsConfiguration": Prop(write=_SETTINGS, send=_provisioned),
    "EndpointIpv6AddressRange": Prop(write=_SETTINGS),
    "FsrmConfiguration": Prop(write=_SETTINGS),
    "LogConfiguration": Prop(if_declared=True, write=_SETTINGS),
    "MetadataConfiguration": Prop(write=_SETTINGS, send=_provisioned),
    "PerUnitStorageThroughput": Prop(write=_SETTINGS, warn=_EXCHANGED),
    "ReadCacheConfiguration": Prop(write=_SETTINGS, send=_provisioned),
    "ThroughputCapacity": Prop(write=_SETTINGS, warn=_EXCHANGED),
    "ThroughputCapacityPerHAPair": Prop(write=_SETTINGS, warn=_EXCHANGED),
    "WeeklyMaintenanceStartTime": Prop(write=_SETTINGS),
}
"""Updatable fields across all configuration blocks."""


def _block(
    name: str, read: Callable[[Reading], Any], *changeable: str, more: Mapping[str, Prop]
) -> dict[str, Prop]:
    """Declare a configuration block whose listed fields are updatable and the rest create-only."""
    members = {**{member: _MEMBERS[member] for member in changeable}, **more}
    loose = [path.rpartition(".")[2] for path, prop in members.items() if prop.writes or prop.unread]
    fixed = Caution("some of the drifted settings cannot be changed after creation", beyond(*loose))
    inner = {f"{name}.{path}": members[path] for path in sorted(members)}
    return {name: Prop(read=read, refuse=fixed), **inner}


FILE_SYSTEM = ResourceType(
    name="AWS::FSx::FileSystem",
    service="fsx",
    gone=("FileSystemNotFound",),
    calls=(
        Call("DescribeFileSystems", {"FileSystemIds": ["{id}"]}, at="FileSystems.0"),
        Call(
            "DescribeNetworkInterfaces",
            {"NetworkInterfaceIds": "{NetworkInterfaceIds}"},
            at="NetworkInterfaces",
            into="interfaces",
            gone=False,
            service="ec2",
            when=declares("SecurityGroupIds"),
        ),
        Call(
            "DescribeVolumes",
            {"VolumeIds": ["{OpenZFSConfiguration.RootVolumeId}"]},
            at="Volumes.0.OpenZFSConfiguration",
            into="root",
            gone=False,
            when=declares(_ROOT_VOLUME),
        ),
    ),
    properties={
        "BackupId": Prop(unread="used only when the file system is created"),
        "FileSystemType": Prop(),
        "FileSystemTypeVersion": Prop(
            empty="",
            filled=UNKNOWN,
            write=_SETTINGS,
            unset=ABSENT,
            warn="clients must unmount the file system during the upgrade",
            refuse=Caution("the file system version cannot be downgraded", older),
            evidence="FileSystem reference",
        ),
        "KmsKeyId": Prop(),
        **_block(
            "LustreConfiguration",
            _of("LUSTRE", "LustreConfiguration", _lustre),
            *_SCHEDULE,
            "AutoImportPolicy",
            "DataCompressionType",
            "DataReadCacheConfiguration",
            "LogConfiguration",
            "MetadataConfiguration",
            "PerUnitStorageThroughput",
            "ThroughputCapacity",
            more={},
        ),
        "NetworkType": Prop(empty="IPV4", write=_SETTINGS),
        **_block(
            "OntapConfiguration",
            _of("ONTAP", "OntapConfiguration", _ONTAP),
            *_SCHEDULE,
            "DiskIopsConfiguration",
            "EndpointIpv6AddressRange",
            "ThroughputCapacityPerHAPair",
            more={
                "FsxAdminPassword": Prop(
                    unread="passwords cannot be read", evidence="OntapFileSystemConfiguration reference"
                ),
                "RouteTableIds": Prop(write=_ONTAP_ROUTES),
                "ThroughputCapacity": Prop(write=_THROUGHPUT, warn=_EXCHANGED),
            },
        ),
        **_block(
            "OpenZFSConfiguration",
            _openzfs,
            *_SCHEDULE,
            "CopyTagsToBackups",
            "CopyTagsToVolumes",
            "DiskIopsConfiguration",
            "EndpointIpv6AddressRange",
            "ReadCacheConfiguration",
            "ThroughputCapacity",
            more={
                "Options": Prop(
                    unread="used only when the file system is deleted",
                    evidence="DeleteFileSystemOpenZFSConfiguration reference",
                ),
                "RootVolumeConfiguration.NfsExports.*.ClientConfigurations": Prop(
                    kind=Kind.SET, evidence=TERRAFORM
                ),
                "RootVolumeConfiguration.UserAndGroupQuotas": Prop(kind=Kind.SET, evidence=TERRAFORM),
                "RouteTableIds": Prop(write=_OPENZFS_ROUTES),
            },
        ),
        "SecurityGroupIds": Prop(_groups, at="interfaces"),
        "StorageCapacity": Prop(
            empty=0,
            write=_SETTINGS,
            unset=ABSENT,
            warn="the increase is permanent, and storage optimization takes hours",
            refuse=Caution("storage cannot shrink", lower),
        ),
        "StorageType": Prop(
            empty="SSD",
            write=_SETTINGS,
            unset=ABSENT,
            warn="migrating the data takes hours",
            refuse=Caution("storage cannot change from SSD to HDD", becomes("HDD")),
        ),
        "SubnetIds": Prop(),
        "Tags": Prop(tag_list, empty=[], write=_TAGS),
        **_block(
            "WindowsConfiguration",
            _of("WINDOWS", "WindowsConfiguration", _WINDOWS),
            *_SCHEDULE,
            "AuditLogConfiguration",
            "DiskIopsConfiguration",
            "FsrmConfiguration",
            "ThroughputCapacity",
            more={
                "Aliases": Prop(write=_NAMES),
                "SelfManagedActiveDirectoryConfiguration.DnsIps": Prop(write=_SETTINGS),
                "SelfManagedActiveDirectoryConfiguration.Password": Prop(
                    unread="passwords cannot be read",
                    evidence="SelfManagedActiveDirectoryConfiguration reference",
                ),
            },
        ),
    },
    writes=(_SETTINGS, _THROUGHPUT, _ONTAP_ROUTES, _OPENZFS_ROUTES, _NAMES, _TAGS),
)

S3_ACCESS_POINT_ATTACHMENT = ResourceType(
    name="AWS::FSx::S3AccessPointAttachment",
    properties={
        "OpenZFSConfiguration.FileSystemIdentity.PosixUser.SecondaryGids": Prop(
            kind=Kind.SET, evidence=EXPERIENCE
        ),
    },
)


TYPES = (FILE_SYSTEM, S3_ACCESS_POINT_ATTACHMENT)
