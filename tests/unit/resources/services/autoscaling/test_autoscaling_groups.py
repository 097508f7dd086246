"""Auto Scaling groups, with their hooks, traffic sources and notifications."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses


@pytest.fixture
def group(responses: StubResponses) -> Any:
    responses["autoscaling:DescribeAutoScalingGroups"] = {
        "AutoScalingGroups": [
            {"AutoScalingGroupName": "g", "MinSize": 1, "MaxSize": 3, "DefaultCooldown": 300}
        ]
    }
    responses["autoscaling:DescribeLifecycleHooks"] = {"LifecycleHooks": []}
    responses["autoscaling:DescribeTrafficSources"] = {"TrafficSources": []}
    responses["autoscaling:DescribeNotificationConfigurations"] = {"NotificationConfigurations": []}
    return responses


def get_properties(read: ResourceReader) -> Any:
    result = read("AWS::AutoScaling::AutoScalingGroup", "g")
    assert isinstance(result, LiveResource)
    return result.properties


def test_a_plain_group_has_placeholders(group: Any, read: ResourceReader) -> None:
    assert get_properties(read) == {
        "AutoScalingGroupName": "g",
        "MinSize": 1,
        "MaxSize": 3,
        "Cooldown": 300,
        "VPCZoneIdentifier": [],
        "AvailabilityZones": [],
        "TerminationPolicies": [],
        "LoadBalancerNames": [],
        "TargetGroupARNs": [],
        "NewInstancesProtectedFromScaleIn": False,
        "CapacityRebalance": False,
        "DeletionProtection": "none",
        "MetricsCollection": [],
        "LifecycleHookSpecificationList": [],
        "TrafficSources": [],
        "NotificationConfigurations": [],
        "Tags": [],
    }


def test_converts_subnets_metrics_and_tags(group: Any, read: ResourceReader) -> None:
    group["autoscaling:DescribeAutoScalingGroups"]["AutoScalingGroups"][0].update(
        VPCZoneIdentifier="subnet-2, subnet-1",
        EnabledMetrics=[
            {"Metric": "GroupMinSize", "Granularity": "1Minute"},
            {"Metric": "GroupMaxSize", "Granularity": "1Minute"},
        ],
        Tags=[{"Key": "team", "Value": "a", "PropagateAtLaunch": True, "ResourceId": "g"}],
    )
    result = get_properties(read)

    assert result["VPCZoneIdentifier"] == ["subnet-2", "subnet-1"]
    assert result["MetricsCollection"] == [
        {"Granularity": "1Minute", "Metrics": ["GroupMaxSize", "GroupMinSize"]}
    ]
    assert result["Tags"] == [{"Key": "team", "Value": "a"}]


def test_reads_propagate_at_launch_only_if_declared(group: Any, read: ResourceReader) -> None:
    tag, other = {"Key": "team", "Value": "a"}, {"Key": "by-hand", "Value": "b"}
    group["autoscaling:DescribeAutoScalingGroups"]["AutoScalingGroups"][0]["Tags"] = [
        {**item, "PropagateAtLaunch": False} for item in (tag, other)
    ]
    result = read("AWS::AutoScaling::AutoScalingGroup", "g", {"Tags": [{**tag, "PropagateAtLaunch": True}]})
    assert isinstance(result, LiveResource)
    assert result.properties["Tags"] == [other, {**tag, "PropagateAtLaunch": False}]


def test_sorts_hooks_by_name(group: Any, read: ResourceReader) -> None:
    group["autoscaling:DescribeLifecycleHooks"] = {
        "LifecycleHooks": [
            {"LifecycleHookName": "b", "AutoScalingGroupName": "g", "GlobalTimeout": 1},
            {"LifecycleHookName": "A"},
        ]
    }
    assert get_properties(read)["LifecycleHookSpecificationList"] == [
        {"LifecycleHookName": "A"},
        {"LifecycleHookName": "b"},
    ]


def test_traffic_sources_exclude_load_balancers(group: Any, read: ResourceReader) -> None:
    sources = [
        {"Identifier": "z", "Type": "vpc-lattice", "State": "InService"},
        {"Identifier": "lb", "Type": "elb"},
        {"Identifier": "tg", "Type": "elbv2"},
    ]
    group["autoscaling:DescribeTrafficSources"] = {"TrafficSources": sources}

    assert get_properties(read)["TrafficSources"] == [{"Identifier": "z", "Type": "vpc-lattice"}]


def test_traffic_sources_and_notifications_are_read_to_the_last_page(
    group: Any, read: ResourceReader
) -> None:
    group["autoscaling:DescribeTrafficSources"] = [
        {"TrafficSources": [{"Identifier": "b"}], "NextToken": "next"},
        {"TrafficSources": [{"Identifier": "a"}]},
    ]
    group["autoscaling:DescribeNotificationConfigurations"] = [
        {"NotificationConfigurations": [{"TopicARN": "t", "NotificationType": "z"}], "NextToken": "next"},
        {"NotificationConfigurations": [{"TopicARN": "t", "NotificationType": "a"}]},
    ]
    result = get_properties(read)

    assert result["TrafficSources"] == [{"Identifier": "a"}, {"Identifier": "b"}]
    assert result["NotificationConfigurations"] == [{"TopicARN": "t", "NotificationTypes": ["a", "z"]}]


@pytest.mark.parametrize(
    ("message", "is_deleted"),
    [("AutoScalingGroup name not found - g", True), ("1 validation error detected", False)],
)
def test_validation_error_message_decides_deletion(
    group: Any, read: ResourceReader, message: str, is_deleted: bool
) -> None:
    group.add_error("autoscaling:DescribeAutoScalingGroups", "ValidationError")
    group["autoscaling:DescribeAutoScalingGroups"].response["Error"]["Message"] = message

    result = read("AWS::AutoScaling::AutoScalingGroup", "g")

    assert result == DeletedResource() if is_deleted else isinstance(result, ReadFailure)
