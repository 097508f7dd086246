"""Properties that are missing from the baseline or the live resource."""

from collections.abc import Callable, Mapping
from typing import Any

import pytest

from driftwarden.properties.rules.context import ComparisonResult

Diff = Callable[..., ComparisonResult]

OMITTABLE = [
    ("AWS::DAX::Cluster", "ReplicationFactor", 3),
    ("AWS::LakeFormation::DataLakeSettings", "MutationType", "REPLACE"),
    ("AWS::Redshift::Cluster", "Port", 5439),
    ("AWS::SecretsManager::Secret", "KmsKeyId", "alias/aws/secretsmanager"),
    ("AWS::Redshift::Cluster", "ClusterType", "multi-node"),
    ("AWS::ElastiCache::CacheCluster", "NumCacheNodes", 2),
    ("AWS::ElastiCache::CacheCluster", "AZMode", "single-az"),
    ("AWS::CloudTrail::Trail", "IsLogging", True),
    ("AWS::Route53::RecordSetGroup", "Comment", "by hand"),
    ("AWS::DMS::ReplicationInstance", "AllowMajorVersionUpgrade", True),
    ("AWS::DocDB::DBInstance", "CertificateRotationRestart", True),
    ("AWS::SNS::Subscription", "Endpoint", "https://example.org"),
    ("AWS::Location::Tracker", "PricingPlan", "RequestBasedUsage"),
]
"""Write-only, deprecated and required scalar properties."""


@pytest.mark.parametrize(("resource_type", "name", "value"), OMITTABLE)
def test_omittable_property_may_be_missing(diff: Diff, resource_type: str, name: str, value: Any) -> None:
    assert diff(resource_type, {name: value}, {}).changes == ()


@pytest.mark.parametrize(("resource_type", "name", "value"), OMITTABLE)
def test_omittable_property_is_compared_when_returned(
    diff: Diff, resource_type: str, name: str, value: Any
) -> None:
    other = {3: 4, 2: 9, 5439: 5446, True: False}.get(value, f"{value}-edited")
    assert diff(resource_type, {name: value}, {name: other}).changes


@pytest.mark.parametrize(
    ("resource_type", "template"),
    [
        ("AWS::Lambda::Function", {"ReservedConcurrentExecutions": 0}),
        ("AWS::Lambda::Function", {"Environment": {"Variables": {"DEBUG": False}}}),
        ("AWS::S3::Bucket", {"VersioningConfiguration": {"Status": "Enabled"}}),
        ("AWS::S3::Bucket", {"CorsConfiguration": {"CorsRules": [{"AllowedMethods": ["GET"]}]}}),
        ("AWS::IAM::Role", {"PermissionsBoundary": "arn:aws:iam::111122223333:policy/limit"}),
        ("AWS::IAM::User", {"PermissionsBoundary": "arn:aws:iam::111122223333:policy/limit"}),
        ("AWS::IAM::Role", {"AssumeRolePolicyDocument": {"Statement": [{"Effect": "Allow"}]}}),
        ("AWS::KMS::Key", {"Enabled": True, "EnableKeyRotation": True}),
        ("AWS::SQS::Queue", {"RedrivePolicy": {"maxReceiveCount": 3}}),
        # Cloud Control does not return these, but the service APIs do.
        ("AWS::Cognito::UserPool", {"EnabledMfas": ["SOFTWARE_TOKEN_MFA"]}),
        ("AWS::ECS::Cluster", {"ServiceConnectDefaults": {"Namespace": "shop"}}),
    ],
)
def test_removed_setting_is_drift(diff: Diff, resource_type: str, template: Any) -> None:
    assert diff(resource_type, template, {}).changes


@pytest.mark.parametrize(
    ("resource_type", "name", "value"),
    [
        ("AWS::Lambda::Permission", "SourceAccount", "111122223333"),
        ("AWS::Lambda::LayerVersionPermission", "OrganizationId", "o-a1b2c3d4e5"),
        ("AWS::RDS::DBInstance", "KmsKeyId", "arn:aws:kms:eu-west-1:111122223333:key/1"),
        ("AWS::SQS::Queue", "FifoQueue", True),
        ("AWS::AutoScaling::AutoScalingGroup", "NotificationConfiguration", {"TopicARN": "topic"}),
    ],
)
def test_service_reader_shows_the_loss_of_a_create_only_or_deprecated_value(
    diff: Diff, resource_type: str, name: str, value: Any
) -> None:
    assert [change.path for change in diff(resource_type, {name: value}, {}).changes] == [(name,)]


