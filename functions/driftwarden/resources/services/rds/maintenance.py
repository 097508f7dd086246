"""Database settings that change through managed upgrades, failover and cluster membership.

Each `is_*` predicate returns whether such a change explains the live value, which is then not drift. It gets
the template's value (`declared`), the value to compare with (`expected`) and the live one (`actual`). A
member is an instance that belongs to a cluster.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.spec.controllers import ControlledValue, accept_if, get_setting
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.sources import BUG_REPORT, UNDOCUMENTED
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.versions import is_automatic_upgrade

_CLUSTER_ARN: Final = re.compile(r"arn:[^:]+:rds:(?P<region>[^:]+):[^:]+:cluster:(?P<name>.+)")

_CLUSTER_SETTINGS: Final = {
    "AllocatedStorage": "AllocatedStorage",
    "BackupRetentionPeriod": "BackupRetentionPeriod",
    "DatabaseInsightsMode": "DatabaseInsightsMode",
    "DeletionProtection": "DeletionProtection",
    "EnableCloudwatchLogsExports": "EnableCloudwatchLogsExports",
    "EnableIAMDatabaseAuthentication": "EnableIAMDatabaseAuthentication",
    "EngineLifecycleSupport": "EngineLifecycleSupport",
    "ManageMasterUserPassword": "ManageMasterUserPassword",
    "MasterUserSecret": "MasterUserSecret",
    "NetworkType": "NetworkType",
    "Port": "Port",
    "PreferredBackupWindow": "PreferredBackupWindow",
    "StorageType": "StorageType",
    "VPCSecurityGroups": "VpcSecurityGroupIds",
}
"""Instance properties that a member can change only through its cluster, with their names on the cluster."""

_OVERRIDABLE_SETTINGS: Final = {
    "AutoMinorVersionUpgrade": "AutoMinorVersionUpgrade",
    "EnablePerformanceInsights": "PerformanceInsightsEnabled",
    "MonitoringInterval": "MonitoringInterval",
    "MonitoringRoleArn": "MonitoringRoleArn",
    "PerformanceInsightsKMSKeyId": "PerformanceInsightsKmsKeyId",
    "PerformanceInsightsRetentionPeriod": "PerformanceInsightsRetentionPeriod",
}
"""Instance properties that a member inherits, but that can also be edited on the instance."""


def inherit_from_cluster(properties: Mapping[str, Prop]) -> dict[str, Prop]:
    """Add controller rules to the instance properties that a cluster member inherits."""
    result = dict(properties)
    for name, prop in properties.items():
        if name in _CLUSTER_SETTINGS or name in _OVERRIDABLE_SETTINGS:
            result[name] = replace(
                prop,
                controlled_by=accept_if(partial(_is_inherited, name)),
                evidence=prop.evidence or "ModifyDBInstance reference",
            )
    return result


def _is_undeclared_on_member(value: ControlledValue) -> bool:
    """Return whether the instance is a member of a cluster and does not declare the value itself."""
    return value.declared is ABSENT and "DBClusterIdentifier" in value.record.properties


def _is_inherited(name: str, value: ControlledValue) -> bool:
    """Return whether the cluster explains a member's undeclared value.

    If the stack's cluster declares a scalar or a list, the live value must equal it. Otherwise, any value of
    a cluster-only setting is accepted, and no value of an overridable one is.
    """
    if not _is_undeclared_on_member(value):
        return False
    setting = _get_cluster_setting(value, (_CLUSTER_SETTINGS | _OVERRIDABLE_SETTINGS)[name])
    if setting is ABSENT or isinstance(setting, Mapping):
        return name in _CLUSTER_SETTINGS  # An edit is reported on the cluster.
    return _to_lowercase_set(setting) == _to_lowercase_set(value.actual)


def _to_lowercase_set(setting: Any) -> set[str]:
    items = list_or_empty(setting) or [setting]
    return {str(item).lower() for item in items}


def _get_cluster_setting(value: ControlledValue, name: str) -> Any:
    for cluster in value.stack.find_by_type(value.record.resource_type.replace("DBInstance", "DBCluster")):
        if _names_cluster(value.record.properties.get("DBClusterIdentifier"), cluster):
            return cluster.properties.get(name, ABSENT)
    return ABSENT


def _names_cluster(name_or_arn: Any, cluster: ResourceState) -> bool:
    return str(name_or_arn).rpartition(":")[2].lower() == cluster.physical_id.lower()


def is_instance_upgrade(value: ControlledValue) -> bool:
    """Match an automatic engine upgrade, or the version that an instance inherits from its cluster."""
    return _is_undeclared_on_member(value) or is_automatic_upgrade(value)


def is_cluster_upgrade(value: ControlledValue) -> bool:
    """Match an automatic engine upgrade of a cluster, unless one of its instances disables them."""
    return is_automatic_upgrade(value) and not _has_pinned_member(value)


def is_member_upgrade_setting(value: ControlledValue) -> bool:
    """Match an Aurora cluster that reports automatic upgrades as off because an instance has them off."""
    return value.declared is ABSENT and value.actual is False and _has_pinned_member(value)


def _has_pinned_member(value: ControlledValue) -> bool:
    """Return whether an instance of the cluster has automatic upgrades turned off."""
    instance_type = value.record.resource_type.replace("DBCluster", "DBInstance")
    for instance in value.stack.find_by_type(instance_type):
        is_member = _names_cluster(instance.properties.get("DBClusterIdentifier"), value.record)
        if is_member and str(get_setting(instance, "AutoMinorVersionUpgrade")).lower() == "false":
            return True
    return False


def is_zone_failover(value: ControlledValue) -> bool:
    """Match the zone of a Multi-AZ instance, or of a cluster member that does not pin one."""
    return value.is_enabled("MultiAZ") or _is_undeclared_on_member(value)


def is_storage_baseline(value: ControlledValue) -> bool:
    """Match the increase to 12,000 IOPS or 500 MiB/s that RDS applies when gp3 storage grows."""
    grew = str(value.live.get("AllocatedStorage")) != str(get_setting(value.record, "AllocatedStorage"))
    return grew and value.declared is ABSENT and (value.expected, value.actual) in ((3000, 12000), (125, 500))


def _list_global_clusters(value: ControlledValue) -> list[str]:
    global_type = value.record.resource_type.replace("DBCluster", "GlobalCluster")
    return [
        other.physical_id
        for other in value.stack.find_by_type(global_type)
        if _names_cluster(other.properties.get("SourceDBClusterIdentifier"), value.record)
    ]


def is_declared_global_cluster(value: ControlledValue) -> bool:
    """Match the global cluster that the stack creates from this cluster."""
    return value.actual in _list_global_clusters(value)


def resolve_replication_source(value: ControlledValue) -> Any:
    """Return the expected replication source. In a global cluster, a switchover may have changed it."""
    is_member = "GlobalClusterIdentifier" in value.record.properties or _list_global_clusters(value)
    if is_member and value.declared is ABSENT:
        return value.actual
    return value.expected


def _is_current_writer(value: ControlledValue) -> bool:
    """Match a source cluster in another region. AWS reports the writer's ARN, which a switchover changes."""
    writer = _CLUSTER_ARN.fullmatch(str(value.actual))
    if not writer:
        return False
    if value.expected in (ABSENT, ""):
        # The global cluster was created empty, and a cluster joined it.
        return True
    if source := _CLUSTER_ARN.fullmatch(str(value.expected)):
        return writer["region"] != source["region"]

    # A plain name refers to a cluster in the stack's region.
    is_source = writer["name"].lower() == str(value.expected).lower()
    return is_source or writer["region"] != value.region


def build_global_cluster_type(name: str) -> ResourceType:
    """Build the global cluster type of RDS, DocumentDB or Neptune."""
    return ResourceType(
        name=name,
        properties={
            "EngineVersion": Prop(controlled_by=accept_if(is_automatic_upgrade), evidence=UNDOCUMENTED),
            "SourceDBClusterIdentifier": Prop(
                controlled_by=accept_if(_is_current_writer), evidence=BUG_REPORT
            ),
        },
    )
