"""Global clusters. The changes from joining one, or from a switchover to another region, are not drift."""

from typing import Any, Final

from driftwarden.core.arns import find_arn
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.rds.cluster_members import refers_to_cluster
from driftwarden.resources.spec.citations import BUG_REPORT, UNDOCUMENTED
from driftwarden.resources.spec.controllers import ControlledValue, accept_if
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.versions import is_automatic_upgrade


def _list_global_clusters(value: ControlledValue) -> list[str]:
    global_type = value.record.resource_type.replace("DBCluster", "GlobalCluster")
    return [
        other.physical_id
        for other in value.stack.find_by_type(global_type)
        if refers_to_cluster(other.properties.get("SourceDBClusterIdentifier"), value.record)
    ]


def _is_declared_global_cluster(value: ControlledValue) -> bool:
    """Match the global cluster that the stack creates from this cluster."""
    return value.actual in _list_global_clusters(value)


MEMBERSHIP: Final = Prop(
    controlled_by=accept_if(_is_declared_global_cluster),
    survives_deploy=True,
    evidence="CreateGlobalCluster reference",
)
"""The `GlobalClusterIdentifier` of a cluster."""


def resolve_replication_source(value: ControlledValue) -> Any:
    """Return the expected replication source. In a global cluster, a switchover may have changed it."""
    is_member = "GlobalClusterIdentifier" in value.record.properties or _list_global_clusters(value)
    if is_member and value.declared is ABSENT:
        return value.actual
    return value.expected


def _is_current_writer(value: ControlledValue) -> bool:
    """Match a source cluster in another region. AWS reports the writer's ARN, which a switchover changes."""
    writer = find_arn(value.actual, "rds", "cluster:")
    if not writer:
        return False
    if value.expected in (ABSENT, ""):
        # The global cluster was created empty, and a cluster joined it.
        return True
    if source := find_arn(value.expected, "rds", "cluster:"):
        return writer.region != source.region

    # A plain name refers to a cluster in the stack's region, where the create handler looks it up.
    # Source: aws-cloudformation-resource-providers-rds, BaseHandlerStd.java of aws-rds-globalcluster.
    is_source = writer.resource.lower() == f"cluster:{value.expected}".lower()
    return is_source or writer.region != value.region


def build_global_cluster_type(name: str) -> ResourceType:
    """Build the global cluster type of RDS, DocumentDB or Neptune."""
    return ResourceType(
        name=name,
        properties={
            "EngineVersion": Prop(controlled_by=accept_if(is_automatic_upgrade), evidence=UNDOCUMENTED),
            "SourceDBClusterIdentifier": Prop(
                controlled_by=accept_if(_is_current_writer), survives_deploy=True, evidence=BUG_REPORT
            ),
        },
    )