@pytest.mark.parametrize(
    ("resource_type", "declared", "ignoring", "applying"),
    [
        ("AWS::RDS::DBInstance", {"DBName": "shop"}, {"DBClusterIdentifier": "aurora"}, {}),
        ("AWS::RDS::DBCluster", {"DatabaseName": "shop"}, {"SnapshotIdentifier": "old"}, {}),
        ("AWS::EC2::Route", {"VpcEndpointId": "igw-1"}, {"GatewayId": "igw-1"}, {"GatewayId": "igw-2"}),
        ("AWS::EC2::Route", {"GatewayId": "vpce-1"}, {"VpcEndpointId": "vpce-1"}, {}),
        ("AWS::EC2::SecurityGroupIngress", {"ToPort": 65535}, {"IpProtocol": "-1"}, {"IpProtocol": "tcp"}),
    ],
)
def test_value_that_aws_ignores_may_be_missing(
    diff: Diff, resource_type: str, declared: Any, ignoring: Any, applying: Any
) -> None:
    assert diff(resource_type, declared | ignoring, ignoring).changes == ()
    assert diff(resource_type, declared | applying, applying).changes


def test_removed_field_returned_only_by_service_api_is_drift(diff: Diff) -> None:
    def stream(**extra: Any) -> dict[str, Any]:
        return {"SplunkDestinationConfiguration": {"HECEndpoint": "https://splunk.example.org", **extra}}

    redacting = stream(ProcessingConfiguration={"Enabled": True})
    assert diff("AWS::KinesisFirehose::DeliveryStream", redacting, redacting).changes == ()
    assert diff("AWS::KinesisFirehose::DeliveryStream", redacting, stream()).changes


def test_only_false_flags_may_be_omitted(diff: Diff) -> None:
    assert diff("AWS::EC2::NetworkAclEntry", {"Egress": False}, {}).changes == ()
    assert diff("AWS::EC2::NetworkAclEntry", {"Egress": "false"}, {}).changes == ()
    assert diff("AWS::Amplify::Branch", {"EnableAutoBuild": True}, {}).changes


def test_missing_captured_property_is_drift(diff: Diff) -> None:
    before: Mapping[str, Any] = {"IsLogging": True, "IncludeGlobalServiceEvents": False}
    result = diff("AWS::CloudTrail::Trail", before, {}, observed=before)
    assert {change.path for change in result.changes} == {("IsLogging",), ("IncludeGlobalServiceEvents",)}


def test_policy_version_defaults_to_2008(diff: Diff) -> None:
    def queue_policy(**head: str) -> dict[str, Any]:
        allow = {"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"}
        return {"PolicyDocument": {**head, "Statement": [allow]}}

    kind = "AWS::SQS::QueuePolicy"
    assert diff(kind, queue_policy(), queue_policy(Version="2008-10-17")).changes == ()
    assert diff(kind, queue_policy(), queue_policy(Version="2012-10-17")).changes
    assert diff(kind, queue_policy(Version="2012-10-17"), queue_policy()).changes


def build_vpc_config(**extra: Any) -> dict[str, Any]:
    return {"VpcConfig": {"SubnetIds": ["subnet-0706a713159293eeb"], **extra}}


def build_origins(**custom: Any) -> dict[str, Any]:
    origin = {
        "Id": "shop",
        "DomainName": "shop.example.org",
        "CustomOriginConfig": {"HTTPPort": 80, **custom},
    }
    return {"DistributionConfig": {"Origins": [origin]}}


def test_new_service_setting_is_ignored_while_inactive(
    diff: Diff,
) -> None:
    for kind, block, inactive, active in (
        (
            "AWS::Lambda::Function",
            build_vpc_config,
            {"Ipv6AllowedForDualStack": False},
            {"Ipv6AllowedForDualStack": True},
        ),
        (
            "AWS::CloudFront::Distribution",
            build_origins,
            {"IpAddressType": "ipv4"},
            {"IpAddressType": "dualstack"},
        ),
    ):
        captured = block()
        assert diff(kind, captured, block(**inactive), observed=captured).changes == ()
        assert diff(kind, captured, block(**active), observed=captured).changes


def test_disabling_a_default_on_flag_is_drift(diff: Diff) -> None:
    before = {"ResourcesVpcConfig": {"SubnetIds": ["subnet-0706a713159293eeb"]}}
    private = {"ResourcesVpcConfig": {**before["ResourcesVpcConfig"], "EndpointPublicAccess": False}}
    assert diff("AWS::EKS::Cluster", before, private, observed=before).changes


def test_new_service_feature_is_ignored_while_disabled(diff: Diff) -> None:
    before = {"Features": [{"Name": "S3_DATA_EVENTS", "Status": "ENABLED"}]}
    for status, drifted in (("DISABLED", False), ("ENABLED", True)):
        after = {"Features": [*before["Features"], {"Name": "LAMBDA_NETWORK_LOGS", "Status": status}]}
        result = diff("AWS::GuardDuty::Detector", before, after, observed=before)
        assert bool(result.changes) is drifted


def test_only_a_gateway_in_automatic_mode_may_gain_a_zone(diff: Diff) -> None:
    zones = [{"AvailabilityZone": f"eu-west-1{name}", "AllocationIds": [name]} for name in "ab"]
    before, after = {"AvailabilityZoneAddresses": zones[:1]}, {"AvailabilityZoneAddresses": zones}
    assert diff("AWS::EC2::NatGateway", {}, after, observed=before) == ComparisonResult()
    assert diff("AWS::EC2::NatGateway", before, after, observed=before).changes
