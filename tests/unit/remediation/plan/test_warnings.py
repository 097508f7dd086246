"""Conditional revert warnings appear only for the changes that they describe."""

from itertools import product
from typing import Any, Final

import pytest

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.remediation.safeguards.declared_warnings import list_data_losses
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.resources.registry import get_declaration, list_types
from driftwarden.resources.spec.warnings import RevertWarning, always, list_cases, select_case

CONDITIONAL: Final = {
    f"{spec.name} {path} {position}": case
    for spec in list_types()
    for path, prop in spec.properties.items()
    for position, case in enumerate(list_cases(prop.warn))
    if case.when is not always
}
VALUES: Final[tuple[Any, ...]] = (
    ABSENT,
    "",
    [],
    {},
    True,
    False,
    0,
    1,
    7,
    "a",
    "NONE",
    {"Enabled": True},
    {"Enabled": False},
)
OFF: Final = {"Key": "deletion_protection.enabled", "Value": "false"}
ON: Final = {**OFF, "Value": "true"}

LIFECYCLE: Final = "AWS::S3::Bucket LifecycleConfiguration"
INGRESS: Final = "AWS::EC2::SecurityGroup SecurityGroupIngress"
SSH: Final = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22}


def make_expiry(days: Any, **fields: Any) -> dict[str, Any]:
    return {"Rules": [{"Status": "Enabled", "ExpirationInDays": days, **fields}]}


def make_expiry_date(date: str) -> dict[str, Any]:
    return {"Rules": [{"Status": "Enabled", "ExpirationDate": date}]}


def make_idle_timeout(seconds: int) -> dict[str, str]:
    return {"Key": "idle_timeout.timeout_seconds", "Value": str(seconds)}


def warns(prop: str, recorded: Any, live: Any) -> bool:
    name, _, path = prop.partition(" ")
    spec = get_declaration(name)
    assert spec is not None
    return select_case(spec.properties[path].warn, recorded, live) is not None


def evaluate_pairs(warning: RevertWarning) -> dict[tuple[int, int], bool]:
    """Evaluate a warning for each pair of sample values that it accepts."""
    results = {}
    for (n, desired), (m, live) in product(enumerate(VALUES), repeat=2):
        try:
            results[n, m] = warning.is_triggered_by(desired, live)
        except AttributeError, KeyError, TypeError, ValueError:
            continue  # The sample has the wrong shape for this property.
    return results


@pytest.mark.parametrize("prop", sorted(CONDITIONAL))
def test_conditional_warning_does_not_apply_to_every_change(prop: str) -> None:
    results = evaluate_pairs(CONDITIONAL[prop])
    assert not any(raised for (desired, live), raised in results.items() if desired == live)
    assert not all(raised for (desired, live), raised in results.items() if desired != live)


@pytest.mark.parametrize(
    ("prop", "recorded", "live"),
    [
        (
            "AWS::ElasticLoadBalancingV2::LoadBalancer LoadBalancerAttributes",
            [OFF, make_idle_timeout(60)],
            [OFF, make_idle_timeout(9)],
        ),
        ("AWS::ElasticLoadBalancingV2::LoadBalancer Subnets", ["a", "b"], ["a"]),
        ("AWS::ElasticLoadBalancingV2::TargetGroup Targets", [{"Id": "a"}, {"Id": "b"}], [{"Id": "a"}]),
        ("AWS::AutoScaling::AutoScalingGroup TargetGroupARNs", ["a", "b"], ["b"]),
        ("AWS::Route53::HostedZone VPCs", [{"VPCId": "a"}, {"VPCId": "b"}], [{"VPCId": "a"}]),
        ("AWS::RDS::DBInstance EnableCloudwatchLogsExports", ["audit", "error"], ["audit"]),
        ("AWS::DynamoDB::Table DeletionProtectionEnabled", False, ABSENT),
        ("AWS::DynamoDB::Table TimeToLiveSpecification", {"Enabled": False}, {"Enabled": True}),
        ("AWS::Cognito::UserPool MfaConfiguration", "OPTIONAL", "OFF"),
        ("AWS::Events::Rule State", "ENABLED", "ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS"),
        ("AWS::RDS::DBCluster BacktrackWindow", 3600, ABSENT),
        ("AWS::IAM::Role PermissionsBoundary", "", ABSENT),
        ("AWS::CodeBuild::Project Triggers", {"Webhook": False}, ABSENT),
        ("AWS::EMR::Cluster AutoTerminationPolicy", {"IdleTimeout": 900}, {"IdleTimeout": 600}),
        (LIFECYCLE, make_expiry("365"), make_expiry(1, Filter={"Prefix": ""})),
        (LIFECYCLE, make_expiry(30, Prefix="logs/"), make_expiry(30)),
        (LIFECYCLE, make_expiry(1, Status="Disabled"), ABSENT),
        (LIFECYCLE, make_expiry_date("2035-01-01T00:00:00Z"), make_expiry_date("2030-01-01T00:00:00.000Z")),
        (INGRESS, [], [SSH | {"CidrIpv6": "::/0"}]),
    ],
)
def test_harmless_change_has_no_warning(prop: str, recorded: Any, live: Any) -> None:
    assert not warns(prop, recorded, live)


