"""Database clusters and their subnet groups."""

from __future__ import annotations

from typing import Final

from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution, emptied, lower
from driftwarden.resources.convert import every, holding, if_any, pick, tag_list
from driftwarden.resources.rds import modify
from driftwarden.resources.rds.family import (
    CLUSTER_GONE,
    CLUSTER_ZONES,
    MANAGED_PASSWORD,
    MANY_CLUSTERS,
    ROLES,
    cluster_calls,
    subnet_group,
    tag_writes,
)
from driftwarden.resources.sources import EXPERIENCE
from driftwarden.resources.spec import Prop, ResourceType, as_is

_SOON: Final = modify.soon("DBCluster")
_AT_ONCE: Final = modify.at_once("DBCluster")
_LOGS: Final = modify.log_exports("DBCluster")
_TAGS: Final = tag_writes("DBClusterArn")

_SERVERLESS_V1: Final = (
    "AutoPause",
    "MaxCapacity",
    "MinCapacity",
    "SecondsBeforeTimeout",
    "SecondsUntilAutoPause",
    "TimeoutAction",
)

DB_CLUSTER = ResourceType(
    name="AWS::RDS::DBCluster",
    service="rds",
    gone=CLUSTER_GONE,
    calls=cluster_calls("main.TagList"),
    batches=(MANY_CLUSTERS,),
    properties={
        "AllocatedStorage": Prop(write=_AT_ONCE, refuse=modify.NO_LESS_STORAGE, warn=modify.MORE_STORAGE),
        "AssociatedRoles": ROLES,
        "AutoMinorVersionUpgrade": Prop(write=_SOON, refuse=modify.NO_UNSET, warn=modify.NO_FIXES),
        "AvailabilityZones": CLUSTER_ZONES,
        "BacktrackWindow": Prop(
            write=_AT_ONCE,
            default=0,
            warn=Caution("the backtrack window is shortened", lower),
            evidence="CreateDBCluster reference",
        ),
        "BackupRetentionPeriod": Prop(write=_AT_ONCE, unset=1, warn=modify.FEWER_BACKUPS),
        "CopyTagsToSnapshot": Prop(write=_SOON, unset=False),
        "DBClusterIdentifier": Prop(),
        "DBClusterInstanceClass": Prop(write=_AT_ONCE, refuse=modify.NO_UNSET, warn=modify.OTHER_CLASS),
        "DBClusterParameterGroupName": Prop(
            at="DBClusterParameterGroup", write=_SOON, refuse=modify.NO_UNSET, warn=modify.OTHER_PARAMETERS
        ),
        "DBSubnetGroupName": Prop(at="DBSubnetGroup"),
        "DBSystemId": Prop(),
        "DatabaseInsightsMode": Prop(write=_SOON, default="standard", evidence=EXPERIENCE),
        "DatabaseName": Prop(),
        "DeletionProtection": Prop(write=_SOON, unset=False, warn=modify.NO_PROTECTION),
        "Domain": Prop(at="DomainMemberships.0.Domain"),
        "DomainIAMRoleName": Prop(at="DomainMemberships.0.IAMRoleName"),
        "EnableCloudwatchLogsExports": modify.exported_logs(_LOGS),
        "EnableGlobalWriteForwarding": Prop(at="GlobalWriteForwardingRequested", write=_AT_ONCE, unset=False),
        "EnableHttpEndpoint": Prop(at="HttpEndpointEnabled", write=_SOON, unset=False),
        "EnableIAMDatabaseAuthentication": Prop(
            at="IAMDatabaseAuthenticationEnabled", write=_AT_ONCE, unset=False
        ),
        "EnableLocalWriteForwarding": Prop(
            lambda status: status in ("enabled", "enabling", "requested"),
            at="LocalWriteForwardingStatus",
            write=_AT_ONCE,
            send=as_is,
            unset=False,
        ),
        "Engine": Prop(),
        "EngineLifecycleSupport": Prop(),
        "EngineMode": Prop(),
        "EngineVersion": Prop(write=_AT_ONCE, refuse=modify.OLDER_ENGINE, warn=modify.OTHER_ENGINE),
        "GlobalClusterIdentifier": Prop(),
        "Iops": Prop(write=_AT_ONCE, refuse=modify.NO_UNSET, warn=modify.OTHER_STORAGE),
        "KmsKeyId": Prop(),
        "ManageMasterUserPassword": MANAGED_PASSWORD,
        "MasterUserSecret": Prop(holding("KmsKeyId"), at="MasterUserSecret.KmsKeyId"),
        "MasterUsername": Prop(),
        "MonitoringInterval": Prop(write=_AT_ONCE, unset=0),
        "MonitoringRoleArn": Prop(write=_AT_ONCE),
        "NetworkType": Prop(write=_AT_ONCE, refuse=modify.NO_UNSET, warn=modify.OTHER_NETWORK),
        "PerformanceInsightsEnabled": Prop(write=_SOON, to="EnablePerformanceInsights", unset=False),
        "PerformanceInsightsKmsKeyId": Prop(at="PerformanceInsightsKMSKeyId"),
        "PerformanceInsightsRetentionPeriod": Prop(write=_SOON, refuse=modify.NO_UNSET),
        "Port": Prop(write=_AT_ONCE, refuse=modify.NO_PORT, warn=modify.OTHER_PORT),
        "PreferredBackupWindow": Prop(write=_SOON, refuse=modify.NO_UNSET),
        "PreferredMaintenanceWindow": Prop(write=_SOON, refuse=modify.NO_UNSET),
        "PubliclyAccessible": Prop(),
        "ReplicationSourceIdentifier": Prop(),
        "ScalingConfiguration": Prop(
            if_any(pick(*_SERVERLESS_V1)), at="ScalingConfigurationInfo", write=_SOON, refuse=modify.NO_UNSET
        ),
        "ServerlessV2ScalingConfiguration": Prop(
            if_any(pick("MinCapacity", "MaxCapacity", "SecondsUntilAutoPause")),
            write=_AT_ONCE,
            refuse=Caution("its capacity cannot be unset", emptied),
            warn="this may undo an intentional capacity change",
        ),
        "ServerlessV2ScalingConfiguration.SecondsUntilAutoPause": Prop(
            default=300, evidence="ServerlessV2ScalingConfiguration reference"
        ),
        "StorageEncrypted": Prop(),
        "StorageType": Prop(write=_AT_ONCE, refuse=modify.NO_UNSET, warn=modify.OTHER_STORAGE),
        "Tags": Prop(tag_list, at="tags", write=_TAGS),
        "VpcSecurityGroupIds": Prop(
            every("VpcSecurityGroupId"),
            at="VpcSecurityGroups",
            empty=[],
            write=_SOON,
            send=as_is,
            unset=ABSENT,
            refuse=Caution("it would be left without any security group", emptied),
        ),
    },
    writes=(_AT_ONCE, _SOON, _LOGS, _TAGS),
)


TYPES = (DB_CLUSTER, subnet_group("AWS::RDS::DBSubnetGroup", "rds"))
