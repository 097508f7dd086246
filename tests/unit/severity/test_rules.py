"""Built-in severity rules for property changes."""

from typing import Any

import pytest
from pydantic import TypeAdapter

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT
from driftwarden.core.severity import Severity, SeverityLevel, Wording
from driftwarden.core.stored_dataclasses import StoredSeverity
from driftwarden.severity.catalog import list_severities
from driftwarden.severity.classify import StackClassifier, classify_change
from driftwarden.severity.rule import build_severity
from driftwarden.severity.rules import RULES

PUBLIC_TCP = {"IpProtocol": "tcp", "CidrIp": "0.0.0.0/0"}
BUCKET_ARN = "arn:aws:s3:::shop/*"


def classify(kind: str, path: tuple[Any, ...], state: Any, aws: Any, **more: Any) -> Severity:
    return classify_change(Difference(path=path, expected=state, live=aws), f"AWS::{kind}", **more)


def get_rule_and_level(kind: str, path: tuple[Any, ...], state: Any, aws: Any) -> tuple[str, str]:
    result = classify(kind, path, state, aws)
    return result.rule, result.level.value


WEAKENING_CASES = [
    ("S3::Bucket", "VersioningConfiguration.Status", "Enabled", "Suspended", "D-VERS", "high"),
    ("S3::Bucket", "PublicAccessBlockConfiguration.BlockPublicAcls", True, False, "P-PAB", "high"),
    ("CloudTrail::Trail", "IsLogging", True, False, "L-TRAIL", "critical"),
    ("RDS::DBInstance", "PubliclyAccessible", False, True, "P-RDS", "critical"),
    ("RDS::DBInstance", "DeletionProtection", True, False, "D-DEL", "high"),
    ("RDS::DBInstance", "BackupRetentionPeriod", 7, 0, "D-BACKUP", "high"),
    ("RDS::DBInstance", "BackupRetentionPeriod", 7, 3, "D-BACKUP", "medium"),
    ("DynamoDB::Table", "DeletionProtectionEnabled", True, False, "D-DEL", "high"),
    ("Lambda::Url", "AuthType", "AWS_IAM", "NONE", "P-LURL", "critical"),
    ("Lambda::Function", "Runtime", "python3.13", "python3.9", "B-CODE", "high"),
    ("Lambda::Function", "Timeout", 3, 30, "B-TUNE", "medium"),
    ("Lambda::Function", "Environment.Variables.MODE", "a", "b", "B-ENV", "medium"),
    ("Lambda::Function", "Environment.Variables.DATABASE_URL", "*** (#1)", "*** (#2)", "B-ENV", "high"),
    ("ApiGateway::Method", "AuthorizationType", "AWS_IAM", "NONE", "P-API-AUTH", "critical"),
    ("ElasticLoadBalancingV2::LoadBalancer", "Scheme", "internal", "internet-facing", "P-LB", "high"),
    ("ElasticLoadBalancingV2::Listener", "Protocol", "HTTPS", "HTTP", "E-TLS-OFF", "high"),
    (
        "ElasticLoadBalancingV2::Listener",
        "SslPolicy",
        "ELBSecurityPolicy-TLS13-1-2-2021-06",
        "ELBSecurityPolicy-TLS-1-0-2015-04",
        "E-TLS-LOW",
        "high",
    ),
    ("KMS::Key", "EnableKeyRotation", True, False, "E-KMS-ROT", "high"),
    ("KMS::Key", "Enabled", True, False, "E-KMS-OFF", "high"),
    ("SQS::Queue", "KmsMasterKeyId", "alias/shop", "alias/aws/sqs", "E-KEY-AWS", "high"),
    ("Events::Rule", "State", "ENABLED", "DISABLED", "B-SCHED", "high"),
    ("ECS::Service", "DesiredCount", 4, 0, "B-ZERO", "high"),
    ("ECS::Service", "EnableExecuteCommand", False, True, "B-EXEC", "high"),
    ("Cognito::UserPool", "MfaConfiguration", "ON", "OFF", "I-MFA", "high"),
    ("CloudWatch::Alarm", "ActionsEnabled", True, False, "L-ALARM-OFF", "high"),
    ("WAFv2::WebACL", "DefaultAction", {"Block": {}}, {"Allow": {}}, "P-WAF-RULE", "high"),
    ("GuardDuty::Detector", "Enable", True, False, "L-GD", "critical"),
    ("Logs::LogGroup", "RetentionInDays", 365, 30, "L-RET", "medium"),
    ("SQS::Queue", "Tags", [{"Key": "a", "Value": "b"}], [], "C-TEXT", "low"),
    ("EC2::SecurityGroup", "GroupDescription", "a", "b", "C-TEXT", "low"),
    ("SQS::Queue", "VisibilityTimeout", 30, 31, "G5", "medium"),
]


