"""Only a declared default proves an edit at the first scan. The snapshot finds later ones."""

from typing import Any

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import replace_value
from tests.support.compare.deployed import Deployed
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
        ("SQS::Queue", {"QueueName": "a"}, "MaximumMessageSize", (1048576, 262144)),
        (
            "RDS::DBInstance",
            {"DBSnapshotIdentifier": "a"},
            "DBParameterGroupName",
            ("default.mysql8.0", "own"),
        ),
        ("RDS::DBInstance", {"DBClusterIdentifier": "a"}, "MultiAZ", (False, True)),
        (
            "CodeBuild::Project",
            {"Environment": {"Type": "LINUX_LAMBDA_CONTAINER"}},
            "TimeoutInMinutes",
            (60, 15),
        ),
        ("Glue::Job", {"Command": {"Name": "gluestreaming"}}, "Timeout", (480, 10080)),
        ("Glue::Job", {"Name": "a"}, "Timeout", (480, 2880)),
        ("ApiGatewayV2::Integration", {"ApiId": "a"}, "TimeoutInMillis", (30000, 29000)),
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


FROM_QUEUE = {"EventSourceArn": "arn:aws:sqs:us-east-1:111122223333:jobs"}
FROM_STREAM = {"EventSourceArn": "arn:aws:kinesis:us-east-1:111122223333:stream/clicks"}
FROM_KAFKA_QUEUE = {"SelfManagedKafkaEventSourceConfig": {"ConsumptionMode": "Queue"}}
KEY = "arn:aws:kms:us-east-1:111122223333:key/11111111-2222-3333-4444-555555555555"
CROSS_ZONE = [[{"Key": "load_balancing.cross_zone.enabled", "Value": flag}] for flag in ("false", "true")]


@pytest.mark.parametrize(
    ("kind", "template", "name", "values"),
    [
        ("ApiGatewayV2::Integration", {}, "TimeoutInMillis", (30000, 5000)),
        (
            "CloudFront::Distribution",
            {},
            "DistributionConfig.PriceClass",
            ("PriceClass_All", "PriceClass_100"),
        ),
        ("CloudWatch::Alarm", {"EvaluationPeriods": 3}, "DatapointsToAlarm", (3, 2)),
        ("CodeBuild::Project", {}, "TimeoutInMinutes", (60, 15)),
        ("Cognito::UserPoolClient", {}, "RefreshTokenValidity", (30, 60)),
        ("ECS::Service", {}, "DeploymentConfiguration.MinimumHealthyPercent", (100, 50)),
        ("ElasticLoadBalancingV2::LoadBalancer", {"Type": "network"}, "LoadBalancerAttributes", CROSS_ZONE),
        ("ElasticLoadBalancingV2::TargetGroup", {"Protocol": "HTTP"}, "Matcher.HttpCode", ("200", "200-399")),
        ("ElasticLoadBalancingV2::TargetGroup", {"Protocol": "TCP"}, "Matcher.HttpCode", ("200-399", "200")),
        ("Glue::Job", {}, "Timeout", (2880, 60)),
        (
            "Kinesis::Stream",
            {},
            "StreamEncryption",
            ({"EncryptionType": "NONE"}, {"EncryptionType": "KMS", "KeyId": KEY}),
        ),
        ("Lambda::EventSourceMapping", FROM_QUEUE, "BatchSize", (10, 100)),
        ("Lambda::EventSourceMapping", FROM_QUEUE, "MaximumBatchingWindowInSeconds", (0, 5)),
        ("Lambda::EventSourceMapping", FROM_STREAM, "BatchSize", (100, 10)),
        ("Lambda::EventSourceMapping", FROM_STREAM, "MaximumRetryAttempts", (-1, 0)),
        ("Lambda::EventSourceMapping", FROM_KAFKA_QUEUE, "MaximumRetryAttempts", (0, 3)),
        ("Lambda::Function", {}, "SnapStart.ApplyOn", ("None", "PublishedVersions")),
        ("RDS::DBCluster", {"Engine": "aurora-mysql"}, "StorageType", ("aurora", "aurora-iopt1")),
        ("RDS::DBInstance", {}, "DBParameterGroupName", ("default.postgres18", "default-tuned")),
        ("RDS::DBInstance", {}, "OptionGroupName", ("default:mysql-8-0", "audit")),
        ("SecretsManager::Secret", {}, "KmsKeyId", ("alias/aws/secretsmanager", KEY)),
    ],
)
def test_first_scan_tells_an_edit_from_the_default(kind: str, template: Any, name: str, values: Any) -> None:
    untouched, edited = (replace_value({}, tuple(name.split(".")), value) for value in values)
    assert watch(kind, template, untouched).scan() == []
    assert len(watch(kind, template, edited).scan()) == 1


