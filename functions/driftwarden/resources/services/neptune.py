"""Amazon Neptune."""

from driftwarden.resources.services.rds import global_cluster
from driftwarden.resources.services.rds.common import PENDING_LOG_EXPORTS, ROLES, build_subnet_group_type
from driftwarden.resources.services.rds.docdb_neptune import (
    MODIFY_CLUSTER,
    MODIFY_INSTANCE,
    build_cluster_type,
    build_instance_type,
)
from driftwarden.resources.services.rds.modify import PARAMETER_GROUP_WARNING, UNSET_REFUSAL
from driftwarden.resources.services.rds.parameter_groups import build_default_reader
from driftwarden.resources.services.rds.reboots import REBOOT
from driftwarden.resources.spec.citations import SCHEMA_DEFAULT, UNDOCUMENTED
from driftwarden.resources.spec.controllers import accept_upgraded_group
from driftwarden.resources.spec.converters import drop_empty_result, pick
from driftwarden.resources.spec.pending import PendingValues, list_modified_fields
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

DB_INSTANCE = build_instance_type(
    "AWS::Neptune::DBInstance",
    "neptune",
    {
        "DBParameterGroupName": Prop(
            response_path="DBParameterGroups.0.DBParameterGroupName",
            warn=PARAMETER_GROUP_WARNING,
            write=MODIFY_INSTANCE,
            refuse=UNSET_REFUSAL,
            controlled_by=accept_upgraded_group("DBClusterIdentifier"),
            survives_deploy=True,
            evidence=UNDOCUMENTED,
        ),
        "DBSubnetGroupName": Prop(response_path="DBSubnetGroup.DBSubnetGroupName"),
        "DeletionProtection": Prop(write=MODIFY_INSTANCE, unset=False),
        "PubliclyAccessible": Prop(),
    },
)

DB_CLUSTER = build_cluster_type(
    "AWS::Neptune::DBCluster",
    "neptune",
    {
        "AssociatedRoles": ROLES,
        "DBPort": Prop(response_path="Port"),
        "GlobalClusterIdentifier": global_cluster.MEMBERSHIP,
        "IamAuthEnabled": Prop(
            response_path="IAMDatabaseAuthenticationEnabled",
            write=MODIFY_CLUSTER,
            request_path="EnableIAMDatabaseAuthentication",
            unset=False,
        ),
        "ServerlessScalingConfiguration": Prop(
            drop_empty_result(pick("MinCapacity", "MaxCapacity")),
            response_path="ServerlessV2ScalingConfiguration",
            write=MODIFY_CLUSTER,
            request_path="ServerlessV2ScalingConfiguration",
            refuse=UNSET_REFUSAL,
        ),
    },
    PendingValues(
        fields={
            **list_modified_fields(
                "BackupRetentionPeriod",
                "EngineVersion",
                "NetworkType",
                IamAuthEnabled="IAMDatabaseAuthenticationEnabled",
            ),
            **PENDING_LOG_EXPORTS,
        }
    ),
)

GLOBAL_CLUSTER = global_cluster.build_global_cluster_type("AWS::Neptune::GlobalCluster")


def _build_parameter_group_type(type_name: str) -> ResourceType:
    return ResourceType(
        name=type_name,
        supplement=build_default_reader(type_name),
        read_formats={"Parameters": 1},
        follow_up=REBOOT,
    )


DB_CLUSTER_PARAMETER_GROUP = _build_parameter_group_type("AWS::Neptune::DBClusterParameterGroup")
DB_PARAMETER_GROUP = _build_parameter_group_type("AWS::Neptune::DBParameterGroup")
DB_SUBNET_GROUP = build_subnet_group_type("AWS::Neptune::DBSubnetGroup", "neptune")

EVENT_SUBSCRIPTION = ResourceType(
    name="AWS::Neptune::EventSubscription",
    properties={"Enabled": Prop(default=True, evidence=SCHEMA_DEFAULT)},
)
