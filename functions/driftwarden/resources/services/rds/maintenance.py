"""Database settings that change through managed upgrades, failover and storage growth.

Each `is_*` predicate returns whether such a change explains the live value, which is then not drift. It gets
the template's value (`declared`), the value to compare with (`expected`) and the live one (`actual`). A
member is an instance that belongs to a cluster.
"""

from driftwarden.core.model import ABSENT
from driftwarden.resources.services.rds.cluster_members import (
    is_left_to_cluster,
    is_undeclared_on_member,
    refers_to_cluster,
)
from driftwarden.resources.spec.controllers import ControlledValue, get_setting
from driftwarden.resources.spec.versions import is_automatic_upgrade


def is_instance_upgrade(value: ControlledValue) -> bool:
    """Match an automatic engine upgrade, or the version that an instance inherits from its cluster."""
    return is_left_to_cluster(value) or is_automatic_upgrade(value)


def is_cluster_upgrade(value: ControlledValue) -> bool:
    """Match an automatic engine upgrade of a cluster, unless one of its instances disables them."""
    return is_automatic_upgrade(value) and not _has_member_with_upgrades_off(value)


def is_member_upgrade_setting(value: ControlledValue) -> bool:
    """Match an Aurora cluster that reports automatic upgrades as off because an instance has them off."""
    return value.declared is ABSENT and value.actual is False and _has_member_with_upgrades_off(value)


def _has_member_with_upgrades_off(value: ControlledValue) -> bool:
    instance_type = value.record.resource_type.replace("DBCluster", "DBInstance")
    for instance in value.stack.find_by_type(instance_type):
        is_member = refers_to_cluster(instance.properties.get("DBClusterIdentifier"), value.record)
        if is_member and str(get_setting(instance, "AutoMinorVersionUpgrade")).lower() == "false":
            return True
    return False


def is_zone_failover(value: ControlledValue) -> bool:
    """Match the zone of a Multi-AZ instance, or of a cluster member that does not pin one."""
    return value.is_enabled("MultiAZ") or is_undeclared_on_member(value)


def is_gp3_performance_increase(value: ControlledValue) -> bool:
    """Match the increase to 12,000 IOPS or 500 MiB/s that RDS applies when gp3 storage grows."""
    grew = str(value.live.get("AllocatedStorage")) != str(get_setting(value.record, "AllocatedStorage"))
    return grew and value.declared is ABSENT and (value.expected, value.actual) in ((3000, 12000), (125, 500))