@pytest.mark.parametrize(("kind", "path", "state", "aws", "rule", "level"), WEAKENING_CASES, ids=str)
def test_weakened_setting_has_expected_severity(
    kind: str, path: str, state: Any, aws: Any, rule: str, level: str
) -> None:
    assert get_rule_and_level(kind, tuple(path.split(".")), state, aws) == (rule, level)


# Reversing these changes matches a rule too, so the result is not "stricter than the template".
UNDIRECTED_RULES = ("B-CODE", "B-TUNE", "B-ENV", "C-TEXT", "G5", "E-KEY-AWS")
UNRANKED_RULES = ("B-ENGINE", "B-SCHED", "B-ZERO", "E-KMS-OFF")
REVERSIBLE_CASES = [row for row in WEAKENING_CASES if row[4] not in (*UNDIRECTED_RULES, *UNRANKED_RULES)]


@pytest.mark.parametrize(("kind", "path", "state", "aws", "rule", "level"), REVERSIBLE_CASES, ids=str)
def test_reverse_change_is_low(kind: str, path: str, state: Any, aws: Any, rule: str, level: str) -> None:
    result = classify(kind, tuple(path.split(".")), aws, state)
    assert result.level is SeverityLevel.LOW
    assert result.reason.startswith("stricter than the template: ")


@pytest.mark.parametrize("resource_type", ["AWS::Logs::LogGroup", "Custom::LogRetention"])
@pytest.mark.parametrize(
    ("expected", "live", "level", "reason"),
    [
        (365, 1, "high", "older logs are deleted"),
        (365, 7, "high", "older logs are deleted"),
        (ABSENT, 1, "high", "older logs are deleted"),
        (365, 14, "medium", "older logs are deleted"),
        (ABSENT, 30, "medium", "older logs are deleted"),
        (0, 3653, "medium", "older logs are deleted"),
        ("***", 30, "medium", "older logs are deleted"),
        (30, 0, "medium", "logs no longer expire"),
        (30, ABSENT, "medium", "logs no longer expire"),
        (1, 365, "low", "stricter than the template"),
    ],
    ids=str,
)
def test_log_retention_says_whether_logs_are_deleted(
    resource_type: str, expected: Any, live: Any, level: str, reason: str
) -> None:
    severity = classify_change(
        Difference(path=("RetentionInDays",), expected=expected, live=live), resource_type
    )

    assert (severity.level, severity.reason.partition(":")[0]) == (level, reason)


def build_throttling(**limits: int) -> list[dict[str, Any]]:
    return [{"HttpMethod": "*", "ResourcePath": "/*", **limits}]


@pytest.mark.parametrize(
    ("kind", "path", "state", "aws", "rule"),
    [
        ("Logs::LogGroup", "RetentionInDays", 365, 1, "L-RET-CUT"),
        ("Logs::LogGroup", "RetentionInDays", 0, 1, "L-RET-CUT"),
        ("CloudWatch::Alarm", "Threshold", "0.1", 5.0, "B-SIZE"),
        ("CloudWatch::Alarm", "Threshold", 0, 1e6, "B-SIZE"),
        ("Lambda::Function", "Timeout", 900, 1, "B-SIZE"),
        ("Lambda::Function", "Environment.Variables.POOL_SIZE", "20", "0", "B-ZERO"),
        ("Lambda::Function", "ReservedConcurrentExecutions", ABSENT, 0, "B-ZERO"),
        ("AutoScaling::AutoScalingGroup", "MaxSize", "***", "0", "B-ZERO"),
        ("AutoScaling::AutoScalingGroup", "DesiredCapacity", "1", "0", "B-ZERO"),
        ("SQS::Queue", "RedrivePolicy", '{"maxReceiveCount": 3}', '{"maxReceiveCount": 1000}', "B-SIZE"),
        ("Route53::RecordSet", "Weight", 100, 0, "B-ZERO"),
        ("SQS::Queue", "MaximumMessageSize", ABSENT, 1024, "B-SIZE"),
        (
            "ApiGateway::Stage",
            "MethodSettings",
            build_throttling(),
            build_throttling(ThrottlingRateLimit=0),
            "B-ZERO",
        ),
    ],
    ids=str,
)
def test_quantity_that_goes_to_zero_or_moves_far_is_high(
    kind: str, path: str, state: Any, aws: Any, rule: str
) -> None:
    assert get_rule_and_level(kind, tuple(path.split(".")), state, aws) == (rule, "high")


