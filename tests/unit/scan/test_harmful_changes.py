"""Harmful edits from public catalogues are reported with a high enough severity."""

from typing import Any
from unittest.mock import patch

import pytest

from driftwarden.core.model import DeletedResource
from driftwarden.core.severity import SeverityLevel
from tests.support.scan.harmful_changes import CASES, PROTECTIONS, build_properties
from tests.support.scanners import make_record, scan_offline


def rate(kind: str, path: str, deployed: str, live: str) -> list[SeverityLevel]:
    declared = build_properties(path, deployed)
    record = make_record(kind, declared, declared)
    # That step probes the raw responses, which an offline scan does not have.
    with patch("driftwarden.scan.resource.scanner.fill_unmodeled_fields", lambda _c, _e, values, _d: values):
        (report,) = scan_offline((record, build_properties(path, live)), strict=True, undeclared="drift")
    return [finding.severity.level for finding in report.findings]


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES, ids=[f"{case[1]}.{case[2]}" for case in CASES])
def test_harmful_edit_is_rated_high_enough(case: list[str]) -> None:
    floor, *edit = case
    assert any(level.rank <= SeverityLevel(floor).rank for level in rate(*edit))


@pytest.mark.sampled(61)
@pytest.mark.slow
@pytest.mark.parametrize("case", PROTECTIONS, ids=[f"{case[2]}.{case[3]}" for case in PROTECTIONS])
def test_protection_is_rated_in_both_directions(case: list[str]) -> None:
    floor, opposite, kind, path, safe, unsafe = case
    assert any(level.is_at_least(SeverityLevel(floor)) for level in rate(kind, path, safe, unsafe))
    if opposite == "stricter":
        assert not any(level.is_at_least(SeverityLevel.HIGH) for level in rate(kind, path, unsafe, safe))


SECRET = "q8Zr-41vLx0-Tt7b"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("deployed", "live", "is_new"),
    [
        ({}, {"db_password": SECRET}, True),
        ({"db_password": "first-Pa55"}, {"db_password": SECRET}, True),
        ({"db": "pg://db/shop"}, {"db": f"pg://app:{SECRET}@db/shop"}, True),
        ({"run": f"app --password={SECRET} -v"}, {"run": f"app --password={SECRET} -q"}, False),
        ({"db_password": SECRET}, {}, False),
        ({}, {"db_password": "arn:aws:secretsmanager:eu-west-1:111122223333:secret:db"}, False),
        ({}, {"db_password": "/shop/db/password"}, False),
        ({}, {"use_token": "true"}, False),
        ({}, {"id": "AKIA" + "QWERTYUIOPASDFGH"}, True),
    ],
)
def test_only_a_new_plaintext_credential_is_high(deployed: Any, live: Any, is_new: bool) -> None:
    record = make_record("ApiGateway::Stage", {"Variables": {"stage": "prod", **deployed}})
    (report,) = scan_offline((record, {"Variables": {"stage": "prod", **live}}), strict=True)
    (finding,) = report.findings
    expected = ("S-PLAINTEXT", SeverityLevel.HIGH) if is_new else ("G5", SeverityLevel.MEDIUM)
    assert (finding.severity.rule, finding.severity.level) == expected
    assert SECRET not in repr(report)


@pytest.mark.parametrize(("key", "rules"), [("PASSWORD", ["S-PLAINTEXT"]), ("JDBC_ENFORCE_SSL", [])])
def test_password_added_to_a_map_is_reported_without_a_snapshot(key: str, rules: list[str]) -> None:
    declared, live = (
        {"ConnectionInput": {"ConnectionProperties": {"USERNAME": "app", **added}}}
        for added in ({}, {key: SECRET})
    )
    (report,) = scan_offline(
        (make_record("Glue::Connection", declared), live), strict=True, undeclared="drift"
    )
    assert [finding.severity.rule for finding in report.findings] == rules
    assert SECRET not in repr(report)


