"""A field that must change with a reverted one appears in the plan, for every type that declares it."""

from typing import Any

import pytest

from driftwarden.core.model import ABSENT
from driftwarden.gate.messages.fields import build_plan_entries
from driftwarden.properties.rules.couplings import split_path
from driftwarden.properties.rules.elements import get_property, has_pairs
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.text.plans import list_item_notes
from driftwarden.remediation.write.dependents import add_dependents
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.resources.registry import list_types
from driftwarden.resources.services.cloudfront.dependencies import LEGACY_CERTIFICATE_FIELDS
from driftwarden.resources.spec.types import ResourceType
from tests.support.reverts.alarms import ALARM, plan_alarm
from tests.support.reverts.planning import expect_resolved, expect_step, list_removals, plan_subject
from tests.support.reverts.unsafe_updates import nest

TARGET_GROUP = "AWS::ElasticLoadBalancingV2::TargetGroup"
NOTE = "also removes DatapointsToAlarm (now 3), because it cannot exceed EvaluationPeriods"


pytestmark = pytest.mark.usefixtures("skip_writers")


@pytest.mark.parametrize("api", ["sdk", "cc-api"])
def test_cli_and_gate_show_the_dependent_change(api: str) -> None:
    step = plan_alarm(provisioned_by=api)
    assert list_item_notes("Subject", step.changes[0], lambda *_: "")[-1].strip() == NOTE
    state = {"bucket": "", "key": "", "etag": "", "versionId": None}
    stack = {"account": "1", "stack": "Shop", "region": "us-east-1", "source": "cdkd", "state": state}
    stored = PlanContent.model_validate({**stack, "resources": [step.to_dict()], "refused": []})
    assert build_plan_entries(stored, {})["resources"][0]["changes"][0]["dependents"] == NOTE


def test_field_that_still_fits_is_not_shown() -> None:
    assert "dependents" not in plan_alarm(datapoints=2).changes[0].to_dict()


def test_field_that_is_reverted_itself_is_not_a_dependent() -> None:
    live, observed = ({"EvaluationPeriods": n, "DatapointsToAlarm": n} for n in (5, 1))
    changes = expect_step(plan_subject(ALARM, live, observed=observed)).changes
    assert [change.dependents for change in changes] == [(), ()]


def test_secret_in_a_dependent_field_is_masked() -> None:
    observed = {"HealthCheckProtocol": "TCP", "HealthCheckPath": "***"}
    live = {"HealthCheckProtocol": "HTTP", "HealthCheckPath": "/planted-secret"}
    step = expect_step(plan_subject(TARGET_GROUP, live, observed=observed, leaves=(("HealthCheckPath",),)))
    assert [dependent.path for dependent in step.changes[0].dependents] == ["HealthCheckPath"]
    assert "planted-secret" not in str(step.to_dict())


def test_restored_key_keeps_its_captured_casing() -> None:
    integration = {"type": "AWS", "requestTemplates": {"application/json": "{}"}}
    live, observed = {"Integration": {"type": "AWS"}}, {"Integration": integration}
    resolved = expect_resolved(plan_subject("AWS::ApiGateway::Method", live, observed=observed, template={}))
    assert resolved.desired.values == observed
    assert [change.path for change in resolved.step.changes] == ["Integration.requestTemplates"]


@pytest.mark.parametrize("spec", [s for s in list_types() if s.dependencies], ids=lambda spec: spec.name)
def test_dependencies_name_schema_fields_and_a_source(spec: ResourceType) -> None:
    for dependency in spec.dependencies:
        assert dependency.evidence
        for path in (*dependency.paths, *dependency.on):
            *parents, name = split_path(spec.name, path)
            parent = get_property(spec.name, tuple(parents))
            if has_pairs(parent):
                continue  # The schema lists no attribute keys.
            shape = parent.shape
            is_document = "object" in shape.json_types and not shape.properties
            is_only_in_api = name in LEGACY_CERTIFICATE_FIELDS or path in (
                "DistributionConfig.Logging.Enabled",
                "IcmpTypeCode",
            )
            assert is_document or is_only_in_api or name in shape.properties, path


