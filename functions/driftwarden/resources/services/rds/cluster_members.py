"""The settings that a DB instance inherits as a member of a cluster.

For example, a member reports its cluster's `BackupRetentionPeriod`. A change is not drift of the member.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.spec.controllers import ControlledValue, accept_if
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.siblings import list_or_empty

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
                survives_deploy=True,
                evidence=prop.evidence or "ModifyDBInstance reference",
            )
    return result


def is_undeclared_on_member(value: ControlledValue) -> bool:
    """Return whether the instance is a member of a cluster and does not declare the value itself."""
    return value.declared is ABSENT and "DBClusterIdentifier" in value.record.properties


def _is_inherited(name: str, value: ControlledValue) -> bool:
    """Return whether the cluster explains a member's undeclared value.

    If the stack's cluster declares a scalar or a list, the live value must equal it. Otherwise, any value of
    a cluster-only setting is accepted, and no value of an overridable one is.
    """
    if not is_undeclared_on_member(value):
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
        if refers_to_cluster(value.record.properties.get("DBClusterIdentifier"), cluster):
            return cluster.properties.get(name, ABSENT)
    return ABSENT


def refers_to_cluster(name_or_arn: Any, cluster: ResourceState) -> bool:
    """Return whether a name or ARN is that of the cluster, ignoring case."""
    return str(name_or_arn).rpartition(":")[2].lower() == cluster.physical_id.lower()
