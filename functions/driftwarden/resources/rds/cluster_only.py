"""Declarations shared by Amazon DocumentDB and Amazon Neptune."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from driftwarden.model import ABSENT
from driftwarden.resources.convert import every, tag_list
from driftwarden.resources.rds import modify
from driftwarden.resources.rds.family import (
    CLUSTER_GONE,
    CLUSTER_ZONES,
    INSTANCE_GONE,
    MANY_CLUSTERS,
    MANY_INSTANCES,
    cluster_calls,
    instance_calls,
    tag_writes,
)
from driftwarden.resources.spec import Prop, ResourceType, as_is
from driftwarden.resources.tagged import arn_of, tags_by

INSTANCE_SOON: Final = modify.soon("DBInstance")
INSTANCE_AT_ONCE: Final = modify.at_once("DBInstance")
CLUSTER_SOON: Final = modify.soon("DBCluster")
_CLUSTER_AT_ONCE: Final = modify.at_once("DBCluster")
_CLUSTER_LOGS: Final = modify.log_exports("DBCluster")

_INSTANCE: Final[Mapping[str, Prop]] = {
    "AutoMinorVersionUpgrade": Prop(
        write=INSTANCE_SOON,
        refuse=modify.NO_UNSET,
        warn=modify.NO_FIXES,
    ),
    "AvailabilityZone": Prop(),
    "DBClusterIdentifier": Prop(),
    "DBInstanceClass": Prop(write=INSTANCE_AT_ONCE, refuse=modify.NO_UNSET, warn=modify.OTHER_CLASS),
    "DBInstanceIdentifier": Prop(),
    "PreferredMaintenanceWindow": Prop(write=INSTANCE_SOON, refuse=modify.NO_UNSET),
}
"""Shared instance properties. Most other settings belong to the cluster."""

_CLUSTER: Final[Mapping[str, Prop]] = {
    "AvailabilityZones": CLUSTER_ZONES,
    "BackupRetentionPeriod": Prop(write=CLUSTER_SOON, unset=1, warn=modify.FEWER_BACKUPS),
    "CopyTagsToSnapshot": Prop(write=CLUSTER_SOON, unset=False),
    "DBClusterIdentifier": Prop(),
    "DBClusterParameterGroupName": Prop(
        at="DBClusterParameterGroup", write=CLUSTER_SOON, refuse=modify.NO_UNSET, warn=modify.OTHER_PARAMETERS
    ),
    "DBSubnetGroupName": Prop(at="DBSubnetGroup"),
    "DeletionProtection": Prop(write=CLUSTER_SOON, unset=False, warn=modify.NO_PROTECTION),
    "EnableCloudwatchLogsExports": modify.exported_logs(_CLUSTER_LOGS),
    "EngineVersion": Prop(write=_CLUSTER_AT_ONCE, refuse=modify.OLDER_ENGINE, warn=modify.OTHER_ENGINE),
    "KmsKeyId": Prop(),
    "NetworkType": Prop(write=CLUSTER_SOON, unset="IPV4", warn=modify.OTHER_NETWORK),
    "Port": Prop(write=CLUSTER_SOON, refuse=modify.NO_PORT, warn=modify.OTHER_PORT),
    "PreferredBackupWindow": Prop(write=CLUSTER_SOON, refuse=modify.NO_UNSET),
    "PreferredMaintenanceWindow": Prop(write=CLUSTER_SOON, refuse=modify.NO_UNSET),
    "StorageEncrypted": Prop(),
    "VpcSecurityGroupIds": Prop(
        every("VpcSecurityGroupId"),
        at="VpcSecurityGroups",
        empty=[],
        write=CLUSTER_SOON,
        send=as_is,
        unset=ABSENT,
        refuse=modify.NO_UNSET,
    ),
}
"""Shared cluster properties.

Only EngineVersion needs ApplyImmediately (ModifyDBCluster references of DocumentDB and Neptune).
"""


def instance_type(name: str, service: str, properties: Mapping[str, Prop]) -> ResourceType:
    """Build a DB instance type from the shared properties and the service-specific `properties`."""
    tags = tag_writes("DBInstanceArn")
    return ResourceType(
        name=name,
        service=service,
        gone=INSTANCE_GONE,
        calls=instance_calls(),
        batches=(MANY_INSTANCES, tags_by("ListTagsForResource", arn_of("rds", "db:{id}"), "TagList")),
        properties={**_INSTANCE, **properties, "Tags": Prop(tag_list, at="tags", write=tags)},
        writes=(INSTANCE_AT_ONCE, INSTANCE_SOON, tags),
    )


def cluster_type(name: str, service: str, properties: Mapping[str, Prop]) -> ResourceType:
    """Build a DB cluster type from the shared properties and the service-specific `properties`."""
    tags = tag_writes("DBClusterArn")
    return ResourceType(
        name=name,
        service=service,
        gone=CLUSTER_GONE,
        calls=cluster_calls(),
        batches=(MANY_CLUSTERS, tags_by("ListTagsForResource", arn_of("rds", "cluster:{id}"), "TagList")),
        properties={**_CLUSTER, **properties, "Tags": Prop(tag_list, at="tags", write=tags)},
        writes=(_CLUSTER_AT_ONCE, CLUSTER_SOON, _CLUSTER_LOGS, tags),
    )