@pytest.mark.parametrize(
    ("kind", "path", "state", "aws"),
    [
        ("Lambda::Function", "Timeout", 10, 499),
        ("Lambda::Function", "Timeout", 900, 3.0),
        ("Lambda::Function", "MemorySize", "***", 512),
        ("Lambda::Function", "Environment.Variables.DEBUG", "1", "0"),
        ("Lambda::Function", "Environment.Variables.DB_PORT", "80", "8080"),
        ("Logs::LogGroup", "RetentionInDays", 30, 0),
        ("SQS::Queue", "DelaySeconds", 5, 0),
        ("SQS::Queue", "DelaySeconds", 0, 900),
        ("SQS::Queue", "MessageRetentionPeriod", 60, 1209600),
        ("SQS::Queue", "Tags.budget", "1000", "0"),
        ("ElasticLoadBalancingV2::ListenerRule", "Priority", 1, 5000),
        ("ElasticLoadBalancingV2::Listener", "Port", 80, 8080),
        ("ECS::TaskDefinition", "ContainerDefinitions", [{"Name": "a"}], [{"Name": "a", "Cpu": 0}]),
    ],
    ids=str,
)
def test_default_safe_direction_and_identifier_are_not_rated_by_size(
    kind: str, path: str, state: Any, aws: Any
) -> None:
    assert get_rule_and_level(kind, tuple(path.split(".")), state, aws)[1] in ("medium", "low")


@pytest.mark.parametrize(
    ("kind", "path", "state", "aws", "level"),
    [
        ("CodeBuild::Project", "ConcurrentBuildLimit", 100, 1, "high"),
        ("Lambda::Function", "Environment.Variables.MAX_CALLS_PER_USER", "10", "5000", "high"),
        ("Lambda::Function", "Environment.Variables.HIGH_PRIORITY_WORKERS", "8", "0", "high"),
        ("CodeDeploy::DeploymentConfig", "MinimumHealthyHosts.Value", 75, 0, "high"),
        ("RDS::DBInstance", "PromotionTier", 2, 0, "medium"),
        ("ApiGateway::UsagePlan", "Quota.Offset", 3, 0, "medium"),
        ("OpenSearchService::Domain", "SnapshotOptions.AutomatedSnapshotStartHour", 3, 0, "medium"),
    ],
    ids=str,
)
def test_end_of_a_name_tells_a_quantity_from_an_identifier(
    kind: str, path: str, state: Any, aws: Any, level: str
) -> None:
    assert get_rule_and_level(kind, tuple(path.split(".")), state, aws)[1] == level


@pytest.mark.parametrize(
    ("path", "state", "aws"),
    [
        ("MaximumBatchingWindowInSeconds", 5, 0),
        ("MaximumRetryAttempts", 100, -1),
        ("MaximumRetryAttempts", -1, 100),
    ],
)
def test_reset_value_is_a_default_and_unlimited_has_no_factor(path: str, state: int, aws: int) -> None:
    assert get_rule_and_level("Lambda::EventSourceMapping", (path,), state, aws)[1] == "medium"


def test_removed_object_is_classified_by_its_fields() -> None:
    block = {"BlockPublicAcls": True, "IgnorePublicAcls": False}
    assert get_rule_and_level("S3::Bucket", ("PublicAccessBlockConfiguration",), block, ABSENT) == (
        "P-PAB",
        "high",
    )
    assert get_rule_and_level("S3::Bucket", ("ObjectLockConfiguration",), {"Mode": "X"}, ABSENT) == (
        "D-LOCK",
        "critical",
    )


def test_object_gets_highest_severity_of_its_fields() -> None:
    before = {"Origins": [{"Id": "a", "DomainName": "shop.example"}], "Comment": "old"}
    after = {"Origins": [{"Id": "a", "DomainName": "evil.example"}], "Comment": "new"}
    result = get_rule_and_level("CloudFront::Distribution", ("DistributionConfig",), before, after)
    assert result == ("P-CF-ORIGIN", "high")


