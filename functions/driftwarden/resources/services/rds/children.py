"""Instances of a DB cluster."""

from __future__ import annotations

import re
from typing import Final

from driftwarden.core.model import SeverityLevel
from driftwarden.resources.spec.children import Child, ChildCollection, ChildRead, DeclaredBy
from driftwarden.resources.spec.types import Call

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


CLUSTER_CHILDREN = (
    ChildCollection(
        name="Instances",
        calls=(_LIST_MEMBERS, _DESCRIBE_INSTANCE),
        identity=lambda member: member["DBInstanceIdentifier"].lower(),
        describe=_describe_instance,
        omit=("IsClusterWriter", "DBClusterParameterGroupStatus"),
        declared_by=(DeclaredBy("AWS::RDS::DBInstance", keys=lambda record: [record.physical_id.lower()]),),
        is_implicit=lambda member, _: bool(_AUTOSCALED_REPLICA.fullmatch(member["DBInstanceIdentifier"])),
        # RDS creates the members of a Multi-AZ DB cluster (CreateDBCluster reference).
        is_implied=lambda _, read: read.properties.get("Engine") in ("mysql", "postgres"),
        created_by="CreateDBInstance",
        level=SeverityLevel.HIGH,
        effect="An added instance serves the cluster's data",
        is_public=lambda instance: bool(instance.get("PubliclyAccessible")),
        removal="a DB instance runs workloads",
    ),
)
