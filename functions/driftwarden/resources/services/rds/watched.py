"""The watched fields of RDS, DocumentDB and Neptune databases."""

import re
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.siblings import OwnedElementsFinder, SiblingLookup
from driftwarden.resources.spec.watched import WatchedField, watch_additions

_CREATED_BY_AWS: Final = re.compile(r"^(application-autoscaling|autoscaled-reader)-|-green-[a-z0-9]{6}$")
"""The name of a reader that auto scaling adds, or of the copy in a blue/green deployment."""


def _to_name(name_or_arn: Any) -> str:
    return str(name_or_arn).rpartition(":")[2].lower()


def _find_databases(resource_type: str, *parents: str) -> OwnedElementsFinder:
    """Match the databases of a type that name the watched one in one of the properties `parents`."""

    def find_owned(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
        for other in stack.find_by_type(resource_type):
            if _to_name(record.physical_id) not in (_to_name(other.properties.get(name)) for name in parents):
                continue
            names = {_to_name(other.physical_id), _to_name(other.properties.get("DBInstanceIdentifier"))}
            yield lambda database, names=names: _to_name(database) in names

    return find_owned


def _watch_databases(path: str, field: str, owned_by: OwnedElementsFinder) -> WatchedField:
    return watch_additions(
        path, field, owned_by=owned_by, is_automatic=lambda name: bool(_CREATED_BY_AWS.search(_to_name(name)))
    )


def _watch_replica_clusters(path: str, service: str) -> WatchedField:
    return _watch_databases(
        path, "", _find_databases(f"AWS::{service}::DBCluster", "ReplicationSourceIdentifier")
    )


def _read_activity_stream(context: ResourceRead) -> Any:
    """Return the settings of the database activity stream, or ABSENT unless it runs."""
    if context.get("ActivityStreamStatus") not in ("starting", "started"):
        return ABSENT
    names = ("Mode", "KmsKeyId", "EngineNativeAuditFieldsIncluded")
    return {"Started": True} | {name: context.get(f"ActivityStream{name}", None) for name in names}


def _is_audit_policy_unlocked(context: ResourceRead) -> bool:
    return context.get("ActivityStreamPolicyStatus") in ("unlocking-policy", "unlocked")


_ACTIVITY_STREAM: Final = WatchedField(_read_activity_stream, empty={}, set_by=("StartActivityStream",))

INSTANCE_FIELDS: Final = {
    "ActivityStream": _ACTIVITY_STREAM,
    "AuditPolicyUnlocked": WatchedField(_is_audit_policy_unlocked, safe=(False,)),
    "CustomerOwnedIpEnabled": WatchedField("CustomerOwnedIpEnabled", safe=(False,)),
    "ReadReplicaClusters": _watch_replica_clusters("ReadReplicaDBClusterIdentifiers", "RDS"),
    "ReadReplicas": _watch_databases(
        "ReadReplicaDBInstanceIdentifiers",
        "",
        _find_databases("AWS::RDS::DBInstance", "SourceDBInstanceIdentifier"),
    ),
    "ReadReplicaSource": WatchedField("ReadReplicaSourceDBInstanceIdentifier", empty=""),
}

CLUSTER_FIELDS: Final = {
    "ActivityStream": _ACTIVITY_STREAM,
    "EnableInternetAccessGateway": WatchedField("InternetAccessGatewayEnabled", empty=False, safe=(False,)),
    "ReadReplicas": _watch_replica_clusters("ReadReplicaIdentifiers", "RDS"),
}


def build_cluster_fields(service: str) -> dict[str, WatchedField]:
    """Return the watched fields of a cluster. `service` is `DocDB` or `Neptune`."""
    members = _find_databases(f"AWS::{service}::DBInstance", "DBClusterIdentifier")
    fields = {
        "Instances": _watch_databases("DBClusterMembers", "DBInstanceIdentifier", members),
        "ReadReplicas": _watch_replica_clusters("ReadReplicaIdentifiers", service),
    }
    if service == "DocDB":
        fields["AssociatedRoles"] = watch_additions("AssociatedRoles", "RoleArn")
    else:
        fields["StorageType"] = WatchedField("StorageType", empty="standard")
    return fields