@pytest.mark.parametrize(
    ("kind", "template", "live"),
    [
        (
            "ApiGateway::RestApi",
            {"BodyS3Location": {"Bucket": "a", "Key": "{{resolve:ssm-secure:b}}"}},
            {"ApiKeySourceType": "AUTHORIZER", "MinimumCompressionSize": 9},
        ),
        (
            "Cognito::UserPoolClient",
            {},
            {"IdTokenValidity": 60, "TokenValidityUnits": {"IdToken": "minutes"}},
        ),
        (
            "ECS::Service",
            {"SchedulingStrategy": "DAEMON"},
            {"DeploymentConfiguration": {"MaximumPercent": 100}},
        ),
        ("EFS::FileSystem", {"AvailabilityZoneName": "us-east-1a"}, {"BackupPolicy": {"Status": "ENABLED"}}),
        (
            "ElasticLoadBalancingV2::LoadBalancer",
            {"Type": "application"},
            {"LoadBalancerAttributes": CROSS_ZONE[1]},
        ),
    ],
)
def test_other_properties_change_the_default(kind: str, template: Any, live: Any) -> None:
    assert watch(kind, template, live).scan() == []


@pytest.mark.parametrize(
    ("kind", "template", "live"),
    [
        ("Lambda::EventSourceMapping", FROM_QUEUE, {"BatchSize": 1}),
        (
            "Cognito::UserPoolClient",
            {},
            {"IdTokenValidity": 90, "TokenValidityUnits": {"IdToken": "minutes"}},
        ),
    ],
)
def test_edit_is_not_rated_against_another_default(kind: str, template: Any, live: Any) -> None:
    (finding,) = watch(kind, template, live).rate(template | live)
    assert finding.severity.level.value == "medium"


def test_undeclared_provisioned_concurrency_is_an_edit_unless_it_is_scaled() -> None:
    alias = {"FunctionName": "app", "Name": "live"}
    live = {**alias, "ProvisionedConcurrencyConfig": {"ProvisionedConcurrentExecutions": 2}}
    target = {
        "ResourceId": "function:app:live",
        "ScalableDimension": "lambda:function:ProvisionedConcurrency",
        "MinCapacity": 1,
        "MaxCapacity": 5,
    }
    scaled = Deployed("Lambda::Alias", alias, {"ApplicationAutoScaling::ScalableTarget": target})
    assert not scaled.scan(None, live)[0]
    assert Deployed("Lambda::Alias", alias).scan(None, live)[0] == {"ProvisionedConcurrencyConfig"}


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize(
    ("rules", "paths"),
    [
        ({"ScheduleExpression": "cron(0 4 1 * ? *)"}, []),
        ({"AutomaticallyAfterDays": 31}, ["RotationRules.AutomaticallyAfterDays"]),
    ],
)
def test_days_of_a_rotation_are_compared_only_if_declared(source: str, rules: Any, paths: list[str]) -> None:
    before, after = ({"RotationRules": rules | {"AutomaticallyAfterDays": days}} for days in (31, 28))
    resource = watch("SecretsManager::RotationSchedule", {"RotationRules": rules}, before, source)
    assert resource.scan() == []
    assert resource.scan(after) == paths