BEHAVIOR = "DistributionConfig.DefaultCacheBehavior"
CERTIFICATE = "DistributionConfig.ViewerCertificate"
RESTRICTION = "DistributionConfig.Restrictions.GeoRestriction"
EXEC = "Configuration.ExecuteCommandConfiguration"
FACTORS = "Policies.SignInPolicy.AllowedFirstAuthFactors"
HEADERS = "CachePolicyConfig.ParametersInCacheKeyAndForwardedToOrigin.HeadersConfig"
METRIC = "TargetTrackingScalingPolicyConfiguration.PredefinedMetricSpecification"
WEIGHTS = "RoutingConfig.AdditionalVersionWeights"
UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
STARTED = {"StartDate": "2020-01-01T00:00:00.000Z"}

EDITS: list[tuple[str, dict[str, Any], dict[str, Any], dict[str, Any]]] = [
    (
        "ApiGateway::Method",
        {"AuthorizationType": "AWS_IAM"},
        {"AuthorizationType": "COGNITO_USER_POOLS", "AuthorizerId": "z", "AuthorizationScopes": ["a"]},
        {"AuthorizerId": ABSENT, "AuthorizationScopes": []},
    ),
    (
        "ApiGateway::UsagePlan",
        {"Quota": {"Period": "DAY"}},
        {"Quota": {"Period": "MONTH", "Offset": 10}},
        {"Quota.Offset": 0},
    ),
    (
        "ApiGatewayV2::Api",
        {"CorsConfiguration": {"AllowOrigins": ["*"]}},
        {"CorsConfiguration": {"AllowOrigins": ["https://a.test"], "AllowCredentials": True}},
        {"CorsConfiguration.AllowCredentials": False},
    ),
    (
        "ApiGatewayV2::Integration",
        {"ConnectionType": "INTERNET"},
        {"ConnectionType": "VPC_LINK", "ConnectionId": "c"},
        {"ConnectionId": ABSENT},
    ),
    (
        "ApiGatewayV2::Route",
        {"AuthorizationType": "AWS_IAM"},
        {"AuthorizationType": "JWT", "AuthorizerId": "z", "AuthorizationScopes": ["a"]},
        {"AuthorizerId": ABSENT, "AuthorizationScopes": ABSENT},
    ),
    (
        "ApplicationAutoScaling::ScalingPolicy",
        nest(METRIC, {"PredefinedMetricType": "ECSServiceAverageCPUUtilization"}),
        nest(METRIC, {"PredefinedMetricType": "ALBRequestCountPerTarget", "ResourceLabel": "app/a"}),
        {f"{METRIC}.ResourceLabel": ABSENT},
    ),
    (
        "AppSync::GraphQLApi",
        {"AuthenticationType": "AWS_IAM"},
        {"AuthenticationType": "OPENID_CONNECT", "OpenIDConnectConfig": {"Issuer": "i"}},
        {"OpenIDConnectConfig": ABSENT},
    ),
    (
        "AutoScaling::AutoScalingGroup",
        {"MaxSize": "4"},
        {"MaxSize": 9, "MinSize": 1, "DesiredCapacity": 8},
        {"DesiredCapacity": 4},
    ),
    (
        "AutoScaling::AutoScalingGroup",
        {"MinSize": "2"},
        {"MaxSize": 9, "MinSize": 0, "DesiredCapacity": 0},
        {"DesiredCapacity": 2},
    ),
    (
        "AutoScaling::AutoScalingGroup",
        {"MaxSize": "8"},
        {"MaxSize": 9, "MinSize": 1, "DesiredCapacity": 8},
        {},
    ),
    (
        "CloudFront::Distribution",
        nest(BEHAVIOR, {"CachePolicyId": "p"}),
        nest(BEHAVIOR, {"MinTTL": 0, "ForwardedValues": {"QueryString": True}}),
        {f"{BEHAVIOR}.ForwardedValues": ABSENT, f"{BEHAVIOR}.MinTTL": ABSENT},
    ),
    (
        "CloudFront::Distribution",
        nest(CERTIFICATE, {"AcmCertificateArn": "a"}),
        nest(CERTIFICATE, {"CloudFrontDefaultCertificate": True}),
        {f"{CERTIFICATE}.CloudFrontDefaultCertificate": False},
    ),
    (
        "CloudFront::Distribution",
        nest(RESTRICTION, {"RestrictionType": "none"}),
        nest(RESTRICTION, {"RestrictionType": "blacklist", "Locations": ["DE"]}),
        {f"{RESTRICTION}.Locations": []},
    ),
    (
        "CloudFront::Distribution",
        nest(BEHAVIOR, {"AllowedMethods": ["GET", "HEAD"]}),
        nest(BEHAVIOR, {name: ["GET", "HEAD", "OPTIONS"] for name in ("AllowedMethods", "CachedMethods")}),
        {f"{BEHAVIOR}.CachedMethods": ["GET", "HEAD"]},
    ),
    (
        "CloudFront::CachePolicy",
        nest(HEADERS, {"HeaderBehavior": "none"}),
        nest(HEADERS, {"HeaderBehavior": "whitelist", "Headers": ["a"]}),
        {f"{HEADERS}.Headers": ABSENT},
    ),
    (
        "CloudTrail::Trail",
        {"IsMultiRegionTrail": True},
        {"IsMultiRegionTrail": False, "IncludeGlobalServiceEvents": False},
        {"IncludeGlobalServiceEvents": True},
    ),
    (
        "CloudWatch::Alarm",
        {"Statistic": "Sum"},
        {"Statistic": "", "ExtendedStatistic": "p99", "EvaluateLowSampleCountPercentile": "ignore"},
        {"ExtendedStatistic": ABSENT, "EvaluateLowSampleCountPercentile": ABSENT},
    ),
    (
        "CodeBuild::Project",
        {"Cache": {"Type": "NO_CACHE"}},
        {"Cache": {"Type": "S3", "Location": "b"}},
        {"Cache.Location": ABSENT},
    ),
    (
        "Cognito::UserPool",
        {"UserPoolTier": "LITE"},
        {"UserPoolTier": "PLUS", "UserPoolAddOns": {"AdvancedSecurityMode": "AUDIT"}},
        {"UserPoolAddOns": ABSENT},
    ),
    (
        "Cognito::UserPool",
        {"MfaConfiguration": "OFF"},
        {"MfaConfiguration": "ON", "EnabledMfas": ["SMS_MFA"]},
        {"EnabledMfas": []},
    ),
    (
        "Cognito::UserPool",
        {"EmailConfiguration": {"EmailSendingAccount": "COGNITO_DEFAULT"}},
        {"EmailConfiguration": {"EmailSendingAccount": "DEVELOPER", "From": "a@shop.test"}},
        {"EmailConfiguration.From": ABSENT},
    ),
    (
        "Cognito::UserPool",
        {"UserPoolTier": "LITE"},
        {"UserPoolTier": "ESSENTIALS", **nest(FACTORS, ["PASSWORD", "EMAIL_OTP"])},
        {FACTORS: ["PASSWORD"]},
    ),
    (
        "Cognito::UserPoolClient",
        {"CallbackURLs": ["https://a.test"]},
        {"CallbackURLs": ["https://b.test"], "DefaultRedirectURI": "https://b.test"},
        {"DefaultRedirectURI": ABSENT},
    ),
    (
        "DynamoDB::Table",
        {"ProvisionedThroughput": UNITS},
        {
            "ProvisionedThroughput": dict.fromkeys(UNITS, 0),
            "BillingMode": "PAY_PER_REQUEST",
            "OnDemandThroughput": {"MaxReadRequestUnits": 9},
        },
        {"BillingMode": "PROVISIONED", "OnDemandThroughput": ABSENT},
    ),
    (
        "DynamoDB::Table",
        {"BillingMode": "PAY_PER_REQUEST"},
        {"BillingMode": "PROVISIONED", "ProvisionedThroughput": UNITS},
        {"ProvisionedThroughput": ABSENT},
    ),
    ("EC2::Route", {"NatGatewayId": "nat-1"}, {"GatewayId": "igw-1"}, {"GatewayId": ABSENT}),
    (
        "ECR::Repository",
        {"ImageTagMutability": "IMMUTABLE"},
        {
            "ImageTagMutability": "MUTABLE_WITH_EXCLUSION",
            "ImageTagMutabilityExclusionFilters": [{"ImageTagMutabilityExclusionFilterValue": "a"}],
        },
        {"ImageTagMutabilityExclusionFilters": ABSENT},
    ),
    (
        "ECS::Cluster",
        {"CapacityProviders": ["FARGATE"]},
        {
            "CapacityProviders": ["FARGATE_SPOT"],
            "DefaultCapacityProviderStrategy": [{"CapacityProvider": "FARGATE_SPOT"}],
        },
        {"DefaultCapacityProviderStrategy": []},
    ),
    (
        "ECS::Cluster",
        nest(EXEC, {"Logging": "DEFAULT"}),
        nest(EXEC, {"Logging": "OVERRIDE", "LogConfiguration": {"S3BucketName": "b"}}),
        {f"{EXEC}.LogConfiguration": ABSENT},
    ),
    (
        "ECS::Service",
        {"DeploymentConfiguration": {"MaximumPercent": 100}},
        {"DeploymentConfiguration": {"MaximumPercent": 200}, "AvailabilityZoneRebalancing": "ENABLED"},
        {"AvailabilityZoneRebalancing": "DISABLED"},
    ),
    (
        "EFS::FileSystem",
        {"ThroughputMode": "elastic"},
        {"ThroughputMode": "provisioned", "ProvisionedThroughputInMibps": 5},
        {"ProvisionedThroughputInMibps": ABSENT},
    ),
    (
        "ElasticLoadBalancingV2::Listener",
        {"Protocol": "HTTP"},
        {"Protocol": "HTTPS", "SslPolicy": "p", "Certificates": [{"CertificateArn": "c"}]},
        {"SslPolicy": ABSENT, "Certificates": ABSENT},
    ),
    (
        "ElasticLoadBalancingV2::TargetGroup",
        {"HealthCheckProtocol": "TCP"},
        {"HealthCheckProtocol": "HTTP", "HealthCheckPath": "/a", "Matcher": {"HttpCode": "200"}},
        {"HealthCheckPath": ABSENT, "Matcher": ABSENT},
    ),
    (
        "ElasticLoadBalancingV2::TargetGroup",
        {"HealthCheckIntervalSeconds": 10},
        {"HealthCheckIntervalSeconds": 60, "HealthCheckTimeoutSeconds": 30},
        {"HealthCheckTimeoutSeconds": 9},
    ),
    (
        "Events::Connection",
        nest("AuthParameters.ApiKeyAuthParameters", {"ApiKeyName": "k", "ApiKeyValue": "v"}),
        nest("AuthParameters.BasicAuthParameters", {"Username": "u"}),
        {"AuthParameters.BasicAuthParameters": ABSENT},
    ),
    (
        "Kinesis::Stream",
        {"StreamModeDetails": {"StreamMode": "ON_DEMAND"}},
        {"StreamModeDetails": {"StreamMode": "PROVISIONED"}, "ShardCount": 4},
        {"ShardCount": ABSENT},
    ),
    (
        "KMS::Key",
        {"EnableKeyRotation": False},
        {"EnableKeyRotation": True, "RotationPeriodInDays": 365},
        {"RotationPeriodInDays": ABSENT},
    ),
    (
        "Lambda::Alias",
        {"FunctionVersion": "1"},
        {"FunctionVersion": "2", **nest(WEIGHTS, [{"FunctionVersion": "1", "FunctionWeight": 0.1}])},
        {WEIGHTS: []},
    ),
    (
        "Lambda::EventSourceMapping",
        {"MaximumBatchingWindowInSeconds": 0},
        {"MaximumBatchingWindowInSeconds": 5, "BatchSize": 50, "EventSourceArn": "arn:aws:sqs:r:1:q"},
        {"BatchSize": 10},
    ),
    (
        "Lambda::Function",
        {"LoggingConfig": {"LogFormat": "Text"}},
        {"LoggingConfig": {"LogFormat": "JSON", "SystemLogLevel": "INFO"}},
        {"LoggingConfig.SystemLogLevel": ABSENT},
    ),
    (
        "Lambda::Function",
        {"VpcConfig": {"SubnetIds": []}},
        {"VpcConfig": {"SubnetIds": ["subnet-1"]}, "FileSystemConfigs": [{"LocalMountPath": "/mnt/a"}]},
        {"FileSystemConfigs": []},
    ),
    (
        "Logs::SubscriptionFilter",
        {"DestinationArn": "arn:aws:lambda:r:1:function:f"},
        {"DestinationArn": "arn:aws:kinesis:r:1:stream/s", "RoleArn": "arn:aws:iam::1:role/r"},
        {"RoleArn": ABSENT},
    ),
    (
        "RDS::DBCluster",
        {"ServerlessV2ScalingConfiguration": {"MinCapacity": 0.5}},
        {"ServerlessV2ScalingConfiguration": {"MinCapacity": 0, "SecondsUntilAutoPause": 600}},
        {"ServerlessV2ScalingConfiguration.SecondsUntilAutoPause": ABSENT},
    ),
    (
        "RDS::DBInstance",
        {"StorageType": "gp2"},
        {"StorageType": "gp3", "Iops": 3000, "StorageThroughput": 125},
        {"Iops": ABSENT, "StorageThroughput": ABSENT},
    ),
    (
        "RDS::DBInstance",
        {"EnablePerformanceInsights": False},
        {
            "EnablePerformanceInsights": True,
            "PerformanceInsightsRetentionPeriod": 465,
            "DatabaseInsightsMode": "advanced",
        },
        {"PerformanceInsightsRetentionPeriod": ABSENT, "DatabaseInsightsMode": "standard"},
    ),
    (
        "Route53::RecordSet",
        {"ResourceRecords": ["192.0.2.1"], "TTL": "60"},
        {"AliasTarget": {"DNSName": "a."}},
        {"AliasTarget": ABSENT},
    ),
    (
        "S3::Bucket",
        nest("WebsiteConfiguration.IndexDocument", "index.html"),
        nest("WebsiteConfiguration.RedirectAllRequestsTo.HostName", "a"),
        {"WebsiteConfiguration.RedirectAllRequestsTo": ABSENT},
    ),
    ("Scheduler::Schedule", {"State": "ENABLED"}, {"State": "DISABLED", **STARTED}, {"StartDate": ABSENT}),
    (
        "Scheduler::Schedule",
        {"State": "ENABLED"},
        {"State": "DISABLED", "StartDate": "2999-01-01T00:00:00.000Z"},
        {},
    ),
    (
        "SQS::Queue",
        {"SqsManagedSseEnabled": True},
        {"SqsManagedSseEnabled": False, "KmsMasterKeyId": "k", "KmsDataKeyReusePeriodSeconds": 300},
        {"KmsMasterKeyId": "", "KmsDataKeyReusePeriodSeconds": ABSENT},
    ),
    (
        "SQS::Queue",
        {"KmsMasterKeyId": "k"},
        {"SqsManagedSseEnabled": True, "KmsMasterKeyId": ""},
        {"SqsManagedSseEnabled": False},
    ),
    (
        "SQS::Queue",
        {"RedriveAllowPolicy": {"redrivePermission": "denyAll"}},
        {"RedriveAllowPolicy": {"redrivePermission": "byQueue", "sourceQueueArns": ["q"]}},
        {"RedriveAllowPolicy.sourceQueueArns": ABSENT},
    ),
    (
        "StepFunctions::StateMachine",
        {"EncryptionConfiguration": {"Type": "AWS_OWNED_KEY"}},
        {"EncryptionConfiguration": {"Type": "CUSTOMER_MANAGED_KMS_KEY", "KmsKeyId": "k"}},
        {"EncryptionConfiguration.KmsKeyId": ABSENT},
    ),
    (
        "WAFv2::WebACL",
        nest("DefaultAction.Block.CustomResponse.ResponseCode", 404),
        nest("DefaultAction.Allow.CustomRequestHandling.InsertHeaders", [{"Name": "a", "Value": "b"}]),
        {"DefaultAction.Allow": ABSENT},
    ),
]
"""(type, template, live properties, the new value by dependent path)."""


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "template", "live", "expected"), EDITS, ids=[edit[0] for edit in EDITS])
def test_plan_shows_what_must_change_too(
    kind: str, template: dict[str, Any], live: dict[str, Any], expected: dict[str, Any]
) -> None:
    step = expect_step(plan_subject(f"AWS::{kind}", live, template=template))
    dependents = [item.to_dict() for change in step.changes for item in change.dependents]
    assert {item["path"]: item.get("to", ABSENT) for item in dependents} == expected