def test_masked_change_is_classified_by_path() -> None:
    path = ("Environment", "Variables", "API_TOKEN")
    assert get_rule_and_level("Lambda::Function", path, "***", "***") == ("B-ENV", "high")


class TestSecurityGroups:
    @pytest.mark.parametrize(
        ("ports", "rule", "level"),
        [
            ((22, 22), "P-SG-ADMIN", "critical"),
            ((0, 65535), "P-SG-ADMIN", "critical"),
            ((3000, 4000), "P-SG-ADMIN", "critical"),
            ((5432, 5432), "P-SG-RISK", "critical"),
            ((6379, 6379), "P-SG-RISK", "critical"),
            ((443, 443), "P-SG-WEB", "high"),
            ((9999, 9999), "P-SG-OTHER", "high"),
        ],
    )
    def test_public_ingress_is_classified_by_port(
        self, ports: tuple[int, int], rule: str, level: str
    ) -> None:
        opened = [{**PUBLIC_TCP, "FromPort": ports[0], "ToPort": ports[1]}]
        assert get_rule_and_level("EC2::SecurityGroup", ("SecurityGroupIngress",), [], opened) == (
            rule,
            level,
        )

    def test_all_protocols_over_ipv6_is_critical(self) -> None:
        opened = [{"IpProtocol": "-1", "CidrIpv6": "::/0"}]
        result = get_rule_and_level("EC2::SecurityGroup", ("SecurityGroupIngress",), ABSENT, opened)
        assert result == ("P-SG-ADMIN", "critical")

    def test_web_port_on_already_public_group_is_medium(self) -> None:
        existing = [{**PUBLIC_TCP, "FromPort": 80, "ToPort": 80}]
        more = [*existing, {**PUBLIC_TCP, "FromPort": 443, "ToPort": 443}]
        result = get_rule_and_level("EC2::SecurityGroup", ("SecurityGroupIngress",), existing, more)
        assert result == ("P-SG-WEB", "medium")

    def test_a_wider_network_is_high_and_a_narrower_one_low(self) -> None:
        wide, narrow = (
            [{"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": c}]
            for c in ("10.0.0.0/8", "10.1.0.0/16")
        )
        path = ("SecurityGroupIngress",)
        assert get_rule_and_level("EC2::SecurityGroup", path, narrow, wide) == ("P-SG-WIDE", "high")
        assert get_rule_and_level("EC2::SecurityGroup", path, wide, narrow) == ("P-SG-WIDE", "low")

    def test_rule_within_a_declared_one_is_not_called_metadata(self) -> None:
        declared = {**PUBLIC_TCP, "FromPort": 22, "ToPort": 22}
        added = declared | {"CidrIp": "203.0.113.7/32"}
        result = classify("EC2::SecurityGroup", ("SecurityGroupIngress",), [declared], [declared, added])
        assert result.reason == "allows no traffic that the template does not"
        assert result.level is SeverityLevel.LOW

    def test_description_change_is_low(self) -> None:
        recorded, live = ([{**PUBLIC_TCP, "FromPort": 22, "ToPort": 22, "Description": d}] for d in "ab")
        result = get_rule_and_level("EC2::SecurityGroup", ("SecurityGroupIngress",), recorded, live)
        assert result == ("C-TEXT", "low")

    def test_standalone_rule_uses_recorded_ports(self) -> None:
        declared = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "10.0.0.0/8"}
        result = classify(
            "EC2::SecurityGroupIngress", ("CidrIp",), "10.0.0.0/8", "0.0.0.0/0", declared=declared
        )
        assert (result.rule, result.level) == ("P-SG-ADMIN", SeverityLevel.CRITICAL)
        assert "EC2.13" in result.controls

    def test_wider_egress_is_medium(self) -> None:
        result = get_rule_and_level(
            "EC2::SecurityGroup", ("SecurityGroupEgress",), [], [{**PUBLIC_TCP, "FromPort": 1, "ToPort": 2}]
        )
        assert result == ("P-SG-OUT", "medium")