@pytest.mark.parametrize(("key", "is_high"), [("1234abcd-12ab-34cd-56ef-1234567890ab", False), ("", True)])
def test_queue_that_moves_to_a_kms_key_is_still_encrypted(key: str, is_high: bool) -> None:
    record = make_record("SQS::Queue", {"SqsManagedSseEnabled": True, "KmsMasterKeyId": ""})
    (report,) = scan_offline((record, {"SqsManagedSseEnabled": False, "KmsMasterKeyId": key}))
    assert {finding.severity.level.is_at_least(SeverityLevel.HIGH) for finding in report.findings} == {
        is_high
    }


@pytest.mark.parametrize(
    ("kind", "path", "default", "harmful", "level"),
    [
        ("Athena::WorkGroup", "State", '"ENABLED"', '"DISABLED"', "high"),
        (
            "CertificateManager::Certificate",
            "CertificateTransparencyLoggingPreference",
            '"ENABLED"',
            '"DISABLED"',
            "medium",
        ),
        ("CloudTrail::EventDataStore", "IngestionEnabled", "true", "false", "high"),
        ("Cognito::IdentityPool", "AllowClassicFlow", "false", "true", "high"),
        ("EC2::TransitGateway", "AutoAcceptSharedAttachments", '"disable"', '"enable"', "high"),
        (
            "EFS::FileSystem",
            "FileSystemProtection.ReplicationOverwriteProtection",
            '"ENABLED"',
            '"DISABLED"',
            "high",
        ),
        ("MWAA::Environment", "StartupScriptS3Path", "-", '"start.sh"', "high"),
        ("MWAA::Environment", "WebserverAccessMode", '"PRIVATE_ONLY"', '"PUBLIC_ONLY"', "critical"),
        ("S3::Bucket", "PublicAccessBlockConfiguration.BlockPublicPolicy", "-", "false", "high"),
    ],
)
def test_undeclared_setting_is_rated_against_its_default(
    kind: str, path: str, default: str, harmful: str, level: str
) -> None:
    record = make_record(kind, {})
    for live, expected in ((default, []), (harmful, [level])):
        (report,) = scan_offline((record, build_properties(path, live)), strict=True, undeclared="drift")
        assert [finding.severity.level for finding in report.findings] == expected


@pytest.mark.parametrize(
    ("kind", "path"),
    [("Cognito::UserPoolClient", "EnableTokenRevocation"), ("SQS::Queue", "SqsManagedSseEnabled")],
)
def test_default_that_aws_has_changed_proves_no_edit(kind: str, path: str) -> None:
    (report,) = scan_offline((make_record(kind, {}), {path: False}), strict=True, undeclared="drift")
    assert not report.findings


@pytest.mark.parametrize(
    "kind", ["Backup::LogicallyAirGappedBackupVault", "CloudTrail::EventDataStore", "SecurityHub::Hub"]
)
def test_deleted_security_service_or_vault_is_critical(kind: str) -> None:
    (report,) = scan_offline((make_record(kind, {}, {}), DeletedResource()))
    assert [finding.severity.level for finding in report.findings] == [SeverityLevel.CRITICAL]


