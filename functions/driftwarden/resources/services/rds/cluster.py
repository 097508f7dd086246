"""Database clusters and their subnet groups."""

import re
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.services.rds import common, global_cluster, maintenance, modify, watched
from driftwarden.resources.services.rds.dependencies import CLUSTER_DEPENDENCIES
from driftwarden.resources.services.rds.reboots import REBOOT
from driftwarden.resources.spec.children import Child, ChildCollection, ChildRead, DeclaredBy, ParentType
from driftwarden.resources.spec.citations import LIVE_REVERT, RECORDED, TEMPLATE_REFERENCE, UNDOCUMENTED
from driftwarden.resources.spec.controllers import accept_if, accept_upgraded_group
from driftwarden.resources.spec.converters import drop_empty_result, flag, pick, pluck, tag_list, wrap_in
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.pending import PendingValues, list_modified_fields
from driftwarden.resources.spec.prop import Prop, build_default_group, declares_any
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.warnings import DOWNGRADE_REFUSAL, RevertWarning, becomes_empty, decreases
from driftwarden.resources.spec.writes import CustomWrite, as_is

_SOURCES: Final = ("GlobalClusterIdentifier", *common.CLUSTER_SOURCES)
_MODIFY: Final = modify.build_write("DBCluster")
_MODIFY_IMMEDIATELY: Final = modify.build_immediate_write("DBCluster")


def _get_initial_storage_type(cluster: Properties) -> Any:
    if str(cluster.get("Engine")).startswith("aurora"):
        return "aurora"
    return ABSENT


def _set_data_api(update: ResourceUpdate) -> None:
    """ModifyDBCluster switches the Data API only for Aurora Serverless v1 (ModifyDBCluster reference)."""
    is_enabled = flag(update.get_desired("EnableHttpEndpoint"))
    if update.get("main.EngineMode") == "serverless":
        update.call("ModifyDBCluster", {"DBClusterIdentifier": update.id, "EnableHttpEndpoint": is_enabled})
    else:
        operation = "EnableHttpEndpoint" if is_enabled else "DisableHttpEndpoint"
        update.call(operation, {"ResourceArn": update.get("main.DBClusterArn")})


_DATA_API: Final = CustomWrite(
    _set_data_api,
    ("EnableHttpEndpoint", "DisableHttpEndpoint", "ModifyDBCluster"),
    check=modify.check_running,
)
_LOGS: Final = modify.build_log_exports_write("DBCluster")
_TAGS: Final = common.build_tag_writes("DBClusterArn")

_SERVERLESS_V1: Final = (
    "AutoPause",
    "MaxCapacity",
    "MinCapacity",
    "SecondsBeforeTimeout",
    "SecondsUntilAutoPause",
    "TimeoutAction",
)


_LIST_MEMBERS = Call(
    "DescribeDBClusters",
    {"DBClusterIdentifier": "{id}"},
    result_path="DBClusters.0.DBClusterMembers",
    cached_path="main.DBClusterMembers",
)
_DESCRIBE_INSTANCE = Call(
    "DescribeDBInstances", result_path="DBInstances.0", not_configured_codes=("DBInstanceNotFound",)
)
_AUTOSCALED_REPLICA: Final = re.compile(r"application-autoscaling-[0-9a-f-]+")
"""Aurora User Guide, "Amazon Aurora Auto Scaling with Aurora Replicas"."""


def _describe_instance(member: Child, read: ChildRead) -> Child:
    details = read.fetch(_DESCRIBE_INSTANCE, DBInstanceIdentifier=member["DBInstanceIdentifier"])
    return {name: details[name] for name in ("DBInstanceClass", "PubliclyAccessible") if name in details}


_CLUSTER_CHILDREN = (
    ChildCollection(
        name="Instances",
        calls=(_LIST_MEMBERS, _DESCRIBE_INSTANCE),
        identity=lambda member: member["DBInstanceIdentifier"].lower(),
        describe=_describe_instance,
        omit=("IsClusterWriter", "DBClusterParameterGroupStatus"),
        declared_by=(DeclaredBy("AWS::RDS::DBInstance", keys=lambda record: [record.physical_id.lower()]),),
        is_presumed=lambda member, _: bool(_AUTOSCALED_REPLICA.fullmatch(member["DBInstanceIdentifier"])),
        # RDS creates the members of a Multi-AZ DB cluster (CreateDBCluster reference).
        is_side_effect=lambda _, read: read.properties.get("Engine") in ("mysql", "postgres"),
        created_by="CreateDBInstance",
        effect="An added instance serves the cluster's data",
        public=("a public DB instance was added", lambda instance: bool(instance.get("PubliclyAccessible"))),
        removal="a DB instance may be serving workloads",
    ),
)