@pytest.mark.parametrize(
    ("prop", "recorded", "live"),
    [
        (
            "AWS::ElasticLoadBalancingV2::LoadBalancer LoadBalancerAttributes",
            [OFF, make_idle_timeout(60)],
            [ON, make_idle_timeout(60)],
        ),
        ("AWS::ElasticLoadBalancingV2::LoadBalancer Subnets", ["a"], ["a", "b"]),
        ("AWS::RDS::DBInstance EnableCloudwatchLogsExports", ["audit"], ["audit", "error"]),
        ("AWS::DynamoDB::Table DeletionProtectionEnabled", False, True),
        ("AWS::DynamoDB::Table TimeToLiveSpecification", {"Enabled": True}, {"Enabled": False}),
        ("AWS::Cognito::UserPool MfaConfiguration", "OPTIONAL", "ON"),
        ("AWS::Lambda::Function ReservedConcurrentExecutions", 5, 0),
        ("AWS::Lambda::Function ReservedConcurrentExecutions", 0, 5),
        ("AWS::ECR::Repository LifecyclePolicy", {"LifecyclePolicyText": "a"}, {"LifecyclePolicyText": "b"}),
        ("AWS::IAM::Role PermissionsBoundary", ABSENT, "arn:aws:iam::aws:policy/PowerUserAccess"),
        ("AWS::CodeBuild::Project Triggers", {"Webhook": False}, {"Webhook": True}),
        ("AWS::EMR::Cluster AutoTerminationPolicy", {"IdleTimeout": 600}, ABSENT),
        (LIFECYCLE, make_expiry(365), make_expiry(1, Filter={"Prefix": "logs/"})),
        (LIFECYCLE, make_expiry(365), make_expiry(1, Status="Disabled")),
        (LIFECYCLE, make_expiry(365, NoncurrentVersionExpirationInDays=7), make_expiry(1)),
        (LIFECYCLE, make_expiry_date("2030-01-01T00:00:00Z"), make_expiry_date("2035-01-01T00:00:00.000Z")),
        (INGRESS, [], [SSH | {"CidrIp": "10.0.0.0/8"}]),
    ],
)
def test_risky_change_has_a_warning(prop: str, recorded: Any, live: Any) -> None:
    assert warns(prop, recorded, live)


@pytest.mark.parametrize(
    ("type_name", "path"),
    [
        ("AWS::Logs::LogGroup", "RetentionInDays"),
        ("AWS::RDS::DBInstance", "OptionGroupName"),
        ("AWS::SNS::Topic", "ArchivePolicy"),
    ],
)
def test_destructive_update_counts_as_data_loss(type_name: str, path: str) -> None:
    record = ResourceState(logical_id="R", resource_type=type_name, physical_id="r", properties={})
    desired = DesiredProperties(
        values={} if path == "ArchivePolicy" else {path: 1}, drifted=frozenset({path})
    )
    assert list_data_losses(record, desired, {path: 30})


@pytest.mark.parametrize("resource_type", ["AWS::ApiGateway::Stage", "AWS::ApiGatewayV2::Stage"])
@pytest.mark.parametrize(("desired", "is_refused"), [(ABSENT, True), ("", True), ("abc123", False)])
def test_stage_must_keep_a_deployment(resource_type: str, desired: Any, is_refused: bool) -> None:
    spec = get_declaration(resource_type)
    assert spec is not None
    refusal = spec.properties["DeploymentId"].refuse
    assert isinstance(refusal, RevertWarning)
    assert refusal.when(desired, "def456") is is_refused
