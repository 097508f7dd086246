"""The settings that a DB instance inherits as a member of a cluster.

For example, a member reports its cluster's `BackupRetentionPeriod`. A change is not drift of the member.
"""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.spec.controllers import ControlledValue, Controller, accept_if
from driftwarden.resources.spec.prop import Prop

_CLUSTER_SETTINGS: Final = (
    "AllocatedStorage",
    "BackupRetentionPeriod",
    "DatabaseInsightsMode",
    "DeletionProtection",
    "Domain",
    "DomainFqdn",
    "DomainIAMRoleName",
    "EnableCloudwatchLogsExports",
    "EnableIAMDatabaseAuthentication",
    "EngineLifecycleSupport",
    "ManageMasterUserPassword",
    "MasterUserSecret",
    "NetworkType",
    "Port",
    "PreferredBackupWindow",
    "StorageType",
    "VPCSecurityGroups",
)
"""Instance properties that a member can change only through its cluster."""
_OVERRIDABLE_SETTINGS: Final = {
    "AutoMinorVersionUpgrade": "AutoMinorVersionUpgrade",
    "EnablePerformanceInsights": "PerformanceInsightsEnabled",
    "MonitoringInterval": "MonitoringInterval",
    "MonitoringRoleArn": "MonitoringRoleArn",
    "PerformanceInsightsKMSKeyId": "PerformanceInsightsKmsKeyId",
    "PerformanceInsightsRetentionPeriod": "PerformanceInsightsRetentionPeriod",
}
"""Instance properties that a member inherits, but that can also be edited on it, with the cluster's names."""


def inherit_from_cluster(properties: Mapping[str, Prop]) -> dict[str, Prop]:
    """Add controller rules to the instance properties that a cluster member inherits."""
    controllers: dict[str, Controller] = dict.fromkeys(_CLUSTER_SETTINGS, _follow_cluster)
    for name, cluster_name in _OVERRIDABLE_SETTINGS.items():
        controllers[name] = accept_if(partial(_is_inherited, cluster_name))

    result = dict(properties)
    for name in controllers.keys() & properties.keys():
        result[name] = replace(
            properties[name],
            controlled_by=controllers[name],
            survives_deploy=True,
            evidence=properties[name].evidence or "ModifyDBInstance reference",
        )
    return result


def is_undeclared_on_member(value: ControlledValue) -> bool:
    """Return whether the instance is a member of a cluster and does not declare the value itself."""
    return value.declared is ABSENT and "DBClusterIdentifier" in value.record.properties


def is_left_to_cluster(value: ControlledValue) -> bool:
    """Return whether a setting that only a cluster can change is not compared on this instance.

    A value that the member declares is still compared if its stack lacks the cluster, which may be unwatched.
    """
    return is_undeclared_on_member(value) or _find_cluster(value) is not None


def _follow_cluster(value: ControlledValue) -> Any:
    """Expect whatever the member repeats, even no value. An edit is reported on the cluster."""
    if is_left_to_cluster(value):
        return value.actual
    return value.expected


def _is_inherited(cluster_name: str, value: ControlledValue) -> bool:
    """Return whether a member's undeclared value is the one that the stack's cluster declares."""
    cluster = _find_cluster(value)
    if cluster is None or cluster_name not in cluster.properties or not is_undeclared_on_member(value):
        return False
    return str(cluster.properties[cluster_name]).lower() == str(value.actual).lower()


def _find_cluster(value: ControlledValue) -> ResourceState | None:
    name = value.record.properties.get("DBClusterIdentifier")
    clusters = value.stack.find_by_type(value.record.resource_type.replace("DBInstance", "DBCluster"))
    return next((cluster for cluster in clusters if name and refers_to_cluster(name, cluster)), None)


def refers_to_cluster(name_or_arn: Any, cluster: ResourceState) -> bool:
    """Return whether a name or ARN is that of the cluster, ignoring case."""
    return str(name_or_arn).rpartition(":")[2].lower() == cluster.physical_id.lower()
