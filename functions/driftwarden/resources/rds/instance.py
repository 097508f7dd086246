"""Database instances."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT, UNKNOWN, Record
from driftwarden.resources.caution import Caution, becomes, emptied
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import each, every, holding, if_any, non_empty, number, pick, tag_list
from driftwarden.resources.rds import modify
from driftwarden.resources.rds.family import (
    FROM_BACKUP,
    INSTANCE_GONE,
    MANAGED_PASSWORD,
    MANY_INSTANCES,
    ROLES,
    instance_calls,
    tag_writes,
)
from driftwarden.resources.siblings import Stack
from driftwarden.resources.sources import EXPERIENCE, TERRAFORM
from driftwarden.resources.spec import Prop, ResourceType, as_is

_OF_THE_CLUSTER: Final = (
    "AllocatedStorage",
    "DeletionProtection",
    "EnableIAMDatabaseAuthentication",
    "EngineVersion",
    "Port",
    "VPCSecurityGroups",
)


def _refuse_members(update: Update) -> None:
    if update.drifted & {*_OF_THE_CLUSTER} and update.get("main.DBClusterIdentifier", ""):
        raise UpdateFailed("the drifted settings are managed by its cluster; revert the cluster")


def _region(copies: list[dict[str, Any]]) -> Any:
    return next((copy["DBInstanceAutomatedBackupsArn"].split(":")[3] for copy in copies), ABSENT)


_SOON: Final = modify.soon("DBInstance", _refuse_members)
_AT_ONCE: Final = modify.at_once("DBInstance", _refuse_members)
_LOGS: Final = modify.log_exports("DBInstance")
_TAGS: Final = tag_writes("DBInstanceArn")

_VOLUME: Final = pick(
    "AllocatedStorage", "MaxAllocatedStorage", "StorageThroughput", "StorageType", "VolumeName", Iops="IOPS"
)


def _growing_storage(record: Record, _: Stack) -> Iterator[tuple[Any, Any]]:
    """Yield the sizes in GiB, as (minimum, maximum), that storage autoscaling can produce.

    It adds at least 10 GiB or 10%, whichever is greater (Amazon RDS User Guide, "Managing capacity
    automatically with storage autoscaling").
    """
    declared = number(record.baseline.get("AllocatedStorage"))
    if declared is not ABSENT:
        yield declared + max(10, declared / 10), record.baseline.get("MaxAllocatedStorage")


DB_INSTANCE = ResourceType(
    name="AWS::RDS::DBInstance",
    service="rds",
    gone=INSTANCE_GONE,
    calls=instance_calls("main.TagList"),
    batches=(MANY_INSTANCES,),
    properties={
        "AdditionalStorageVolumes": Prop(
            each(_VOLUME), kind=Keyed(("VolumeName",)), evidence="AdditionalStorageVolume reference"
        ),
        "AllocatedStorage": Prop(
            write=_AT_ONCE,
            refuse=modify.NO_LESS_STORAGE,
            warn=modify.MORE_STORAGE,
            moved_by=_growing_storage,
            evidence="CreateDBInstance reference: MaxAllocatedStorage",
        ),
        "AssociatedRoles": ROLES,
        "AutoMinorVersionUpgrade": Prop(write=_SOON, refuse=modify.NO_UNSET, warn=modify.NO_FIXES),
        "AutomaticBackupReplicationRegion": Prop(
            lambda copies: next(
                (copy["DBInstanceAutomatedBackupsArn"].split(":")[3] for copy in copies), ABSENT
            ),
            at="DBInstanceAutomatedBackupsReplications",
        ),
        "AutomaticBackupReplicationRetentionPeriod": Prop(
            unread="returned only in the backup's destination region", held=True
        ),
        "AvailabilityZone": Prop(),
        "BackupRetentionPeriod": Prop(write=_AT_ONCE, unset=1, warn=modify.FEWER_BACKUPS),
        "BackupTarget": Prop(),
        "CACertificateIdentifier": Prop(
            write=_AT_ONCE, refuse=modify.NO_UNSET, warn=modify.OTHER_CERTIFICATE
        ),
        "CharacterSetName": Prop(),
        "CopyTagsToSnapshot": Prop(write=_SOON, unset=False),
        "CustomIAMInstanceProfile": Prop(at="CustomIamInstanceProfile"),
        "DBClusterIdentifier": Prop(),
        "DBClusterSnapshotIdentifier": FROM_BACKUP,
        "DBInstanceClass": Prop(
            write=_AT_ONCE, refuse=Caution("an instance needs a class", emptied), warn=modify.OTHER_CLASS
        ),
        "DBInstanceIdentifier": Prop(),
        "DBName": Prop(),
        "DBParameterGroupName": Prop(
            at="DBParameterGroups.0.DBParameterGroupName",
            write=_SOON,
            refuse=modify.NO_UNSET,
            warn=modify.OTHER_PARAMETERS,
        ),
        "DBSecurityGroups": Prop(if_any(every("DBSecurityGroupName"))),
        "DBSubnetGroupName": Prop(at="DBSubnetGroup.DBSubnetGroupName"),
        "DBSystemId": Prop(),
        "DatabaseInsightsMode": Prop(write=_SOON, default="standard", evidence=EXPERIENCE),
        "DedicatedLogVolume": Prop(write=_AT_ONCE, unset=False),
        "DeletionProtection": Prop(write=_SOON, unset=False, warn=modify.NO_PROTECTION),
        "Domain": Prop(at="DomainMemberships.0.Domain"),
        "DomainAuthSecretArn": Prop(at="DomainMemberships.0.AuthSecretArn"),
        "DomainDnsIps": Prop(non_empty(), at="DomainMemberships.0.DnsIps", kind=Kind.SET, evidence=TERRAFORM),
        "DomainFqdn": Prop(at="DomainMemberships.0.FQDN"),
        "DomainIAMRoleName": Prop(at="DomainMemberships.0.IAMRoleName"),
        "DomainOu": Prop(at="DomainMemberships.0.OU"),
        "EnableCloudwatchLogsExports": modify.exported_logs(_LOGS),
        "EnableIAMDatabaseAuthentication": Prop(
            at="IAMDatabaseAuthenticationEnabled", write=_AT_ONCE, unset=False
        ),
        "EnablePerformanceInsights": Prop(at="PerformanceInsightsEnabled", write=_SOON, unset=False),
        "Engine": Prop(),
        "EngineLifecycleSupport": Prop(),
        "EngineVersion": Prop(write=_AT_ONCE, refuse=modify.OLDER_ENGINE, warn=modify.OTHER_ENGINE),
        "Iops": Prop(write=_AT_ONCE, refuse=modify.NO_UNSET, warn=modify.OTHER_STORAGE),
        "KmsKeyId": Prop(),
        "LicenseModel": Prop(write=_AT_ONCE, refuse=modify.NO_UNSET),
        "ManageMasterUserPassword": MANAGED_PASSWORD,
        "MasterUserSecret": Prop(holding("KmsKeyId"), at="MasterUserSecret.KmsKeyId"),
        "MasterUsername": Prop(),
        "MaxAllocatedStorage": Prop(write=_SOON, refuse=modify.NO_UNSET),
        "MonitoringInterval": Prop(write=_SOON, unset=0),
        "MonitoringRoleArn": Prop(write=_SOON),
        "MultiAZ": Prop(
            write=_AT_ONCE,
            unset=False,
            warn=Caution("no standby takes over when its zone fails", becomes(False, ABSENT)),
        ),
        "NcharCharacterSetName": Prop(),
        "NetworkType": Prop(write=_AT_ONCE, unset="IPV4", warn=modify.OTHER_NETWORK),
        "OptionGroupName": Prop(
            at="OptionGroupMemberships.0.OptionGroupName",
            write=_AT_ONCE,
            refuse=modify.NO_UNSET,
            warn="options missing from the option group are removed with their data",
        ),
        "PerformanceInsightsKMSKeyId": Prop(),
        "PerformanceInsightsRetentionPeriod": Prop(write=_SOON, refuse=modify.NO_UNSET),
        "Port": Prop(
            at="Endpoint.Port",
            write=_AT_ONCE,
            to="DBPortNumber",
            refuse=modify.NO_PORT,
            warn=modify.OTHER_PORT,
        ),
        "PreferredBackupWindow": Prop(write=_SOON, refuse=modify.NO_UNSET),
        "PreferredMaintenanceWindow": Prop(write=_SOON, refuse=modify.NO_UNSET),
        "ProcessorFeatures": Prop(non_empty()),
        "PromotionTier": Prop(write=_SOON, unset=1),
        "PubliclyAccessible": Prop(
            write=_SOON,
            unset=False,
            warn=Caution("the database gets a public address", becomes(True)),
            filled=UNKNOWN,
            evidence="CreateDBInstance reference: the default follows from the subnets",
        ),
        "ReplicaMode": Prop(write=_SOON, refuse=modify.NO_UNSET),
        "SourceDBClusterIdentifier": Prop(at="ReadReplicaSourceDBClusterIdentifier"),
        "StorageEncrypted": Prop(),
        "StorageThroughput": Prop(write=_AT_ONCE, refuse=modify.NO_UNSET, warn=modify.OTHER_STORAGE),
        "StorageType": Prop(write=_AT_ONCE, refuse=modify.NO_UNSET, warn=modify.OTHER_STORAGE),
        "Tags": Prop(tag_list, at="tags", write=_TAGS),
        "TdeCredentialArn": Prop(),
        "Timezone": Prop(),
        "VPCSecurityGroups": Prop(
            non_empty(every("VpcSecurityGroupId")),
            at="VpcSecurityGroups",
            write=_SOON,
            to="VpcSecurityGroupIds",
            send=as_is,
            refuse=Caution("it would be left without any security group", emptied),
        ),
    },
    writes=(_AT_ONCE, _SOON, _LOGS, _TAGS),
)

OPTION_GROUP = ResourceType(
    name="AWS::RDS::OptionGroup",
    properties={
        "OptionConfigurations.*.OptionSettings": Prop(
            kind=Kind.AT_LEAST,
            evidence="OptionSetting reference: responses include default settings",
        )
    },
)


TYPES = (DB_INSTANCE, OPTION_GROUP)
