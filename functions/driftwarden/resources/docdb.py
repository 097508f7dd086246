"""Amazon DocumentDB."""

from __future__ import annotations

from driftwarden.resources.convert import if_any, pick
from driftwarden.resources.rds.cluster_only import (
    CLUSTER_SOON,
    INSTANCE_AT_ONCE,
    INSTANCE_SOON,
    cluster_type,
    instance_type,
)
from driftwarden.resources.rds.family import (
    FROM_BACKUP,
    MANAGED_PASSWORD,
    ORDER,
    subnet_group,
)
from driftwarden.resources.rds.modify import (
    NO_UNSET,
    OTHER_CERTIFICATE,
    OTHER_STORAGE,
)
from driftwarden.resources.spec import Prop

DB_INSTANCE = instance_type(
    "AWS::DocDB::DBInstance",
    "docdb",
    {
        "CACertificateIdentifier": Prop(write=INSTANCE_AT_ONCE, refuse=NO_UNSET, warn=OTHER_CERTIFICATE),
        "CertificateRotationRestart": ORDER,
        "EnablePerformanceInsights": Prop(
            at="PerformanceInsightsEnabled",
            write=INSTANCE_SOON,
            default=False,
            evidence="Terraform's aws_docdb_cluster_instance: enable_performance_insights",
        ),
    },
)

DB_CLUSTER = cluster_type(
    "AWS::DocDB::DBCluster",
    "docdb",
    {
        "GlobalClusterIdentifier": Prop(
            unread="DocumentDB's DescribeDBClusters does not return it",
            held=True,
            evidence="DBCluster reference",
        ),
        "ManageMasterUserPassword": MANAGED_PASSWORD,
        "MasterUserPassword": Prop(unread="passwords are never returned"),
        "MasterUserSecretKmsKeyId": Prop(at="MasterUserSecret.KmsKeyId"),
        "MasterUsername": Prop(),
        "RestoreToTime": FROM_BACKUP,
        "RestoreType": FROM_BACKUP,
        "RotateMasterUserPassword": ORDER,
        "ServerlessV2ScalingConfiguration": Prop(
            if_any(pick("MinCapacity", "MaxCapacity")), write=CLUSTER_SOON, refuse=NO_UNSET
        ),
        "SnapshotIdentifier": FROM_BACKUP,
        "SourceDBClusterIdentifier": FROM_BACKUP,
        "StorageType": Prop(
            write=CLUSTER_SOON,
            default="standard",
            warn=OTHER_STORAGE,
            evidence="CreateDBCluster reference",
        ),
        "UseLatestRestorableTime": FROM_BACKUP,
    },
)


TYPES = (
    DB_INSTANCE,
    DB_CLUSTER,
    subnet_group("AWS::DocDB::DBSubnetGroup", "docdb"),
)