@pytest.mark.parametrize(
    "edit",
    [
        ("SQS::Queue", "RedrivePolicy.maxReceiveCount", "5", "6"),
        ("SSM::Parameter", "Value", '"private"', '"public"'),
        ("DMS::Endpoint", "DatabaseName", '"shop"', '"public"'),
        ("DMS::Endpoint", "SslMode", '"none"', '"require"'),
        ("Lightsail::Database", "PubliclyAccessible", "true", "false"),
        ("S3::MultiRegionAccessPoint", "PublicAccessBlockConfiguration.BlockPublicPolicy", "false", "true"),
        ("RDS::DBCluster", "CopyTagsToSnapshot", "true", "false"),
        ("RDS::DBCluster", "PreferredBackupWindow", '"01:00-02:00"', '"03:00-04:00"'),
        ("AutoScaling::AutoScalingGroup", "NewInstancesProtectedFromScaleIn", "true", "false"),
        ("CloudFront::Distribution", "DistributionConfig.PriceClass", '"PriceClass_100"', '"PriceClass_All"'),
        ("CloudTrail::EventDataStore", "TerminationProtectionEnabled", "false", "true"),
        ("Bedrock::Guardrail", "WordPolicyConfig.WordsConfig.*.InputAction", '"NONE"', '"BLOCK"'),
        ("MWAA::Environment", "WebserverAccessMode", '"PUBLIC_ONLY"', '"PRIVATE_ONLY"'),
        ("RDS::EventSubscription", "Enabled", "false", "true"),
        ("RDS::DBProxy", "DebugLogging", "true", "false"),
        ("RDS::DBInstance", "PerformanceInsightsRetentionPeriod", "731", "7"),
        ("Logs::LogGroup", "RetentionInDays", "365", "30"),
        ("Logs::LogGroup", "RetentionInDays", "-", "7"),
        ("Lambda::EventInvokeConfig", "MaximumEventAgeInSeconds", "21600", "600"),
        ("DataSync::Task", "Includes", '[{"Value": "/a"}, {"Value": "/b"}]', '[{"Value": "/a"}]'),
    ],
    ids=lambda edit: f"{edit[0]}.{edit[1]}",
)
def test_tuning_or_stricter_setting_is_not_escalated(edit: tuple[str, str, str, str]) -> None:
    assert set(rate(*edit)) == {SeverityLevel.MEDIUM}


@pytest.mark.parametrize(
    "kind",
    [
        "AmazonMQ::Broker",
        "ElastiCache::CacheCluster",
        "ElastiCache::ReplicationGroup",
        "MemoryDB::Cluster",
        "Neptune::DBInstance",
        "RDS::DBCluster",
    ],
)
def test_undeclared_automatic_upgrades_are_expected_to_be_on(kind: str) -> None:
    for is_on, expected in ((True, []), (False, ["high"])):
        live = {"AutoMinorVersionUpgrade": is_on}
        (report,) = scan_offline((make_record(kind, {}), live), strict=True, undeclared="drift")
        assert [finding.severity.level for finding in report.findings] == expected


DENY = {"Effect": "Deny", "Action": "organizations:LeaveOrganization", "Resource": "*"}


@pytest.mark.parametrize(
    ("kind", "content", "targets", "level"),
    [
        ("SERVICE_CONTROL_POLICY", {"Statement": [DENY]}, ["ou-a", "ou-b"], "medium"),
        ("SERVICE_CONTROL_POLICY", {"Statement": [DENY]}, ["ou-b"], "high"),
        ("SERVICE_CONTROL_POLICY", {"Statement": [DENY | {"Action": "*"}]}, ["ou-a", "ou-b"], "high"),
        ("SERVICE_CONTROL_POLICY", {"Statement": [DENY | {"Effect": "Allow"}]}, ["ou-a", "ou-b"], "high"),
        ("AISERVICES_OPT_OUT_POLICY", {"services": {"@@assign": "optOut"}}, ["ou-a", "ou-b"], "medium"),
        ("AISERVICES_OPT_OUT_POLICY", {"services": {"@@assign": "optIn"}}, ["ou-a", "ou-b"], "high"),
    ],
)
def test_only_a_restricting_policy_with_more_targets_is_stricter(
    kind: str, content: Any, targets: list[str], level: str
) -> None:
    declared = {"Type": kind, "Content": content, "TargetIds": ["ou-a"]}
    (report,) = scan_offline(
        (make_record("Organizations::Policy", declared), declared | {"TargetIds": targets})
    )
    assert min((f.severity.level for f in report.findings), key=lambda found: found.rank) == level
