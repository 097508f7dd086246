"""The settings of DB instances and clusters that depend on each other.

A `Dependency` applies when a revert changes a field in `on` and the result meets `when`. The fields in its
first argument must then change too.
"""

from typing import Any, Final

from driftwarden.core.model import ABSENT, UNKNOWN, Properties
from driftwarden.resources.spec.citations import ERROR_MESSAGE
from driftwarden.resources.spec.dependencies import Dependency, get_number, needs, only_with, required_by
from driftwarden.resources.spec.protocols import ResourceUpdate

_GP3_THRESHOLDS: Final = {"oracle": 200, "sqlserver": 0}
_DEFAULT_GP3_THRESHOLD: Final = 400
"""The size in GiB below which gp3 has fixed IOPS and throughput (RDS User Guide, "gp3 storage")."""

_STORAGE_FIELDS: Final = frozenset({"AllocatedStorage", "Iops", "StorageThroughput", "StorageType"})
_INSIGHTS_FIELDS: Final = frozenset(
    {"DatabaseInsightsMode", "EnablePerformanceInsights", "PerformanceInsightsRetentionPeriod"}
)
_RETENTION: Final = "PerformanceInsightsRetentionPeriod"
_ADVANCED_RETENTION_DAYS: Final = 465


def _has_provisioned_iops(database: Properties) -> bool:
    if database.get("StorageType") != "gp3":
        return database.get("StorageType") in ("io1", "io2")
    engine = str(database.get("Engine")).partition("-")[0]
    return get_number(database, "AllocatedStorage", 0) >= _GP3_THRESHOLDS.get(engine, _DEFAULT_GP3_THRESHOLD)


def add_required_fields(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Add the unchanged fields without which RDS rejects a change, and drop those that do not apply.

    Sources: the ModifyDBInstance reference, AWS's resource provider, and Terraform's aws_db_instance.
    """
    request = _complete_storage(request, update.desired)
    request = _complete_performance_insights(request, update.desired)
    return _complete_monitoring(request, update.desired)


def _complete_storage(request: dict[str, Any], desired: Properties) -> dict[str, Any]:
    changes_storage = not _STORAGE_FIELDS.isdisjoint(request)
    if changes_storage and _has_provisioned_iops(desired):
        required = {name: desired[name] for name in ("AllocatedStorage", "Iops") if name in desired}
        return required | request
    if desired.get("StorageType") == "gp3":
        # A small gp3 volume has fixed IOPS and throughput, so neither is sent.
        return {name: value for name, value in request.items() if name not in ("Iops", "StorageThroughput")}
    return request


def _complete_performance_insights(request: dict[str, Any], desired: Properties) -> dict[str, Any]:
    if _INSIGHTS_FIELDS.isdisjoint(request):
        return request

    # Instances and clusters have different names for this property.
    is_enabled = desired.get("EnablePerformanceInsights", desired.get("PerformanceInsightsEnabled"))
    required = {"EnablePerformanceInsights": bool(is_enabled)}
    if is_enabled and _RETENTION in desired:
        required[_RETENTION] = desired[_RETENTION]
    return required | request


def _complete_monitoring(request: dict[str, Any], desired: Properties) -> dict[str, Any]:
    """Send the interval and the role together. The interval 0 disables monitoring, and takes no role."""
    if "MonitoringInterval" not in request and "MonitoringRoleArn" not in request:
        return request

    interval = get_number(desired, "MonitoringInterval", 0)
    role = desired.get("MonitoringRoleArn")
    completed = {name: value for name, value in request.items() if name != "MonitoringRoleArn"}
    completed["MonitoringInterval"] = interval
    if interval and role:
        completed["MonitoringRoleArn"] = role
    return completed


def _lacks_advanced_retention(database: Properties) -> bool:
    if database.get("DatabaseInsightsMode") != "advanced":
        return False
    return get_number(database, _RETENTION, 0) < _ADVANCED_RETENTION_DAYS


def _build_monitoring_dependencies(
    insights_enabled_property: str, kms_key_property: str
) -> tuple[Dependency, ...]:
    return (
        Dependency(
            ("MonitoringRoleArn",),
            on=("MonitoringInterval",),
            when=lambda database: not get_number(database, "MonitoringInterval", 0),
            reason="it requires a MonitoringInterval above 0",
            evidence="ModifyDBInstance reference",
        ),
        needs(
            "MonitoringRoleArn",
            on="MonitoringInterval",
            when=lambda database: bool(get_number(database, "MonitoringInterval", 0)),
            default=ABSENT,
            reason="a MonitoringInterval above 0 needs it",
            evidence="ModifyDBInstance reference",
        ),
        only_with(
            insights_enabled_property, True, paths=(kms_key_property, _RETENTION), evidence=ERROR_MESSAGE
        ),
        Dependency(
            ("DatabaseInsightsMode",),
            on=(insights_enabled_property, _RETENTION),
            when=_lacks_advanced_retention,
            reason="the advanced mode requires Performance Insights data to be kept for "
            f"{_ADVANCED_RETENTION_DAYS} days",
            value="standard",
            evidence="CreateDBCluster reference",
        ),
    )


INSTANCE_DEPENDENCIES: Final = (
    only_with("StorageType", "gp3", "io1", "io2", paths=("Iops",), evidence="ModifyDBInstance reference"),
    required_by("StorageType", "io1", "io2", path="Iops", evidence="ModifyDBInstance reference"),
    only_with("StorageType", "gp3", paths=("StorageThroughput",), evidence="ModifyDBInstance reference"),
    Dependency(
        ("Iops", "StorageThroughput"),
        on=("StorageType",),
        when=lambda instance: instance.get("StorageType") == "gp3" and not _has_provisioned_iops(instance),
        reason="it is fixed for a gp3 volume of this size",
        value=UNKNOWN,
        evidence='RDS User Guide, "gp3 storage"',
    ),
    *_build_monitoring_dependencies("EnablePerformanceInsights", "PerformanceInsightsKMSKeyId"),
)

CLUSTER_DEPENDENCIES: Final = (
    Dependency(
        ("ServerlessV2ScalingConfiguration.SecondsUntilAutoPause",),
        on=("ServerlessV2ScalingConfiguration.MinCapacity",),
        when=lambda cluster: get_number(cluster, "ServerlessV2ScalingConfiguration.MinCapacity", 0) > 0,
        reason="it requires MinCapacity 0",
        evidence=ERROR_MESSAGE,
    ),
    *_build_monitoring_dependencies("PerformanceInsightsEnabled", "PerformanceInsightsKmsKeyId"),
)
