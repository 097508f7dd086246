"""Declarations shared by Amazon DocumentDB and Amazon Neptune."""

from collections.abc import Mapping
from typing import Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.services.rds import cluster_members, common, maintenance, modify
from driftwarden.resources.services.rds.reboots import REBOOT
from driftwarden.resources.services.rds.watched import build_cluster_fields
from driftwarden.resources.spec.citations import RECORDED, TEMPLATE_REFERENCE, UNDOCUMENTED
from driftwarden.resources.spec.controllers import accept_if, accept_upgraded_group
from driftwarden.resources.spec.converters import pluck, tag_list
from driftwarden.resources.spec.pending import PendingValues, list_modified_fields
from driftwarden.resources.spec.prop import Prop, build_default_group
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tag_batch
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import DOWNGRADE_REFUSAL
from driftwarden.resources.spec.writes import as_is

MODIFY_INSTANCE: Final = modify.build_write("DBInstance")
MODIFY_INSTANCE_IMMEDIATELY: Final = modify.build_immediate_write("DBInstance")
MODIFY_CLUSTER: Final = modify.build_write("DBCluster")
_MODIFY_CLUSTER_IMMEDIATELY: Final = modify.build_immediate_write("DBCluster")
_CLUSTER_LOGS: Final = modify.build_log_exports_write("DBCluster")

_INSTANCE: Final[Mapping[str, Prop]] = {
    "AutoMinorVersionUpgrade": Prop(
        write=MODIFY_INSTANCE,
        refuse=modify.UNSET_REFUSAL,
        warn=modify.INSTANCE_UPGRADE_WARNING,
        initial_value=True,
        evidence="Neptune's CreateDBInstance reference",
    ),
    "AvailabilityZone": Prop(
        controlled_by=accept_if(maintenance.is_zone_failover), survives_deploy=True, evidence=UNDOCUMENTED
    ),
    "DBClusterIdentifier": Prop(),
    "DBInstanceClass": Prop(
        write=MODIFY_INSTANCE_IMMEDIATELY, refuse=modify.UNSET_REFUSAL, warn=modify.INSTANCE_CLASS_WARNING
    ),
    "DBInstanceIdentifier": Prop(),
    "PreferredMaintenanceWindow": Prop(
        write=MODIFY_INSTANCE, refuse=modify.UNSET_REFUSAL, warn=modify.MAINTENANCE_WINDOW_WARNING
    ),
}
"""Shared instance properties. Most other settings belong to the cluster."""

_PENDING_IN_INSTANCE: Final = ("CACertificateIdentifier", "DBInstanceClass", "DBSubnetGroupName")

_CLUSTER: Final[Mapping[str, Prop]] = {
    "AvailabilityZones": common.CLUSTER_ZONES,
    "BackupRetentionPeriod": Prop(
        write=MODIFY_CLUSTER,
        default=1,
        inherited_from=common.CLUSTER_SOURCES,
        warn=modify.BACKUP_RETENTION_WARNING,
        evidence="CreateDBCluster reference",
    ),
    "CopyTagsToSnapshot": Prop(
        write=MODIFY_CLUSTER,
        unset=False,
        initial_value=False,
        inherited_from=common.CLUSTER_SOURCES,
        evidence=TEMPLATE_REFERENCE,
    ),
    "DBClusterIdentifier": Prop(),
    "DBClusterParameterGroupName": Prop(
        response_path="DBClusterParameterGroup",
        write=MODIFY_CLUSTER,
        refuse=modify.UNSET_REFUSAL,
        initial_value=build_default_group("DBClusterParameterGroupName"),
        controlled_by=accept_upgraded_group(),
        survives_deploy=True,
        never_defaulted=True,
        inherited_from=common.CLUSTER_SOURCES,
        evidence=RECORDED,
    ),
    "DBSubnetGroupName": Prop(response_path="DBSubnetGroup"),
    "DeletionProtection": Prop(write=MODIFY_CLUSTER, unset=False, warn=modify.DELETION_PROTECTION_WARNING),
    "EnableCloudwatchLogsExports": modify.build_log_exports_prop(_CLUSTER_LOGS),
    "EngineVersion": Prop(
        write=_MODIFY_CLUSTER_IMMEDIATELY,
        refuse=DOWNGRADE_REFUSAL,
        warn=modify.ENGINE_WARNING,
        controlled_by=accept_if(maintenance.is_cluster_upgrade),
        evidence="CreateDBInstance reference",
    ),
    "KmsKeyId": Prop(),
    "NetworkType": Prop(write=MODIFY_CLUSTER, unset="IPV4", warn=modify.NETWORK_TYPE_WARNING),
    "Port": Prop(write=MODIFY_CLUSTER, refuse=modify.PORT_REFUSAL, warn=modify.PORT_WARNING),
    "PreferredBackupWindow": Prop(write=MODIFY_CLUSTER, refuse=modify.UNSET_REFUSAL),
    "PreferredMaintenanceWindow": Prop(write=MODIFY_CLUSTER, refuse=modify.UNSET_REFUSAL),
    "StorageEncrypted": Prop(),
    "VpcSecurityGroupIds": Prop(
        pluck("VpcSecurityGroupId"),
        response_path="VpcSecurityGroups",
        empty=[],
        write=MODIFY_CLUSTER,
        serialize=as_is,
        unset=ABSENT,
        refuse=modify.UNSET_REFUSAL,
    ),
}
"""Shared cluster properties.

Only EngineVersion needs ApplyImmediately (ModifyDBCluster references of DocumentDB and Neptune).
"""