DB_CLUSTER = ParentType(
    name="AWS::RDS::DBCluster",
    pending=PendingValues(
        fields={
            **list_modified_fields(
                "AllocatedStorage",
                "BackupRetentionPeriod",
                "EngineVersion",
                "Iops",
                "StorageType",
                EnableIAMDatabaseAuthentication="IAMDatabaseAuthenticationEnabled",
            ),
            **common.PENDING_LOG_EXPORTS,
        }
    ),
    deploy_inputs=(*common.RESTORE_INPUTS, "DeleteAutomatedBackups", "SourceRegion"),
    immutable=("MasterUsername",),
    attributes={
        "DBClusterArn": build_arn_template("rds", "cluster:{id}"),
        "DBClusterResourceId": LiveAttribute("DbClusterResourceId"),
        "Endpoint.Address": LiveAttribute("Endpoint"),
        "ReadEndpoint.Address": LiveAttribute("ReaderEndpoint"),
    },
    console_page="rds/home#database:id={id};is-cluster=true",
    restore="rds:RestoreDBClusterFromSnapshot, if a snapshot exists",
    not_found_codes=common.CLUSTER_NOT_FOUND,
    calls=common.build_cluster_calls("main.TagList"),
    batches=(common.CLUSTERS_BATCH,),
    children=_CLUSTER_CHILDREN,
    derived_from={
        "DBClusterParameterGroupName": ("EngineVersion",),
        "Iops": ("AllocatedStorage", "StorageType"),
        "MasterUserSecret": ("ManageMasterUserPassword",),
    },
    uncaptured=(
        "AssociatedRoles",
        "Domain",
        "EnableCloudwatchLogsExports",
        "GlobalClusterIdentifier",
        "ReplicationSourceIdentifier",
    ),
    creation_marker="DbClusterResourceId",
    non_schema_fields=watched.CLUSTER_FIELDS,
    properties={
        "AllocatedStorage": Prop(
            write=_MODIFY_IMMEDIATELY, refuse=modify.SHRINK_REFUSAL, warn=modify.STORAGE_GROWTH_WARNING
        ),
        "AssociatedRoles": common.ROLES,
        "AutoMinorVersionUpgrade": Prop(
            write=_MODIFY,
            refuse=modify.UNSET_REFUSAL,
            warn=modify.AUTO_UPGRADE_WARNING,
            initial_value=True,
            controlled_by=accept_if(maintenance.is_member_upgrade_setting),
            survives_deploy=True,
            evidence="CreateDBCluster reference; go-to-k/cdk-real-drift#1655 for the instances' setting",
        ),
        "AvailabilityZones": common.CLUSTER_ZONES,
        "BacktrackWindow": Prop(
            write=_MODIFY_IMMEDIATELY,
            default=0,
            warn=RevertWarning("the backtrack window is shortened", decreases, restates=("D-RETENTION",)),
            evidence="CreateDBCluster reference",
        ),
        "BackupRetentionPeriod": Prop(
            write=_MODIFY_IMMEDIATELY,
            default=1,
            inherited_from=common.CLUSTER_SOURCES,
            warn=modify.BACKUP_RETENTION_WARNING,
            evidence="CreateDBCluster reference",
        ),
        "CopyTagsToSnapshot": Prop(
            write=_MODIFY,
            unset=False,
            initial_value=False,
            inherited_from=_SOURCES,
            evidence=TEMPLATE_REFERENCE,
        ),
        "DBClusterIdentifier": Prop(),
        "DBClusterInstanceClass": Prop(
            write=_MODIFY_IMMEDIATELY, refuse=modify.UNSET_REFUSAL, warn=modify.INSTANCE_CLASS_WARNING
        ),
        "DBClusterParameterGroupName": Prop(
            response_path="DBClusterParameterGroup",
            write=_MODIFY,
            refuse=modify.UNSET_REFUSAL,
            initial_value=build_default_group("DBClusterParameterGroupName"),
            controlled_by=accept_upgraded_group(),
            survives_deploy=True,
            never_defaulted=True,
            inherited_from=_SOURCES,
            evidence=RECORDED,
        ),
        "DBSubnetGroupName": Prop(response_path="DBSubnetGroup"),
        "DBSystemId": Prop(),
        "DatabaseInsightsMode": Prop(write=_MODIFY, default="standard", evidence=UNDOCUMENTED),
        "DatabaseName": Prop(
            ignored_if=declares_any(*_SOURCES),
            evidence="RestoreDBClusterFromSnapshot reference: a copy keeps the databases of its source",
        ),
        "DeletionProtection": Prop(write=_MODIFY, unset=False, warn=modify.DELETION_PROTECTION_WARNING),
        "Domain": Prop(response_path="DomainMemberships.0.Domain"),
        "DomainIAMRoleName": Prop(response_path="DomainMemberships.0.IAMRoleName"),
        "EnableCloudwatchLogsExports": modify.build_log_exports_prop(_LOGS),
        "EnableGlobalWriteForwarding": Prop(
            response_path="GlobalWriteForwardingRequested", write=_MODIFY_IMMEDIATELY, unset=False
        ),
        "EnableHttpEndpoint": Prop(response_path="HttpEndpointEnabled", write=_DATA_API, unset=False),
        "EnableIAMDatabaseAuthentication": Prop(
            response_path="IAMDatabaseAuthenticationEnabled", write=_MODIFY_IMMEDIATELY, unset=False
        ),
        "EnableLocalWriteForwarding": Prop(
            lambda status: status in ("enabled", "enabling", "requested"),
            response_path="LocalWriteForwardingStatus",
            write=_MODIFY_IMMEDIATELY,
            serialize=as_is,
            unset=False,
        ),
        "Engine": Prop(),
        "EngineLifecycleSupport": Prop(),
        "EngineMode": Prop(),
        "EngineVersion": Prop(
            write=_MODIFY_IMMEDIATELY,
            refuse=DOWNGRADE_REFUSAL,
            warn=modify.ENGINE_WARNING,
            controlled_by=accept_if(maintenance.is_cluster_upgrade),
            evidence="CreateDBCluster reference",
        ),
        "GlobalClusterIdentifier": global_cluster.MEMBERSHIP,
        "Iops": Prop(write=_MODIFY_IMMEDIATELY, refuse=modify.UNSET_REFUSAL, warn=modify.STORAGE_WARNING),
        "KmsKeyId": Prop(),
        "ManageMasterUserPassword": replace(
            common.MANAGED_PASSWORD, initial_value=False, inherited_from=_SOURCES, evidence=RECORDED
        ),
        "MasterUserSecret": Prop(wrap_in("KmsKeyId"), response_path="MasterUserSecret.KmsKeyId"),
        "MasterUsername": Prop(),
        "MonitoringInterval": Prop(write=_MODIFY_IMMEDIATELY, unset=0),
        "MonitoringRoleArn": Prop(write=_MODIFY_IMMEDIATELY),
        "NetworkType": Prop(
            write=_MODIFY_IMMEDIATELY,
            refuse=modify.UNSET_REFUSAL,
            warn=modify.NETWORK_TYPE_WARNING,
            initial_value="IPV4",
            inherited_from=_SOURCES,
            evidence=RECORDED,
        ),
        "PerformanceInsightsEnabled": Prop(
            write=_MODIFY, request_path="EnablePerformanceInsights", unset=False
        ),
        "PerformanceInsightsKmsKeyId": Prop(response_path="PerformanceInsightsKMSKeyId"),
        "PerformanceInsightsRetentionPeriod": Prop(write=_MODIFY, refuse=modify.UNSET_REFUSAL),
        "Port": Prop(write=_MODIFY_IMMEDIATELY, refuse=modify.PORT_REFUSAL, warn=modify.PORT_WARNING),
        "PreferredBackupWindow": Prop(write=_MODIFY, refuse=modify.UNSET_REFUSAL),
        "PreferredMaintenanceWindow": Prop(write=_MODIFY, refuse=modify.UNSET_REFUSAL),
        "PubliclyAccessible": Prop(),
        "ReplicationSourceIdentifier": Prop(
            controlled_by=global_cluster.resolve_replication_source,
            survives_deploy=True,
            evidence="SwitchoverGlobalCluster reference",
        ),
        "ScalingConfiguration": Prop(
            drop_empty_result(pick(*_SERVERLESS_V1)),
            response_path="ScalingConfigurationInfo",
            write=_MODIFY,
            refuse=modify.UNSET_REFUSAL,
        ),
        "ServerlessV2ScalingConfiguration": Prop(
            drop_empty_result(pick("MinCapacity", "MaxCapacity", "SecondsUntilAutoPause")),
            write=_MODIFY_IMMEDIATELY,
            refuse=RevertWarning("the Serverless v2 capacity range cannot be unset", becomes_empty),
            warn="the Serverless v2 scaling settings change, which may undo an intentional capacity change",
        ),
        "ServerlessV2ScalingConfiguration.SecondsUntilAutoPause": Prop(
            default=300, evidence="ServerlessV2ScalingConfiguration reference"
        ),
        "StorageEncrypted": Prop(),
        "StorageType": Prop(
            write=_MODIFY_IMMEDIATELY,
            refuse=modify.UNSET_REFUSAL,
            warn=modify.STORAGE_WARNING,
            initial_value=_get_initial_storage_type,
            inherited_from=_SOURCES,
            evidence=TEMPLATE_REFERENCE,
        ),
        "Tags": Prop(tag_list, response_path="tags", write=_TAGS),
        "VpcSecurityGroupIds": Prop(
            pluck("VpcSecurityGroupId"),
            response_path="VpcSecurityGroups",
            empty=[],
            write=_MODIFY,
            serialize=as_is,
            unset=ABSENT,
            refuse=RevertWarning("the resource would be left without any security group", becomes_empty),
        ),
    },
    # A parameter group belongs to one family of versions (CreateDBClusterParameterGroup reference).
    reverted_together=(("DBClusterParameterGroupName", "EngineVersion"),),
    dependencies=CLUSTER_DEPENDENCIES,
    writes=(_MODIFY_IMMEDIATELY, _MODIFY, _DATA_API, _LOGS, _TAGS),
    follow_up=REBOOT,
    update_handler=UpdateHandler(reset_values={"AutoMinorVersionUpgrade": True}, evidence=LIVE_REVERT),
)


GLOBAL_CLUSTER = global_cluster.build_global_cluster_type("AWS::RDS::GlobalCluster")


DB_SUBNET_GROUP = common.build_subnet_group_type("AWS::RDS::DBSubnetGroup", "rds")
