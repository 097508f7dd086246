"""The reboots that apply reverted parameters of RDS, DocumentDB and Neptune.

Source: the ModifyDBInstance and ModifyDBClusterParameterGroup references of each service.
"""

from collections.abc import Iterator
from typing import Final

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.follow_ups import FollowUp, find_referrers
from driftwarden.resources.spec.siblings import SiblingLookup

_USERS: Final = {
    "DBClusterParameterGroup": ("DBCluster", "DBClusterParameterGroupName"),
    "DBCluster": ("DBInstance", "DBClusterIdentifier"),
    "DBParameterGroup": ("DBInstance", "DBParameterGroupName"),
}
"""By type, the type that uses its parameters and the property with which it refers to it."""


def _list_commands(record: ResourceState, stack: SiblingLookup) -> Iterator[tuple[str, ...]]:
    _, service, kind = record.resource_type.split("::")
    reboot = (service.lower(), "reboot-db-instance", "--db-instance-identifier")
    if kind == "DBInstance":
        yield *reboot, record.physical_id
        return

    user_kind, reference = _USERS[kind]
    users = find_referrers(stack, f"AWS::{service}::{user_kind}", reference, record.physical_id)
    for user in users:
        yield from _list_commands(user, stack)
    if users:
        return

    if kind == "DBCluster" and "DBClusterInstanceClass" in record.properties:  # A Multi-AZ DB cluster.
        yield "rds", "reboot-db-cluster", "--db-cluster-identifier", record.physical_id
    else:
        yield *reboot, "DB_INSTANCE"


REBOOT: Final = FollowUp(
    "static parameters keep their old values until a reboot, which is an outage",
    _list_commands,
    needed_for=("DBClusterParameterGroupName", "DBParameterGroupName", "Parameters"),
)