def test_value_that_aws_chooses_is_announced_but_not_written() -> None:
    indexes = [{"IndexName": "i", "ProvisionedThroughput": UNITS}]
    live = {"BillingMode": "PROVISIONED", "GlobalSecondaryIndexes": indexes}
    resolved = expect_resolved(
        plan_subject("AWS::DynamoDB::Table", live, template={"BillingMode": "PAY_PER_REQUEST"})
    )
    (dependent,) = resolved.step.changes[0].dependents
    assert (
        dependent.description
        == "also changes GlobalSecondaryIndexes, because AWS derives it from BillingMode"
    )
    complete = add_dependents("AWS::DynamoDB::Table", resolved.desired, live)
    assert complete.desired.values["GlobalSecondaryIndexes"] == indexes
    assert "GlobalSecondaryIndexes" not in complete.expected


def test_removal_shows_its_dependents() -> None:
    live = {"FilterPolicy": {"a": ["b"]}, "FilterPolicyScope": "MessageBody"}
    (dependent,) = list_removals("AWS::SNS::Subscription", live)["FilterPolicy"].dependents
    assert dependent.path == "FilterPolicyScope"


@pytest.mark.parametrize(
    ("kind", "parent", "live", "removed", "expected"),
    [
        (
            "StepFunctions::StateMachine",
            "LoggingConfiguration",
            {"Level": "ALL", "Destinations": [{"CloudWatchLogsLogGroup": {"LogGroupArn": "a"}}]},
            "Destinations",
            {"Level": "OFF"},
        ),
        (
            "ECS::Service",
            "DeploymentConfiguration.Alarms",
            {"AlarmNames": ["a"], "Enable": True, "Rollback": True},
            "AlarmNames",
            {"Enable": False, "Rollback": False},
        ),
    ],
)
def test_feature_is_disabled_with_its_last_destination(
    kind: str, parent: str, live: dict[str, Any], removed: str, expected: dict[str, Any]
) -> None:
    values = nest(parent, live | {removed: []})
    desired = DesiredProperties(values=values, drifted=frozenset(values))
    complete = add_dependents(f"AWS::{kind}", desired, nest(parent, live))
    assert complete.desired.values == nest(parent, {removed: [], **expected})


