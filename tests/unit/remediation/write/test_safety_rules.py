"""A type's refusals, warnings and checks apply whether a service API or Cloud Control writes."""

from collections.abc import Iterator
from itertools import product
from typing import Any, Final

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.safeguards.declared_warnings import list_data_losses, list_warnings
from driftwarden.remediation.safeguards.preconditions import find_blockers
from driftwarden.remediation.write import update as update_module
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.writes import apply_update
from driftwarden.resources.registry import list_types
from driftwarden.resources.spec.warnings import DeclaredWarning, RevertWarning, list_cases, select_case
from tests.support.reverts.unsafe_updates import Stubs, UnsafeUpdate, nest
from tests.support.scanners import make_record

both_apis = pytest.mark.parametrize("api", ["sdk", "cc-api"])

SAMPLES: Final[tuple[Any, ...]] = (
    *("a", "", 1, 7, True, False, [], ["a"], {}, {"Enabled": True}, {"Enabled": False}),
    *("NONE", "DISABLED", "REPLICATING", "terminate", "PROVISIONED", "INACTIVE", "OFF", "HTTP", "b"),
    *("Advanced", "Standard", "SecureString", "dedicated", "PUBLIC_READ", "optional", "Inactive", "Active"),
    *([{"Key": "deletion_protection.enabled", "Value": value}] for value in ("true", "false")),
    *([{"IndexName": "i", "KeySchema": [{"AttributeName": name}]}] for name in "ab"),
    [{"Region": "eu-west-1"}],
    [{"Id": "a"}],
    [{"FunctionARN": "a", "LambdaFunctionARN": "a", "HeaderName": "a"}],
    {"Webhook": True},
    *("HDD", "COGNITO_USER_POOLS", "AUTOMATIC", "valkey", "Enabled", "AllData", "AllEvents"),
    [{"Key": "secondary_ips.auto_assigned.per_subnet", "Value": "2"}],
    {"ObjectLockEnabled": "Enabled"},
    {"Webhook": True, "ScopeConfiguration": {"Name": "a"}},
    {"Rule": {"DefaultRetention": {"Mode": "COMPLIANCE"}}},
    *("none", "never", "Disabled", "Suspended"),
    *("DUAL", 0, {"TTL": 1}, {"TTL": 2}),
    *({"StreamViewType": "KEYS_ONLY"}, {"SSEEnabled": True}, {"KeyId": "k", "KmsKeyId": "k"}),
    *({"Filters": ["a"]}, {"SubnetIds": ["a"]}),
    {"IdleTimeout": 60},
    *(["EDGE"], ["PRIVATE"], "dualstack"),
    {"Type": "MOCK"},
    {"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]},
    {"Rules": [{"ObjectOwnership": "ObjectWriter"}]},
    {"Rules": [{"Status": "Enabled", "ExpirationInDays": 1}]},
    {"QueueConfigurations": [{"Queue": "q", "Event": "e"}]},
    *([{"LifecycleHookName": "h"}], [{"LifecycleHookName": "h", "RoleARN": "r"}]),
)
"""Values among which every conditional rule finds a (desired, live) pair that triggers it."""


def iter_rules(name: str) -> Iterator[Any]:
    for spec in list_types():
        for path, prop in spec.properties.items():
            cases = list_cases(getattr(prop, name))
            for position, case in enumerate(cases):
                yield pytest.param(spec.name, path, case, cases, id=f"{spec.name} {path} {position}")


def place(path: str, value: Any) -> Any:
    """Return properties with a value at a dotted path, which may lead through a list."""
    parent, _, field = path.partition(".*.")
    return nest(parent, [{"Id": "a", field: value}] if field else value)


def build_trigger(
    path: str, rule: RevertWarning, cases: DeclaredWarning
) -> tuple[DesiredProperties, dict[str, Any]]:
    for desired, live in product(SAMPLES, repeat=2):
        try:
            triggered = desired != live and select_case(cases, desired, live) is rule
        except AttributeError, LookupError, TypeError, ValueError:
            continue  # The sample does not have this property's shape.
        if triggered:
            values = place(path, desired)
            return DesiredProperties(values=values, drifted=frozenset(values)), place(path, live)
    pytest.fail("add values that trigger this rule to SAMPLES")


@pytest.mark.parametrize(("kind", "path", "rule", "cases"), list(iter_rules("warn")))
def test_warning_is_shown_for_both_apis(
    kind: str, path: str, rule: RevertWarning, cases: DeclaredWarning
) -> None:
    trigger = build_trigger(path, rule, cases)
    for record in (
        make_record(kind, physical_id="id", provisioned_by="sdk"),
        make_record(kind, physical_id="id", provisioned_by="cc-api"),
    ):
        assert rule.text in [warning.text for warning in list_warnings(record, *trigger)]
        assert (rule.text in list_data_losses(record, *trigger)) is rule.loses_data


@pytest.mark.parametrize(("kind", "path", "rule", "cases"), list(iter_rules("refuse")))
def test_refusal_blocks_both_apis(kind: str, path: str, rule: RevertWarning, cases: DeclaredWarning) -> None:
    sdk, cloud_control = (
        find_blockers(
            make_record(kind, physical_id="id", provisioned_by=api),
            *build_trigger(path, rule, cases),
            ComparisonContext(region="eu-central-1", account_id=None, siblings={}),
        )
        for api in ("sdk", "cc-api")
    )
    name = path.partition(".")[0]
    assert cloud_control[name] == sdk[name]


PENDING: Final = {"PendingModifiedValues": {"EngineVersion": "17.2"}}
UNITS: Final = {"ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}}
REPLICATION: Final = {"ReplicationConfiguration": {"Role": "r"}}
SPACED_TAG: Final = {"Tags": [{"Key": "Cost Center", "Value": "7"}]}
LARGE_POLICY: Final = {"Policies": [{"PolicyName": "p", "PolicyDocument": {"Id": "x" * 10240}}]}
SERVICE_ARN: Final = "arn:aws:ecs:eu-central-1:123456789012:service/shop/web"
UNSAFE: Final = (
    *(
        UnsafeUpdate(f"{name}::DBInstance", "pending", {"DBInstanceClass": "small"}, PENDING)
        for name in ("RDS", "DocDB", "Neptune")
    ),
    *(
        UnsafeUpdate(f"{name}::DBCluster", "pending", {"EngineVersion": "9"}, PENDING)
        for name in ("RDS", "DocDB", "Neptune")
    ),
    UnsafeUpdate(
        "RDS::DBInstance", "its cluster", {"DeletionProtection": True}, {"DBClusterIdentifier": "c"}
    ),
    *(
        UnsafeUpdate(f"{name}::DBCluster", "is stopped", {"DeletionProtection": True}, {"Status": "stopped"})
        for name in ("RDS", "DocDB", "Neptune")
    ),
    UnsafeUpdate(
        "CloudTrail::Trail",
        "but log none",
        {"InsightSelectors": [{"InsightType": "t", "EventCategories": ["Data"]}]},
    ),
    UnsafeUpdate(
        "ElasticLoadBalancingV2::Listener", "trust store", {"MutualAuthentication": {"Mode": "verify"}}
    ),
    UnsafeUpdate(
        "Events::EventBus",
        "dead-letter",
        {"DeadLetterConfig": {"Arn": ""}, "Description": "d"},
        live={"DeadLetterConfig": {"Arn": "q"}},
    ),
    UnsafeUpdate(
        "KMS::Key", "stays disabled", {"EnableKeyRotation": True, "Enabled": False}, live={"Enabled": False}
    ),
    UnsafeUpdate("Scheduler::Schedule", "in the past", {"EndDate": "2020-01-01T00:00:00Z"}),
    UnsafeUpdate(
        "ECS::Cluster", "uses it", {"CapacityProviders": ["a"]}, live={"CapacityProviders": ["a", "b"]}
    ),
    UnsafeUpdate("ElastiCache::CacheCluster", "pending", {"SnapshotRetentionLimit": 1}, PENDING),
    UnsafeUpdate(
        "ApiGateway::Authorizer", "IdentitySource", {"AuthorizerResultTtlInSeconds": 60, "Type": "REQUEST"}
    ),
    UnsafeUpdate(
        "EC2::Instance",
        "a space",
        {"MetadataOptions": {"InstanceMetadataTags": "enabled"}, **SPACED_TAG},
        live=SPACED_TAG,
    ),
    *(UnsafeUpdate(f"IAM::{kind}", "quota", LARGE_POLICY) for kind in ("Group", "Role", "User")),
    UnsafeUpdate("ApiGatewayV2::Stage", "has AutoDeploy", {"DeploymentId": "d", "AutoDeploy": True}),
    UnsafeUpdate("AutoScaling::AutoScalingGroup", "undo that scaling", {"DesiredCapacity": 1}),
    UnsafeUpdate("CloudWatch::Alarm", "target tracking", {"Threshold": 1}, physical_id="TargetTracking-a"),
    UnsafeUpdate("Cognito::UserPool", "second factors", {"EnabledMfas": ["SMS_MFA"]}),
    UnsafeUpdate("DynamoDB::GlobalTable", "do that manually", {"Replicas": [{"Region": "eu-west-1"}]}),
    UnsafeUpdate("DynamoDB::Table", "Auto Scaling", UNITS),
    UnsafeUpdate(
        "DynamoDB::Table",
        "index/i",
        {"GlobalSecondaryIndexes": [{"IndexName": "i", **UNITS}]},
        live={"GlobalSecondaryIndexes": [{"IndexName": "i"}]},
    ),
    UnsafeUpdate(
        "EC2::Route",
        "propagates",
        {"GatewayId": "g"},
        {"Origin": "EnableVgwRoutePropagation"},
        live={"GatewayId": "other"},
    ),
    UnsafeUpdate("EC2::SecurityGroup", "no egress", {"SecurityGroupEgress": []}),
    UnsafeUpdate("EC2::SecurityGroupEgress", "the kind", {"CidrIp": "10.0.0.0/8"}, live={"CidrIpv6": "::/0"}),
    UnsafeUpdate(
        "EC2::SecurityGroupIngress", "the kind", {"CidrIp": "10.0.0.0/8"}, live={"CidrIpv6": "::/0"}
    ),
    UnsafeUpdate("ECS::Service", "Auto Scaling", {"DesiredCount": 1}, {"serviceArn": SERVICE_ARN}),
    UnsafeUpdate(
        "ElasticLoadBalancingV2::LoadBalancer",
        "static IP",
        {"Subnets": ["s"]},
        {"AvailabilityZones": [{"LoadBalancerAddresses": [{"AllocationId": "a"}]}]},
    ),
    UnsafeUpdate("ElasticLoadBalancingV2::TargetGroup", "no targets", {"Targets": [{"Id": "i"}]}),
    UnsafeUpdate("Events::Rule", "managed by", {"Targets": [{"Id": "t"}]}, {"ManagedBy": "schemas"}),
    UnsafeUpdate("Events::Rule", "needs an event pattern", {"Description": "d"}),
    UnsafeUpdate("IAM::ManagedPolicy", "permissions boundary", {"Roles": ["r"]}),
    UnsafeUpdate(
        "S3::Bucket",
        "cannot be suspended",
        {"VersioningConfiguration": {"Status": "Suspended"}, **REPLICATION},
        live=REPLICATION,
    ),
    UnsafeUpdate("SSM::Parameter", "SecureString", {"Description": "d"}, {"Type": "SecureString"}),
    UnsafeUpdate(
        "StepFunctions::StateMachine", "not be decrypted", {"TracingConfiguration": {"Enabled": True}}
    ),
    UnsafeUpdate(
        "SecretsManager::Secret",
        "KMS key",
        {"ReplicaRegions": [{"Region": "r", "KmsKeyId": "a"}]},
        live={"ReplicaRegions": [{"Region": "r", "KmsKeyId": "b"}]},
    ),
)


def test_every_type_with_a_check_has_a_case() -> None:
    checked = {spec.name for spec in list_types() if any(getattr(w, "check", None) for w in spec.writes)}
    # The cases of these checks are in `tests/cases/reverts`.
    elsewhere = {
        "AWS::CloudFront::Distribution",
        "AWS::CodeBuild::Project",
        "AWS::EC2::EIP",
        "AWS::EC2::NetworkAclEntry",
        "AWS::EC2::Subnet",
        "AWS::Lambda::Function",
        "AWS::Route53::RecordSet",
    }
    assert checked == {f"AWS::{case.kind}" for case in UNSAFE} | elsewhere


@both_apis
@pytest.mark.parametrize("case", UNSAFE, ids=lambda case: f"{case.kind} {case.message}")
def test_check_prevents_the_write(
    case: UnsafeUpdate, api: str, requests: Stubs, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls, responses = requests
    responses["DescribeScalableTargets"] = {"ScalableTargets": [{}]}
    responses["DescribePolicies"] = {"ScalingPolicies": [{}]}
    responses["ListServices"] = {"serviceArns": [SERVICE_ARN]}
    responses["DescribeServices"] = {"services": [{"capacityProviderStrategy": [{"capacityProvider": "b"}]}]}
    monkeypatch.setattr(update_module, "refresh_main_response", lambda c: c.responses.update(main=case.main))
    with pytest.raises(UpdateFailed, match=case.message):
        apply_update(case.build(api))
    assert all(operation.startswith(("Describe", "List")) for operation, _ in calls)


@pytest.mark.parametrize(
    ("response", "message"), [({"DBInstances": [PENDING]}, "pending"), ({}, "cannot check")]
)
def test_any_cloud_control_update_checks_for_pending_changes(
    requests: Stubs, response: dict[str, Any], message: str
) -> None:
    calls, responses = requests
    responses["DescribeDBInstances"] = response
    with pytest.raises(UpdateFailed, match=message):
        apply_update(UnsafeUpdate("RDS::DBInstance", message, {"CopyTagsToSnapshot": True}).build("cc-api"))
    assert [operation for operation, _ in calls] == ["DescribeDBInstances"]


def test_check_finds_a_service_by_its_cloud_control_identifier(requests: Stubs) -> None:
    calls, responses = requests
    service = {"serviceName": "web", "status": "ACTIVE", "deploymentController": {"type": "CODE_DEPLOY"}}
    responses["DescribeServices"] = {"services": [service]}
    case = UnsafeUpdate(
        "ECS::Service", "CODE_DEPLOY", {"TaskDefinition": "t"}, physical_id=f"{SERVICE_ARN}|shop"
    )
    with pytest.raises(UpdateFailed, match=case.message):
        apply_update(case.build("cc-api"))
    assert (calls[0][1]["cluster"], calls[0][1]["services"]) == ("shop", [SERVICE_ARN])
