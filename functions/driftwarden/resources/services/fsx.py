"""Amazon FSx."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.converters import ConvertFunction, non_empty, pick, pluck, tag_list
from driftwarden.resources.spec.prop import ASSUMED_SET, TERRAFORM_SET, Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import SEARCH_PAGE, ResourceType
from driftwarden.resources.spec.warnings import (
    RevertWarning,
    becomes,
    decreases,
    differs_outside,
    downgrades,
    drops_below_live,
)
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import ListWrite, TagWrite, Write

_COMMON_FIELDS: Final = (
    "AutomaticBackupRetentionDays",
    "DailyAutomaticBackupStartTime",
    "DeploymentType",
    "ThroughputCapacity",
    "WeeklyMaintenanceStartTime",
)
_ROOT_VOLUME: Final = "OpenZFSConfiguration.RootVolumeConfiguration"
_REPOSITORY: Final = pick("ImportPath", "ExportPath", "AutoImportPolicy", "ImportedFileChunkSize")


def _omit_empty_blocks(*names: str) -> dict[str, tuple[str, ConvertFunction]]:
    return {name: (name, non_empty()) for name in names}


def _convert_lustre(block: Mapping[str, Any]) -> dict[str, Any]:
    """Flatten the data repository settings into the Lustre block, as CloudFormation does."""
    own: dict[str, Any] = _LUSTRE(block)
    linked: dict[str, Any] = _REPOSITORY(block.get("DataRepositoryConfiguration", {}))
    return own | linked


_LUSTRE: Final = pick(
    *_COMMON_FIELDS,
    "CopyTagsToBackups",
    "DataCompressionType",
    "DriveCacheType",
    "EfaEnabled",
    "PerUnitStorageThroughput",
    **_omit_empty_blocks("DataReadCacheConfiguration", "LogConfiguration", "MetadataConfiguration"),
)
_WINDOWS: Final = pick(
    *_COMMON_FIELDS,
    "ActiveDirectoryId",
    "CopyTagsToBackups",
    "PreferredSubnetId",
    **_omit_empty_blocks(
        "AuditLogConfiguration",
        "DiskIopsConfiguration",
        "FsrmConfiguration",
        "SelfManagedActiveDirectoryConfiguration",
    ),
    Aliases=("Aliases", pluck("Name")),
)
_ONTAP: Final = pick(
    *_COMMON_FIELDS,
    "EndpointIpAddressRange",
    "EndpointIpv6AddressRange",
    "HAPairs",
    "PreferredSubnetId",
    "RouteTableIds",
    "ThroughputCapacityPerHAPair",
    **_omit_empty_blocks("DiskIopsConfiguration"),
)
_OPENZFS: Final = pick(
    *_COMMON_FIELDS,
    "CopyTagsToBackups",
    "CopyTagsToVolumes",
    "EndpointIpAddressRange",
    "EndpointIpv6AddressRange",
    "PreferredSubnetId",
    "RouteTableIds",
    **_omit_empty_blocks("DiskIopsConfiguration", "ReadCacheConfiguration"),
)


def _build_block_reader(kind: str, field: str, convert: ConvertFunction) -> Callable[[ResourceRead], Any]:
    """Build a reader for the configuration block of one file system type."""

    def read(context: ResourceRead) -> Any:
        if context.get("main.FileSystemType") != kind:
            return ABSENT
        return convert(context.get(f"main.{field}", {}))

    return read


def _read_openzfs(context: ResourceRead) -> Any:
    """Read the OpenZFS block and the declared settings of its root volume, a separate FSx resource."""
    block = _build_block_reader("OPENZFS", "OpenZFSConfiguration", _OPENZFS)(context)
    declared = context.get(f"props.{_ROOT_VOLUME}")
    if block is ABSENT or not isinstance(declared, Mapping):
        return block
    return {**block, "RootVolumeConfiguration": pick(*declared)(context.get("root", {}))}


def _read_undeclared_exports(context: ResourceRead) -> Any:
    """Read who may mount the root volume, unless the template says it."""
    if context.get(f"props.{_ROOT_VOLUME}.NfsExports") is not ABSENT:
        return ABSENT
    return context.get("root.NfsExports", context.get("undeclaredRoot.NfsExports"))


def _get_security_groups(interfaces: list[Mapping[str, Any]]) -> list[str]:
    """Collect security groups from EC2 network interfaces, since FSx does not return them."""
    groups = [group for interface in interfaces for group in interface.get("Groups") or ()]
    return sorted(set(pluck("GroupId")(groups)))


def _is_update_complete(update: ResourceUpdate) -> bool:
    """Check that no update is pending. Storage optimization can take hours and is not awaited."""
    return not any(
        action.get("Status") in ("PENDING", "IN_PROGRESS")
        and action.get("AdministrativeActionType") in ("FILE_SYSTEM_UPDATE", *_ALIASING)
        for action in update.get("main.AdministrativeActions", [])
    )


def _drop_unprovisioned_amount(block: Mapping[str, Any]) -> Mapping[str, Any]:
    """Keep only the mode unless it is USER_PROVISIONED, the one mode that accepts an amount."""
    mode = {name: block[name] for name in ("Mode", "SizingMode") if name in block}
    if mode and "USER_PROVISIONED" not in mode.values():
        return mode
    return block


_ALIASING: Final = ("FILE_SYSTEM_ALIAS_ASSOCIATION", "FILE_SYSTEM_ALIAS_DISASSOCIATION")
_BY_ID: Final = {"FileSystemId": "{id}"}
_SETTINGS = Write("UpdateFileSystem", _BY_ID, wait_until=_is_update_complete)
# FSx accepts ThroughputCapacity or ThroughputCapacityPerHAPair, but not both.
_THROUGHPUT = Write(
    "UpdateFileSystem",
    _BY_ID,
    when=lambda update: not update.differs("OntapConfiguration.ThroughputCapacityPerHAPair"),
    wait_until=_is_update_complete,
)


def _build_route_tables_write(block: str) -> ListWrite:
    """Build the write that adds and removes route tables. FSx does not accept a full list."""
    return ListWrite(
        "UpdateFileSystem",
        "UpdateFileSystem",
        _BY_ID,
        add_path=f"{block}.AddRouteTableIds",
        remove_path=f"{block}.RemoveRouteTableIds",
        wait_until=_is_update_complete,
    )


_ONTAP_ROUTES = _build_route_tables_write("OntapConfiguration")
_OPENZFS_ROUTES = _build_route_tables_write("OpenZFSConfiguration")
_ALIASES = ListWrite(
    "AssociateFileSystemAliases",
    "DisassociateFileSystemAliases",
    _BY_ID,
    add_path="Aliases",
    batched=True,
    wait_until=_is_update_complete,
)
_TAGS = TagWrite("TagResource", "UntagResource", {"ResourceARN": "{main.ResourceARN}"})


def _declares_no_backups(file_system: Mapping[str, Any]) -> bool:
    """FSx omits a retention of 0 days. That is no `default`, because an undeclared one is longer."""
    return any(str(get_path(block, "AutomaticBackupRetentionDays")) == "0" for block in file_system.values())


_FAILOVER_WARNING: Final = "the file servers are replaced, which interrupts clients"
_SCHEDULE: Final = (
    "AutomaticBackupRetentionDays",
    "DailyAutomaticBackupStartTime",
    "WeeklyMaintenanceStartTime",
)
_SPECIAL_FIELDS: Final[Mapping[str, Prop]] = {
    "AutomaticBackupRetentionDays": Prop(
        write=_SETTINGS,
        ignored_if=_declares_no_backups,
        evidence=RECORDED,
        warn=RevertWarning(
            "older automated backups are deleted", decreases, loses_data=True, restates=("D-RETENTION",)
        ),
    ),
    "DataReadCacheConfiguration": Prop(write=_SETTINGS, serialize=_drop_unprovisioned_amount),
    "DiskIopsConfiguration": Prop(write=_SETTINGS, serialize=_drop_unprovisioned_amount),
    "LogConfiguration": Prop(if_declared=True, write=_SETTINGS),
    "MetadataConfiguration": Prop(write=_SETTINGS, serialize=_drop_unprovisioned_amount),
    "PerUnitStorageThroughput": Prop(write=_SETTINGS, warn=_FAILOVER_WARNING),
    "ReadCacheConfiguration": Prop(write=_SETTINGS, serialize=_drop_unprovisioned_amount),
    "ThroughputCapacity": Prop(write=_SETTINGS, warn=_FAILOVER_WARNING),
    "ThroughputCapacityPerHAPair": Prop(write=_SETTINGS, warn=_FAILOVER_WARNING),
}
"""The updatable fields, across all configuration blocks, that need more than a write."""


def _build_block_props(
    name: str, read: Callable[[ResourceRead], Any], *changeable: str, extra_props: Mapping[str, Prop]
) -> dict[str, Prop]:
    """Declare a configuration block whose listed fields are updatable and the rest create-only.

    Args:
        name: The block's property, such as `LustreConfiguration`.
        read: Reads the whole block.
        *changeable: The fields that UpdateFileSystem sets.
        extra_props: Declarations that only this block has, by path within it.
    """
    props = {
        **{field: _SPECIAL_FIELDS.get(field, Prop(write=_SETTINGS)) for field in changeable},
        **extra_props,
    }
    exempt_fields = [
        path.rpartition(".")[2] for path, prop in props.items() if prop.writes or prop.unreadable_reason
    ]
    fixed = RevertWarning(
        "some of the drifted settings cannot be changed after creation", differs_outside(*exempt_fields)
    )
    inner = {f"{name}.{path}": props[path] for path in sorted(props)}
    return {name: Prop(read=read, refuse=fixed), **inner}


_EXPECTS_ROOT: Final = stack_expects(_ROOT_VOLUME)
_DESCRIBE_ROOT: Final = Call(
    "DescribeVolumes",
    {"VolumeIds": ["{OpenZFSConfiguration.RootVolumeId}"]},
    result_path="Volumes.0.OpenZFSConfiguration",
    detects_deletion=False,
)

FILE_SYSTEM = ResourceType(
    name="AWS::FSx::FileSystem",
    console_page=SEARCH_PAGE,
    deploy_inputs=("BackupId",),
    restore="fsx:CreateFileSystemFromBackup, if a backup exists",
    not_found_codes=("FileSystemNotFound",),
    calls=(
        Call(
            "DescribeFileSystems",
            {"FileSystemIds": ["{id}"]},
            result_path="FileSystems.0",
            status_path="Lifecycle",
        ),
        Call(
            "DescribeNetworkInterfaces",
            {"NetworkInterfaceIds": "{NetworkInterfaceIds}"},
            result_path="NetworkInterfaces",
            result_key="interfaces",
            detects_deletion=False,
            service="ec2",
            optional=("SecurityGroupIds",),
        ),
        replace(_DESCRIBE_ROOT, result_key="root", when=_EXPECTS_ROOT),
        replace(
            _DESCRIBE_ROOT,
            result_key="undeclaredRoot",
            when=lambda context: not _EXPECTS_ROOT(context),
            optional=("RootVolumeExports",),
        ),
    ),
    non_schema_fields={
        "LustreLogConfiguration": WatchedField(
            "LustreConfiguration.LogConfiguration", derived_from=("LustreConfiguration",)
        ),
        "RootSquashConfiguration": WatchedField("LustreConfiguration.RootSquashConfiguration", empty={}),
        "RootVolumeExports": WatchedField(_read_undeclared_exports, derived_from=("OpenZFSConfiguration",)),
    },
    read_formats={"SecurityGroupIds": 1},
    properties={
        "FileSystemType": Prop(),
        "FileSystemTypeVersion": Prop(
            empty="",
            initial_value=UNKNOWN,
            write=_SETTINGS,
            unset=ABSENT,
            warn="clients must unmount the file system during the upgrade",
            refuse=RevertWarning("the file system version cannot be downgraded", downgrades),
            evidence="FileSystem reference",
        ),
        "KmsKeyId": Prop(),
        **_build_block_props(
            "LustreConfiguration",
            _build_block_reader("LUSTRE", "LustreConfiguration", _convert_lustre),
            *_SCHEDULE,
            "AutoImportPolicy",
            "DataCompressionType",
            "DataReadCacheConfiguration",
            "LogConfiguration",
            "MetadataConfiguration",
            "PerUnitStorageThroughput",
            extra_props={
                "MetadataConfiguration.Iops": Prop(
                    refuse=RevertWarning("metadata IOPS cannot be lowered", drops_below_live),
                    evidence="UpdateFileSystemLustreMetadataConfiguration reference",
                ),
                "MetadataConfiguration.Mode": Prop(
                    warn=RevertWarning(
                        "FSx rejects the update if the automatic mode would lower the metadata IOPS",
                        becomes("AUTOMATIC"),
                    ),
                    evidence="UpdateFileSystemLustreMetadataConfiguration reference",
                ),
                "ThroughputCapacity": Prop(
                    write=_SETTINGS,
                    warn=_FAILOVER_WARNING,
                    refuse=RevertWarning("the throughput of Lustre cannot be lowered", decreases),
                    evidence="UpdateFileSystemLustreConfiguration reference",
                ),
            },
        ),
        "NetworkType": Prop(empty="IPV4", write=_SETTINGS),
        **_build_block_props(
            "OntapConfiguration",
            _build_block_reader("ONTAP", "OntapConfiguration", _ONTAP),
            *_SCHEDULE,
            "DiskIopsConfiguration",
            "EndpointIpv6AddressRange",
            "ThroughputCapacityPerHAPair",
            extra_props={
                "FsxAdminPassword": Prop(
                    unreadable_reason="passwords cannot be read",
                    evidence="OntapFileSystemConfiguration reference",
                ),
                "RouteTableIds": Prop(write=_ONTAP_ROUTES),
                "ThroughputCapacity": Prop(write=_THROUGHPUT, warn=_FAILOVER_WARNING),
            },
        ),
        **_build_block_props(
            "OpenZFSConfiguration",
            _read_openzfs,
            *_SCHEDULE,
            "CopyTagsToBackups",
            "CopyTagsToVolumes",
            "DiskIopsConfiguration",
            "EndpointIpv6AddressRange",
            "ReadCacheConfiguration",
            "ThroughputCapacity",
            extra_props={
                "Options": Prop(
                    unreadable_reason="it is used only when the file system is deleted",
                    evidence="DeleteFileSystemOpenZFSConfiguration reference",
                ),
                "RootVolumeConfiguration.NfsExports.*.ClientConfigurations": TERRAFORM_SET,
                "RootVolumeConfiguration.UserAndGroupQuotas": TERRAFORM_SET,
                "RouteTableIds": Prop(write=_OPENZFS_ROUTES),
            },
        ),
        "SecurityGroupIds": Prop(_get_security_groups, response_path="interfaces"),
        "StorageCapacity": Prop(
            empty=0,
            write=_SETTINGS,
            unset=ABSENT,
            warn="the storage increase is permanent, and storage optimization takes hours",
            refuse=RevertWarning("storage cannot shrink", decreases),
        ),
        "StorageType": Prop(
            empty="SSD",
            write=_SETTINGS,
            unset=ABSENT,
            warn="migrating the data takes hours",
            refuse=RevertWarning("storage cannot change from SSD to HDD", becomes("HDD")),
        ),
        "SubnetIds": Prop(),
        "Tags": Prop(tag_list, empty=[], write=_TAGS),
        **_build_block_props(
            "WindowsConfiguration",
            _build_block_reader("WINDOWS", "WindowsConfiguration", _WINDOWS),
            *_SCHEDULE,
            "AuditLogConfiguration",
            "DiskIopsConfiguration",
            "FsrmConfiguration",
            "ThroughputCapacity",
            extra_props={
                "Aliases": Prop(write=_ALIASES),
                "SelfManagedActiveDirectoryConfiguration.DnsIps": Prop(write=_SETTINGS),
                "SelfManagedActiveDirectoryConfiguration.Password": Prop(
                    unreadable_reason="passwords cannot be read",
                    evidence="SelfManagedActiveDirectoryConfiguration reference",
                ),
            },
        ),
    },
    writes=(_SETTINGS, _THROUGHPUT, _ONTAP_ROUTES, _OPENZFS_ROUTES, _ALIASES, _TAGS),
)

S3_ACCESS_POINT_ATTACHMENT = ResourceType(
    name="AWS::FSx::S3AccessPointAttachment",
    properties={
        "OpenZFSConfiguration.FileSystemIdentity.PosixUser.SecondaryGids": ASSUMED_SET,
    },
)