def test_access_control_tag_is_high() -> None:
    def tag(value: str) -> list[dict[str, str]]:
        return [{"Key": "team", "Value": value}]

    change = Difference(path=("Tags",), expected=tag("a"), live=[])
    assert classify_change(change, "AWS::SQS::Queue").level is SeverityLevel.LOW
    result = classify_change(change, "AWS::SQS::Queue", access_tags=frozenset({"team"}))
    assert (result.rule, result.level) == ("C-TAGABAC", SeverityLevel.HIGH)


def test_potential_severity_is_highest_rule_of_type() -> None:
    assert StackClassifier({}).get_max_level("AWS::CloudTrail::Trail") is SeverityLevel.CRITICAL
    assert StackClassifier({}).get_max_level("AWS::KMS::Alias").is_at_least(SeverityLevel.HIGH)


def test_malformed_values_are_classified() -> None:
    deep: Any = "x"
    for _ in range(500):
        deep = {"a": [deep]}
    for value in (None, 5, [], {}, "", [[None]], {"Statement": "no"}, {"Effect": 3}, deep):
        for kind in ("S3::Bucket", "IAM::Role", "EC2::SecurityGroup", "Foo::Bar", ""):
            for path in (("SecurityGroupIngress",), ("ManagedPolicyArns",), ("Tags", 0), ()):
                assert classify(kind, path, ABSENT, value).level in SeverityLevel
                assert classify(kind, path, value, ABSENT).level in SeverityLevel


def test_rule_and_control_ids_are_well_formed() -> None:
    assert all(rule.id == rule.id.upper() and rule.severity.reason for rule in RULES)
    for rule in RULES:
        assert all("." in control for control in rule.severity.controls)


@pytest.mark.parametrize(
    ("kind", "path", "state", "aws", "controls"),
    [
        ("Lambda::Function", ("Environment", "Variables", "MODE"), "a", "b", ()),
        (
            "CodeBuild::Project",
            ("Environment", "EnvironmentVariables"),
            [],
            [{"Name": "A"}],
            ("CodeBuild.2",),
        ),
        ("DocDB::DBCluster", ("DeletionProtection",), True, False, ("DocumentDB.5",)),
        ("RDS::DBInstance", ("PubliclyAccessible",), False, True, ("RDS.2", "CIS AWS v5.0.0 2.2.3")),
    ],
)
def test_controls_are_filtered_by_service(
    kind: str, path: tuple[Any, ...], state: Any, aws: Any, controls: tuple[str, ...]
) -> None:
    assert classify(kind, path, state, aws).controls == controls


@pytest.mark.parametrize("type_name", ["AWS::DynamoDB::Table", "Custom::AmplifyDynamoDBTable"])
def test_capacity_of_an_on_demand_table_is_no_quantity_at_zero(type_name: str) -> None:
    def build_index(units: int) -> dict[str, object]:
        return {"IndexName": "a", "ProvisionedThroughput": {"ReadCapacityUnits": units}}

    table = Difference(path=("ProvisionedThroughput", "ReadCapacityUnits"), expected=5, live=0)
    index = Difference(path=("GlobalSecondaryIndexes", "a"), expected=build_index(5), live=build_index(0))
    assert [classify_change(item, type_name).level for item in (table, index)] == ["low", "low"]


def test_every_severity_has_the_wording_of_its_reason() -> None:
    for declared in list_severities():
        assert declared.wording and declared.wording.reason == declared.reason, declared.rule


def test_no_title_says_now_because_it_also_names_an_ended_edit() -> None:
    assert not [item.rule for item in list_severities() if "now" in item.get_wording().title.split()]


def test_severity_that_was_stored_without_a_wording_gets_the_parts_of_its_reason() -> None:
    stored = TypeAdapter[Severity](StoredSeverity).validate_python(
        {"level": "low", "rule": "R", "reason": "a: b"}
    )
    assert stored.add_note("c").get_wording() == Wording(title="a", consequence="b", notes="c")


def test_stored_wording_does_not_depend_on_the_reason() -> None:
    wording = Wording(title="a; b (c)", consequence="d; e", published="metadata only")
    severity = build_severity("C-TEXT", SeverityLevel.LOW, wording).add_note("f").add_note("g")
    adapter = TypeAdapter[Severity](StoredSeverity)
    stored = adapter.validate_json(adapter.dump_json(severity))
    assert stored.reason == "metadata only; f; g"
    assert stored.get_wording() == Wording(title="a; b (c)", consequence="d; e", notes="f; g")