@pytest.mark.parametrize(
    ("kind", "path", "declared", "live"),
    [
        ("WAFv2::WebACL", "DefaultAction", {"Block": {}}, {"Allow": {}}),
        (
            "S3::Bucket",
            "LoggingConfiguration.TargetObjectKeyFormat",
            {"SimplePrefix": {}},
            {"PartitionedPrefix": {"PartitionDateSource": "EventTime"}},
        ),
    ],
)
def test_restored_variant_replaces_the_other_without_a_capture(
    kind: str, path: str, declared: dict[str, Any], live: dict[str, Any]
) -> None:
    resolved = expect_resolved(plan_subject(f"AWS::{kind}", nest(path, live), template=nest(path, declared)))
    assert resolved.desired.values == nest(path, declared)


CLIENT = "AWS::Cognito::UserPoolClient"


@pytest.mark.parametrize("is_captured", [True, False])
@pytest.mark.parametrize(("declared", "unit"), [({}, "days"), ({"RefreshToken": "hours"}, "hours")])
def test_token_validity_is_reverted_with_its_unit(
    declared: dict[str, str], unit: str, is_captured: bool
) -> None:
    template: dict[str, Any] = {
        "RefreshTokenValidity": 90,
        **({"TokenValidityUnits": declared} if declared else {}),
    }
    observed = template | {"TokenValidityUnits": declared} if is_captured else None
    live = {"RefreshTokenValidity": 43200, "TokenValidityUnits": {"RefreshToken": "minutes"}}
    reverted = expect_resolved(
        plan_subject(CLIENT, live, template=template, observed=observed)
    ).desired.values
    assert reverted == {"RefreshTokenValidity": 90, "TokenValidityUnits": {"RefreshToken": unit}}
    assert plan_subject(CLIENT, reverted, template=template, observed=observed) == (None, [])


def test_token_validity_is_reset_when_its_unit_is_removed() -> None:
    live = {"IdTokenValidity": 60, "TokenValidityUnits": {"IdToken": "minutes"}}
    desired = DesiredProperties(values={"IdTokenValidity": 60}, drifted=frozenset({"TokenValidityUnits"}))
    assert add_dependents(CLIENT, desired, live).desired.values == {"IdTokenValidity": 1}
