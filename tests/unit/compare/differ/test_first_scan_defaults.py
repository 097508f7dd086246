"""Only a declared default proves an edit at the first scan. The snapshot finds later ones."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import replace_value
from tests.support.scan.captures import SOURCES, WatchedResource


def watch(kind: str, template: Any, live: Any, source: str = "cloudformation") -> WatchedResource:
    record = ResourceState(
        logical_id="It", resource_type=f"AWS::{kind}", physical_id="it", properties=template
    )
    return WatchedResource(source, record, template | live)


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize(
    ("kind", "template", "name", "values"),
    [
        ("ECS::Service", {"Cluster": "a"}, "AvailabilityZoneRebalancing", ("ENABLED", "DISABLED")),
        ("SQS::Queue", {"QueueName": "a"}, "SqsManagedSseEnabled", (True, False)),
        ("Cognito::UserPool", {"UserPoolName": "a"}, "UserPoolTier", ("ESSENTIALS", "LITE")),
        ("Cognito::UserPoolClient", {"ClientName": "a"}, "EnableTokenRevocation", (True, False)),
        ("RDS::DBInstance", {"SourceDBInstanceIdentifier": "a"}, "BackupRetentionPeriod", (1, 0)),
        ("RDS::DBCluster", {"SnapshotIdentifier": "a"}, "BackupRetentionPeriod", (1, 7)),
        ("Redshift::Cluster", {"DBName": "a"}, "PubliclyAccessible", (False, True)),
        ("EC2::Subnet", {"Ipv6Native": True}, "AssignIpv6AddressOnCreation", (False, True)),
    ],
)
def test_value_that_aws_may_have_set_is_reported_only_after_a_change(
    source: str, kind: str, template: Any, name: str, values: Any
) -> None:
    default, other = values
    assert watch(kind, template, {name: other}, source).scan() == []
    resource = watch(kind, template, {name: default}, source)
    assert resource.scan() == []
    assert resource.scan(template | {name: other}) == [name]


@pytest.mark.parametrize(
    ("kind", "name", "value"),
    [
        ("CloudWatch::Alarm", "ActionsEnabled", False),
        ("CloudWatch::CompositeAlarm", "ActionsEnabled", False),
        ("EC2::Subnet", "MapPublicIpOnLaunch", True),
        ("GlobalAccelerator::Accelerator", "Enabled", False),
        ("Macie::Session", "Status", "PAUSED"),
        ("RDS::DBInstance", "BackupRetentionPeriod", 0),
        ("RDS::EventSubscription", "Enabled", False),
        ("Redshift::Cluster", "AutomatedSnapshotRetentionPeriod", 0),
    ],
)
def test_severe_change_of_a_default_is_found_at_once(kind: str, name: str, value: Any) -> None:
    assert watch(kind, {}, {name: value}).scan() == [name]


@pytest.mark.parametrize(
    ("declared", "live", "is_drift"),
    [("ON", "1", False), ("off", "0", False), ("ON", "0", True), ("2", "1", True)],
)
def test_database_switch_can_be_returned_as_a_digit(declared: str, live: str, is_drift: bool) -> None:
    template = {"Parameters": {"slow_query_log": declared}}
    group = watch("RDS::DBClusterParameterGroup", template, {"Parameters": {"slow_query_log": live}})
    assert bool(group.scan()) is is_drift


def test_function_on_managed_instances_has_more_memory() -> None:
    provider = {"LambdaManagedInstancesCapacityProviderConfig": {"CapacityProviderArn": "a"}}
    assert watch("Lambda::Function", {"CapacityProviderConfig": provider}, {"MemorySize": 2048}).scan() == []


def test_ipv6_only_subnet_creates_aaaa_records() -> None:
    live = {"PrivateDnsNameOptionsOnLaunch": {"EnableResourceNameDnsAAAARecord": True}}
    assert watch("EC2::Subnet", {"Ipv6Native": True}, live).scan() == []
    assert watch("EC2::Subnet", {"Ipv6Native": False}, live).scan()


@pytest.mark.parametrize(
    ("ranges", "is_drift"),
    [(["0.0.0.0/0", "::/0"], False), (["0.0.0.0/0"], False), (["203.0.113.0/24", "::/0"], True)],
)
def test_endpoint_of_an_ipv6_cluster_starts_unrestricted(ranges: list[str], is_drift: bool) -> None:
    template = {"KubernetesNetworkConfig": {"IpFamily": "ipv6"}}
    cluster = watch("EKS::Cluster", template, {"ResourcesVpcConfig": {"PublicAccessCidrs": ranges}})
    assert bool(cluster.scan()) is is_drift


@pytest.mark.parametrize(
    ("kind", "path"),
    [
        (
            "ApplicationAutoScaling::ScalingPolicy",
            "PredictiveScalingPolicyConfiguration.SchedulingBufferTime",
        ),
        ("ApplicationAutoScaling::ScalingPolicy", "StepScalingPolicyConfiguration.Cooldown"),
        ("ECS::Service", "DeploymentConfiguration.CanaryConfiguration.CanaryBakeTimeInMinutes"),
        ("ECS::Service", "DeploymentConfiguration.LinearConfiguration.StepBakeTimeInMinutes"),
    ],
)
def test_waiting_time_of_zero_is_found_at_once(kind: str, path: str) -> None:
    live = replace_value({}, tuple(path.split(".")), 0)
    assert watch(kind, {}, live).scan() == [path]