def build_instance_type(name: str, service: str, properties: Mapping[str, Prop]) -> ResourceType:
    """Build a DB instance type from the shared properties and the service-specific `properties`.

    Args:
        name: CloudFormation type name.
        service: boto3 service name.
        properties: Additions to and overrides of the shared properties.
    """
    tags = common.build_tag_writes("DBInstanceArn")
    pending_names = [item for item in _PENDING_IN_INSTANCE if item in _INSTANCE or item in properties]
    return ResourceType(
        name=name,
        service=service,
        not_found_codes=common.INSTANCE_NOT_FOUND,
        deploy_inputs=("AllowMajorVersionUpgrade", "CertificateRotationRestart", "DBSnapshotIdentifier"),
        calls=common.build_instance_calls(),
        pending=PendingValues(fields=list_modified_fields(*pending_names)),
        batches=(
            common.INSTANCES_BATCH,
            build_tag_batch("ListTagsForResource", build_arn_template("rds", "db:{id}"), "TagList"),
        ),
        creation_marker="DbiResourceId",
        properties={
            **cluster_members.inherit_from_cluster({**_INSTANCE, **properties}),
            "Tags": Prop(tag_list, response_path="tags", write=tags),
        },
        writes=(MODIFY_INSTANCE_IMMEDIATELY, MODIFY_INSTANCE, tags),
        follow_up=REBOOT,
    )


def build_cluster_type(
    name: str, service: str, properties: Mapping[str, Prop], pending: PendingValues | None = None
) -> ResourceType:
    """Build a DB cluster type from the shared properties and the service-specific `properties`.

    Args:
        name: CloudFormation type name.
        service: boto3 service name.
        properties: Additions to and overrides of the shared properties.
        pending: Where the service reports pending values. DocumentDB reports none for a cluster.
    """
    tags = common.build_tag_writes("DBClusterArn")
    return ResourceType(
        name=name,
        restore="rds:RestoreDBClusterFromSnapshot, if a snapshot exists",
        service=service,
        not_found_codes=common.CLUSTER_NOT_FOUND,
        deploy_inputs=(*common.RESTORE_INPUTS, "RotateMasterUserPassword"),
        calls=common.build_cluster_calls(),
        pending=pending,
        uncaptured=("AssociatedRoles", "EnableCloudwatchLogsExports"),
        batches=(
            common.CLUSTERS_BATCH,
            build_tag_batch("ListTagsForResource", build_arn_template("rds", "cluster:{id}"), "TagList"),
        ),
        creation_marker="DbClusterResourceId",
        non_schema_fields=build_cluster_fields(name.split("::")[1]),
        properties={**_CLUSTER, **properties, "Tags": Prop(tag_list, response_path="tags", write=tags)},
        writes=(_MODIFY_CLUSTER_IMMEDIATELY, MODIFY_CLUSTER, _CLUSTER_LOGS, tags),
        follow_up=REBOOT,
    )
