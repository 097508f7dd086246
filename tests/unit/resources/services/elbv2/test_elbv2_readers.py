"""Load balancers, target groups and listeners."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

ARN = "arn:aws:elasticloadbalancing:eu-central-1:111122223333"
LOAD_BALANCER = f"{ARN}:loadbalancer/app/web/0123456789abcdef"
TARGET_GROUP = f"{ARN}:targetgroup/web/0123456789abcdef"
LISTENER = f"{ARN}:listener/app/web/0123456789abcdef/fedcba9876543210"


@pytest.fixture(autouse=True)
def no_web_acl(responses: StubResponses) -> None:
    responses["wafv2:GetWebACLForResource"] = {}


@pytest.fixture
def load_balancer(responses: StubResponses) -> Any:
    responses["elbv2:DescribeLoadBalancers"] = {
        "LoadBalancers": [{"LoadBalancerName": "web", "Scheme": "internal", "Type": "application"}]
    }
    responses["elbv2:DescribeCapacityReservation"] = {}
    responses["elbv2:DescribeLoadBalancerAttributes"] = {}
    responses["elbv2:DescribeTags"] = {}
    return responses


def test_load_balancer_has_cloudformation_shape(load_balancer: Any, read: ResourceReader) -> None:
    load_balancer["elbv2:DescribeLoadBalancers"]["LoadBalancers"][0].update(
        AvailabilityZones=[
            {"ZoneName": "a", "SubnetId": "subnet-2"},
            {"ZoneName": "b", "SubnetId": "subnet-1"},
        ],
        SecurityGroups=["sg-1"],
        IpamPools={"Ipv4IpamPoolId": "ipam-pool-1"},
    )
    load_balancer["elbv2:DescribeCapacityReservation"] = {
        "MinimumLoadBalancerCapacity": {"CapacityUnits": 100}
    }
    load_balancer["elbv2:DescribeTags"] = {"TagDescriptions": [{"Tags": [{"Key": "team", "Value": "web"}]}]}

    assert read("AWS::ElasticLoadBalancingV2::LoadBalancer", LOAD_BALANCER) == LiveResource(
        {
            "Name": "web",
            "Scheme": "internal",
            "Type": "application",
            "SubnetMappings": [{"SubnetId": "subnet-2"}, {"SubnetId": "subnet-1"}],
            "Subnets": ["subnet-2", "subnet-1"],
            "SecurityGroups": ["sg-1"],
            "Ipv4IpamPoolId": "ipam-pool-1",
            "MinimumLoadBalancerCapacity": {"CapacityUnits": 100},
            "LoadBalancerAttributes": [],
            "Tags": [{"Key": "team", "Value": "web"}],
        }
    )


def test_subnet_mapping_includes_static_address(load_balancer: Any, read: ResourceReader) -> None:
    load_balancer["elbv2:DescribeLoadBalancers"]["LoadBalancers"][0]["AvailabilityZones"] = [
        {
            "SubnetId": "subnet-1",
            "LoadBalancerAddresses": [{"AllocationId": "eipalloc-1", "IpAddress": "203.0.113.7"}],
        }
    ]
    properties = assert_live(read("AWS::ElasticLoadBalancingV2::LoadBalancer", LOAD_BALANCER))
    assert properties["SubnetMappings"] == [{"SubnetId": "subnet-1", "AllocationId": "eipalloc-1"}]


@pytest.mark.parametrize("capacity", [{}, {"CapacityUnits": 0}])
def test_zero_reserved_capacity_is_omitted(
    load_balancer: Any, read: ResourceReader, capacity: dict[str, Any]
) -> None:
    load_balancer["elbv2:DescribeCapacityReservation"] = {"MinimumLoadBalancerCapacity": capacity}

    result = read("AWS::ElasticLoadBalancingV2::LoadBalancer", LOAD_BALANCER)

    assert isinstance(result, LiveResource)
    assert "MinimumLoadBalancerCapacity" not in result.properties


def test_attributes_are_sorted_and_filtered(load_balancer: Any, read: ResourceReader) -> None:
    attributes = [
        {"Key": "routing.http2.enabled", "Value": "true"},
        {"Key": "no.value"},
        {"Key": "access_logs.s3.bucket", "Value": ""},
    ]
    load_balancer["elbv2:DescribeLoadBalancerAttributes"] = {"Attributes": attributes}

    result = read("AWS::ElasticLoadBalancingV2::LoadBalancer", LOAD_BALANCER)

    assert isinstance(result, LiveResource)
    assert result.properties["LoadBalancerAttributes"] == [
        {"Key": "access_logs.s3.bucket", "Value": ""},
        {"Key": "routing.http2.enabled", "Value": "true"},
    ]


def test_not_found_in_sub_call_is_not_load_balancer_deletion(
    load_balancer: Any, read: ResourceReader
) -> None:
    load_balancer.add_error("elbv2:DescribeLoadBalancerAttributes", "LoadBalancerNotFound")

    result = read("AWS::ElasticLoadBalancingV2::LoadBalancer", LOAD_BALANCER)
    assert isinstance(result, ReadFailure)
    assert result.operation == "elbv2:DescribeLoadBalancerAttributes"


@pytest.mark.parametrize(
    "operation", ["DescribeCapacityReservation", "DescribeLoadBalancerAttributes", "DescribeTags"]
)
def test_denied_sub_call_makes_load_balancer_unreadable(
    load_balancer: Any, read: ResourceReader, operation: str
) -> None:
    load_balancer.add_error(f"elbv2:{operation}", "AccessDenied", status=403)

    result = read("AWS::ElasticLoadBalancingV2::LoadBalancer", LOAD_BALANCER)

    assert isinstance(result, ReadFailure)
    assert result.action == f"elasticloadbalancing:{operation}"


def test_throttled_tag_call_makes_load_balancer_unreadable(load_balancer: Any, read: ResourceReader) -> None:
    load_balancer.add_error("elbv2:DescribeTags", "Throttling")

    assert isinstance(read("AWS::ElasticLoadBalancingV2::LoadBalancer", LOAD_BALANCER), ReadFailure)


@pytest.fixture
def target_group(responses: StubResponses) -> Any:
    responses["elbv2:DescribeTargetGroups"] = {
        "TargetGroups": [{"TargetGroupName": "web", "Port": 8080, "TargetType": "ip"}]
    }
    responses["elbv2:DescribeTargetGroupAttributes"] = {}
    responses["elbv2:DescribeTargetHealth"] = {}
    responses["elbv2:DescribeTags"] = {}
    return responses


def get_targets(result: Any) -> Any:
    assert isinstance(result, LiveResource)
    return result.properties["Targets"]


def test_targets_omit_group_defaults(target_group: Any, read: ResourceReader) -> None:
    target_group["elbv2:DescribeTargetHealth"] = {
        "TargetHealthDescriptions": [
            {"Target": {"Id": "10.0.0.2", "Port": 8080, "AvailabilityZone": "all"}},
            {"Target": {"Id": "10.0.0.1", "Port": 9090, "AvailabilityZone": "eu-central-1a"}},
            {"Target": {"Id": "10.0.0.3", "Port": 8080}, "TargetHealth": {"State": "draining"}},
        ]
    }
    assert get_targets(read("AWS::ElasticLoadBalancingV2::TargetGroup", TARGET_GROUP)) == [
        {"Id": "10.0.0.2"},
        {"Id": "10.0.0.1", "Port": 9090, "AvailabilityZone": "eu-central-1a"},
    ]


def test_only_ip_targets_have_zone(target_group: Any, read: ResourceReader) -> None:
    target_group["elbv2:DescribeTargetGroups"]["TargetGroups"][0]["TargetType"] = "instance"
    target_group["elbv2:DescribeTargetHealth"] = {
        "TargetHealthDescriptions": [
            {"Target": {"Id": "i-1", "Port": 8080, "AvailabilityZone": "eu-central-1a"}}
        ]
    }
    assert get_targets(read("AWS::ElasticLoadBalancingV2::TargetGroup", TARGET_GROUP)) == [{"Id": "i-1"}]


def test_missing_target_group_fields_get_placeholders(target_group: Any, read: ResourceReader) -> None:
    assert read("AWS::ElasticLoadBalancingV2::TargetGroup", TARGET_GROUP) == LiveResource(
        {
            "Name": "web",
            "Port": 8080,
            "TargetType": "ip",
            "Matcher": {},
            "TargetGroupAttributes": [],
            "Targets": [],
            "Tags": [],
        }
    )


def test_denied_target_health_call_is_unreadable_and_not_empty_group(
    target_group: Any, read: ResourceReader
) -> None:
    target_group.add_error("elbv2:DescribeTargetHealth", "AccessDenied", status=403)

    result = read("AWS::ElasticLoadBalancingV2::TargetGroup", TARGET_GROUP)

    assert isinstance(result, ReadFailure)
    assert result.action == "elasticloadbalancing:DescribeTargetHealth"


def test_listener_actions_are_unchanged(responses: StubResponses, read: ResourceReader) -> None:
    actions = [{"Type": "forward", "TargetGroupArn": TARGET_GROUP, "Order": 1}]
    certificates = [
        {"CertificateArn": "arn:aws:acm:eu-central-1:111122223333:certificate/1", "IsDefault": True}
    ]
    responses["elbv2:DescribeListeners"] = {
        "Listeners": [{"Port": 443, "DefaultActions": actions, "Certificates": certificates}]
    }
    responses["elbv2:DescribeListenerAttributes"] = {}
    responses["elbv2:DescribeTags"] = {}

    assert read("AWS::ElasticLoadBalancingV2::Listener", LISTENER) == LiveResource(
        {
            "Port": 443,
            "DefaultActions": actions,
            "Certificates": certificates,
            "AlpnPolicy": [],
            "MutualAuthentication": {},
            "ListenerAttributes": [],
            "Tags": [],
        }
    )


@pytest.mark.parametrize(
    ("kind", "operation", "code"),
    [
        ("LoadBalancer", "DescribeLoadBalancers", "LoadBalancerNotFound"),
        ("TargetGroup", "DescribeTargetGroups", "TargetGroupNotFound"),
        ("Listener", "DescribeListeners", "ListenerNotFound"),
    ],
)
def test_exact_not_found_code_means_deleted(
    responses: StubResponses, read: ResourceReader, kind: str, operation: str, code: str
) -> None:
    responses.add_error(f"elbv2:{operation}", code)
    assert read(f"AWS::ElasticLoadBalancingV2::{kind}", LISTENER) == DeletedResource()

    responses.add_error(f"elbv2:{operation}", "ValidationError")
    assert isinstance(read(f"AWS::ElasticLoadBalancingV2::{kind}", LISTENER), ReadFailure)
