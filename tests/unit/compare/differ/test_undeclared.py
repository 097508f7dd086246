"""With a template baseline, user-added values are reported and service defaults are not."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonResult

Diff = Callable[..., ComparisonResult]
MakeSibling = Callable[..., ResourceState]

ROLE = "arn:aws:iam::111122223333:role/"
KEY = "arn:aws:kms:eu-west-1:111122223333:key/aaaaaaaa-0000-4000-8000-000000000001"
PUBLIC_STATEMENT = {"Effect": "Allow", "Principal": "*", "Action": "*", "Resource": "*"}

# (type, live properties, reported path)
USER_ADDED: dict[str, tuple[str, dict[str, Any], str]] = {
    "a Lambda layer": ("AWS::Lambda::Function", {"Layers": ["arn"]}, "Layers"),
    "a network": (
        "AWS::Lambda::Function",
        {"VpcConfig": {"SubnetIds": ["subnet-1"], "SecurityGroupIds": ["sg-1"]}},
        "VpcConfig.SubnetIds",
    ),
    "a trigger": (
        "AWS::Cognito::UserPool",
        {"LambdaConfig": {"PreSignUp": "arn:aws:lambda:eu-west-1:444455556666:function:f"}},
        "LambdaConfig.PreSignUp",
    ),
    "a target": ("AWS::Events::Rule", {"Targets": [{"Id": "1", "Arn": "a"}]}, "Targets"),
    "an alarm's receiver": ("AWS::CloudWatch::Alarm", {"AlarmActions": ["a"]}, "AlarmActions"),
    "arguments": ("AWS::Glue::Job", {"DefaultArguments": {"--extra-py-files": "s3://x"}}, "DefaultArguments"),
    "a key's user in the same account": (
        "AWS::KMS::Key",
        {"KeyPolicy": {"Statement": [{**PUBLIC_STATEMENT, "Principal": {"AWS": f"{ROLE}intern"}}]}},
        "KeyPolicy",
    ),
    "a key that nobody can use": (
        "AWS::KMS::Key",
        {"KeyPolicy": {"Statement": {**PUBLIC_STATEMENT, "Effect": "Deny"}}},
        "KeyPolicy",
    ),
    "a protection": ("AWS::RDS::DBCluster", {"DeletionProtection": True}, "DeletionProtection"),
    "a queue that was closed": ("AWS::Batch::JobQueue", {"State": "DISABLED"}, "State"),
    "a rule that was stopped": (
        "AWS::IoT::TopicRule",
        {"TopicRulePayload": {"RuleDisabled": True}},
        "TopicRulePayload.RuleDisabled",
    ),
    "public access": (
        "AWS::RedshiftServerless::Workgroup",
        {"PubliclyAccessible": True},
        "PubliclyAccessible",
    ),
    "privileges of a build": (
        "AWS::CodeBuild::Project",
        {"Environment": {"PrivilegedMode": True}},
        "Environment.PrivilegedMode",
    ),
    "another retention": ("AWS::Logs::LogGroup", {"RetentionInDays": 1}, "RetentionInDays"),
    "a policy of a type without a declaration": (
        "AWS::MediaStore::Container",
        {"Policy": {"Statement": [PUBLIC_STATEMENT]}},
        "Policy",
    ),
    "a list of a type without a declaration": (
        "AWS::Transfer::User",
        {"SshPublicKeys": ["ssh-rsa AAAA"]},
        "SshPublicKeys",
    ),
    "another encryption of a bucket": (
        "AWS::S3::Bucket",
        {"BucketEncryption": {"ServerSideEncryptionConfiguration": [
            {"ServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": KEY}}]}},
        "BucketEncryption",
    ),
}  # fmt: skip


@pytest.mark.parametrize("case", USER_ADDED)
def test_user_added_value_is_reported(diff: Diff, case: str) -> None:
    resource_type, live, path = USER_ADDED[case]
    result = diff(resource_type, {}, live)
    assert result.changes == ()
    assert [".".join(map(str, change.path)) for change in result.undeclared] == [path]


SERVICE_DEFAULTS: dict[str, tuple[str, dict[str, Any]]] = {
    "where something runs": (
        "AWS::MSK::Cluster",
        {"BrokerNodeGroupInfo": {"SecurityGroups": ["sg-1"], "ClientSubnets": ["subnet-1"]}},
    ),
    "the service's own role": (
        "AWS::Batch::ComputeEnvironment",
        {"ServiceRole": f"{ROLE}aws-service-role/batch.amazonaws.com/AWSServiceRoleForBatch"},
    ),
    "the service's own key": ("AWS::EC2::Volume", {"KmsKeyId": KEY}),
    "the alias of the service's own key": (
        "AWS::SecretsManager::Secret",
        {"KmsKeyId": "alias/aws/secretsmanager"},
    ),
    "a queue that is open": ("AWS::Batch::JobQueue", {"State": "ENABLED"}),
    "the name that a health check asks for": (
        "AWS::Route53::HealthCheck",
        {"HealthCheckConfig": {"EnableSNI": True}},
    ),
    "an enum value": ("AWS::Batch::JobDefinition", {"PlatformCapabilities": ["EC2"]}),
    "nothing at all": ("AWS::Events::Rule", {"Targets": [], "EventPattern": {}}),
    "a policy that says nothing": (
        "AWS::OpenSearchService::Domain",
        {"AccessPolicies": {"Version": "2012-10-17", "Statement": []}},
    ),
    "a new bucket's protection": (
        "AWS::S3::Bucket",
        {"OwnershipControls": {"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]},
         "PublicAccessBlockConfiguration": {"BlockPublicAcls": True, "BlockPublicPolicy": True,
                                            "IgnorePublicAcls": True, "RestrictPublicBuckets": True}},
    ),
    "a key's first policy": (
        "AWS::KMS::Key",
        {"KeyPolicy": {"Statement": [{**PUBLIC_STATEMENT, "Principal": {"AWS": "111122223333"}}]}}),
    "a trail's usual events": (
        "AWS::CloudTrail::Trail",
        {"EventSelectors": [{"ReadWriteType": "All", "IncludeManagementEvents": True, "DataResources": []}]},
    ),
}  # fmt: skip


@pytest.mark.parametrize("case", SERVICE_DEFAULTS)
def test_service_default_is_ignored(diff: Diff, case: str) -> None:
    resource_type, live = SERVICE_DEFAULTS[case]
    result = diff(resource_type, {}, live)
    assert (result.changes, result.undeclared) == ((), ())


def test_unchanged_list_has_no_undeclared_values(diff: Diff) -> None:
    plain = {"ResourceType": "launch-template"}
    declared = {"TagSpecifications": [plain, {**plain, "Tags": [{"Key": "team", "Value": "shop"}]}]}
    result = diff("AWS::EC2::LaunchTemplate", declared, {**declared, "LaunchTemplateName": "web"})
    assert (result.changes, result.undeclared) == ((), ())


def test_removing_a_declared_default_is_drift(diff: Diff) -> None:
    declared = {"OwnershipControls": {"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]}}
    assert diff("AWS::S3::Bucket", declared, {"OwnershipControls": {"Rules": []}}).changes
    assert diff("AWS::S3::Bucket", declared, {}).changes


def test_sibling_subscription_is_ignored(diff: Diff, make_sibling: MakeSibling) -> None:
    topic = "arn:aws:sns:eu-west-1:111122223333:alerts"
    endpoint = {"Endpoint": "arn:aws:sqs:eu-west-1:111122223333:inbox", "Protocol": "sqs"}
    subscription = make_sibling("AWS::SNS::Subscription", properties={"TopicArn": topic, **endpoint})
    for neighbours, is_reported in (((subscription,), False), ((), True)):
        result = diff(
            "AWS::SNS::Topic", {}, {"Subscription": [endpoint]}, neighbours=neighbours, physical_id=topic
        )
        assert bool(result.undeclared) is is_reported


# (target group properties, default health check)
TARGET_GROUPS: dict[str, tuple[dict[str, Any], dict[str, Any]]] = {
    "of instances": (
        {"TargetType": "instance", "Protocol": "HTTP"},
        {"HealthCheckEnabled": True, "HealthCheckIntervalSeconds": 30, "HealthCheckPath": "/",
         "HealthCheckPort": "traffic-port", "HealthCheckProtocol": "HTTP", "HealthCheckTimeoutSeconds": 5,
         "HealthyThresholdCount": 5, "UnhealthyThresholdCount": 2},
    ),
    "of functions": (
        {"TargetType": "lambda"},
        {"HealthCheckEnabled": False, "HealthCheckIntervalSeconds": 35, "HealthCheckPath": "/",
         "HealthCheckTimeoutSeconds": 30},
    ),
    "that speaks gRPC": (
        {"TargetType": "ip", "Protocol": "HTTP", "ProtocolVersion": "GRPC"},
        {"HealthCheckPath": "/AWS.ALB/healthcheck"},
    ),
    "behind a gateway load balancer": (
        {"TargetType": "instance", "Protocol": "GENEVE"},
        {"HealthCheckIntervalSeconds": 10, "HealthCheckPort": "80"},
    ),
}  # fmt: skip


@pytest.mark.parametrize("case", TARGET_GROUPS)
def test_health_check_defaults_depend_on_target_group(diff: Diff, case: str) -> None:
    declared, defaults = TARGET_GROUPS[case]
    result = diff("AWS::ElasticLoadBalancingV2::TargetGroup", declared, declared | defaults)
    assert (result.changes, result.undeclared) == ((), ())
    for name, value in defaults.items():
        changed = (not value) if isinstance(value, bool) else 77 if isinstance(value, int) else "8080"
        result = diff(
            "AWS::ElasticLoadBalancingV2::TargetGroup", declared, declared | defaults | {name: changed}
        )
        assert [change.path for change in result.undeclared] == [(name,)]


def test_legacy_network_load_balancer_defaults_are_ignored(diff: Diff) -> None:
    group = {"TargetType": "instance", "Protocol": "TCP"}
    defaults = {"HealthyThresholdCount": 3, "UnhealthyThresholdCount": 3, "HealthCheckTimeoutSeconds": 10}
    assert diff("AWS::ElasticLoadBalancingV2::TargetGroup", group, group | defaults).undeclared == ()


def test_only_gp3_has_fixed_performance_defaults(diff: Diff) -> None:
    defaults = {"Iops": 3000, "Throughput": 125}
    gp3, gp2 = {"VolumeType": "gp3", "Size": 100}, {"VolumeType": "gp2", "Size": 100}
    assert diff("AWS::EC2::Volume", gp3, gp3 | defaults).undeclared == ()
    assert diff("AWS::EC2::Volume", gp2, gp2 | {"Iops": 300}).undeclared == ()
    result = diff("AWS::EC2::Volume", gp3, gp3 | {"Iops": 16000, "Throughput": 1000}).undeclared
    assert [change.path for change in result] == [("Iops",), ("Throughput",)]
