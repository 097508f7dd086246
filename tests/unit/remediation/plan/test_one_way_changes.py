"""A plan leaves out the direction that AWS rejects, and still has the resource's other edits."""

from typing import Any

import pytest

from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import replace_value
from driftwarden.remediation.model.items import RefusalStep
from driftwarden.remediation.plan.planner import plan_stack
from driftwarden.resources.spec.warnings import downgrades
from tests.support.reverts.offline import plan_findings, scan, scan_case
from tests.support.scanners import make_record

BALANCER = "ElasticLoadBalancingV2::LoadBalancer"
STREAM = "KinesisFirehose::DeliveryStream"
SECONDARY_IPS = "secondary_ips.auto_assigned.per_subnet"


def build_attributes(**values: str) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in values.items()]


ONE_WAY: list[tuple[str, str, Any, Any]] = [
    ("EC2::Volume", "Size", 100, 200),
    ("EC2::NetworkInterface", "EnablePrimaryIpv6", False, True),
    ("EKS::Nodegroup", "Version", "1.33", "1.34"),
    ("EKS::Nodegroup", "ReleaseVersion", "1.33.0-20250601", "1.33.0-20251101"),
    ("ElastiCache::ReplicationGroup", "EngineVersion", "6.x", "7.1"),
    ("ElastiCache::ReplicationGroup", "Engine", "redis", "valkey"),
    ("ElastiCache::GlobalReplicationGroup", "EngineVersion", "6.2", "7.1"),
    ("ElastiCache::ServerlessCache", "MajorEngineVersion", "7", "8"),
    ("MemoryDB::Cluster", "EngineVersion", "6.2", "7.1"),
    ("FSx::FileSystem", "LustreConfiguration.ThroughputCapacity", 4000, 8000),
    ("FSx::FileSystem", "LustreConfiguration.MetadataConfiguration.Iops", 3000, 6000),
    ("SageMaker::NotebookInstance", "VolumeSizeInGB", 5, 50),
    ("SageMaker::PartnerApp", "AppVersion", "3.9.0", "3.10.0"),
    (STREAM, "ExtendedS3DestinationConfiguration.S3BackupMode", "Disabled", "Enabled"),
    (STREAM, "RedshiftDestinationConfiguration.S3BackupMode", "Disabled", "Enabled"),
    (STREAM, "SnowflakeDestinationConfiguration.S3BackupMode", "FailedDataOnly", "AllData"),
    (STREAM, "SplunkDestinationConfiguration.S3BackupMode", "FailedEventsOnly", "AllEvents"),
    (
        BALANCER,
        "LoadBalancerAttributes",
        build_attributes(**{SECONDARY_IPS: "1"}),
        build_attributes(**{SECONDARY_IPS: "3"}),
    ),
]


@pytest.mark.parametrize(("kind", "path", "old", "new"), ONE_WAY)
def test_only_the_impossible_direction_is_refused(kind: str, path: str, old: Any, new: Any) -> None:
    details = scan_case((kind, path, old, new), has_capture=True)
    plan = plan_stack(details)
    (refusal,) = plan.refused
    assert [finding.revertible for finding in details.report.findings] == [False]
    assert not plan.resources
    assert refusal.reason.startswith(f"{path}: ")
    assert refusal.next_step is RefusalStep.BY_HAND

    opposite = scan_case((kind, path, new, old), has_capture=True)
    assert [finding.revertible for finding in opposite.report.findings] == [True]


@pytest.mark.parametrize(
    ("kind", "edits", "planned"),
    [
        ("EC2::Volume", {"Size": (100, 200), "Iops": (3000, 6000)}, "Iops"),
        (
            STREAM,
            {
                "ExtendedS3DestinationConfiguration.S3BackupMode": ("Disabled", "Enabled"),
                "ExtendedS3DestinationConfiguration.Prefix": ("a/", "b/"),
            },
            "ExtendedS3DestinationConfiguration.Prefix",
        ),
        (
            "FSx::FileSystem",
            {
                "LustreConfiguration.ThroughputCapacity": (4000, 8000),
                "LustreConfiguration.AutomaticBackupRetentionDays": (7, 0),
            },
            "LustreConfiguration.AutomaticBackupRetentionDays",
        ),
        (
            BALANCER,
            {
                "LoadBalancerAttributes": (
                    build_attributes(**{SECONDARY_IPS: "1", "deletion_protection.enabled": "true"}),
                    build_attributes(**{SECONDARY_IPS: "3", "deletion_protection.enabled": "false"}),
                )
            },
            'LoadBalancerAttributes."deletion_protection.enabled"',
        ),
    ],
)
def test_other_edit_is_still_planned(kind: str, edits: dict[str, tuple[Any, Any]], planned: str) -> None:
    declared: dict[str, Any] = {}
    live: dict[str, Any] = {}
    for path, (old, new) in edits.items():
        declared = replace_value(declared, tuple(path.split(".")), old)
        live = replace_value(live, tuple(path.split(".")), new)
    plan = plan_findings(scan(make_record(kind, declared, physical_id="fs-0123456789abcdef0"), live))
    assert [change.path for step in plan.resources for change in step.changes] == [planned]
    assert [len(refusal.changes) for refusal in plan.refused] == [1]


@pytest.mark.parametrize(
    ("desired", "live", "is_refused"),
    [
        ("6.x", "6.2.6", False),
        ("6.2", "6.x", False),
        ("6.x", "5.0.6", False),
        ("1.9", "1.10", True),
        ("8.0.mysql_aurora.3.05.2", "8.0.mysql_aurora.3.04.0", False),
        ("8.0.mysql_aurora.3.04.0", "8.0.mysql_aurora.3.05.2", True),
        (ABSENT, "7.1", True),
        ("ami-0900", "ami-0100", True),
    ],
)
def test_versions_are_compared_by_their_numbers(desired: Any, live: str, is_refused: bool) -> None:
    assert downgrades(desired, live) is is_refused
