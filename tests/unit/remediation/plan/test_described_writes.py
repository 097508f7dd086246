"""A plan item's heading, warning and mark are true of what it writes."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.model import Properties, ResourceState
from driftwarden.core.rules.ignore_rules import RuleUsage
from driftwarden.core.selector import SELECT_ALL
from driftwarden.gate.plan_limits import limit_plan
from driftwarden.remediation.model.plan import PlanScope
from driftwarden.remediation.plan.planner import plan_stack
from driftwarden.remediation.plan.risks import list_plan_warnings
from driftwarden.remediation.plan.step import ResolvedStep
from driftwarden.remediation.safeguards.snapshot_values import SNAPSHOT_LABEL
from driftwarden.remediation.text.plans import render_revert_plan
from driftwarden.scan.evaluate.evaluation import StackEvaluator
from driftwarden.scan.stack import StackScanDetails
from tests.support.reverts.offline import Case, plan_findings, plan_last_read, scan, scan_case
from tests.support.scan.captures import ScannerMemory
from tests.support.scanners import make_record
from tests.support.tables import table

pytestmark = pytest.mark.usefixtures("requests", "skip_writers")

CDN = "CloudFront::Distribution"
ORIGIN = {"Id": "a", "DomainName": "a.example", "CustomOriginConfig": {"OriginProtocolPolicy": "https-only"}}
BEHAVIOR = {"PathPattern": "/a", "TargetOriginId": "a", "ViewerProtocolPolicy": "https-only"}


def list_warnings(details: StackScanDetails) -> list[str]:
    return [text for _, text in list_plan_warnings(plan_findings(details))]


def is_left_out(details: StackScanDetails) -> bool:
    return not limit_plan(plan_stack(details), PlanScope(removals=True)).list_items()


@table(
    "case, reasons",
    {
        "type, safeguard and rule agree": (
            ("SQS::Queue", "MessageRetentionPeriod", None, 1209600),
            ["messages older than the retention period are deleted within 15 minutes"],
        ),
        "boundary": (
            ("IAM::Role", "PermissionsBoundary", None, "arn:aws:iam::aws:policy/Billing"),
            ["removing the boundary grants the permissions that it currently blocks"],
        ),
        "two reasons": (
            ("RDS::DBCluster", "BackupRetentionPeriod", 0, 7),
            ["automated backups are disabled. Older automated backups are deleted"],
        ),
        "backups turned on": (
            ("RDS::DBInstance", "BackupRetentionPeriod", 7, 0),
            ["the database restarts to enable backups"],
        ),
        "backups turned off": (
            ("RDS::DBInstance", "BackupRetentionPeriod", 0, 7),
            ["automated backups are disabled. The database restarts, and its automated backups are deleted"],
        ),
        "backups kept longer": (("RDS::DBInstance", "BackupRetentionPeriod", 7, 1), []),
        "health check added": (
            ("AutoScaling::AutoScalingGroup", "HealthCheckType", "EBS,ELB", "EBS"),
            ["the group terminates each instance that fails the restored health check"],
        ),
        "health check removed": (("AutoScaling::AutoScalingGroup", "HealthCheckType", "EBS", "EBS,ELB"), []),
        "shorter grace period": (
            ("AutoScaling::AutoScalingGroup", "HealthCheckGracePeriod", 60, 600),
            ["the group terminates new instances that need longer to become healthy"],
        ),
        "default keeps more": (("SQS::Queue", "MessageRetentionPeriod", None, 60), []),
        "key removed": (
            ("SNS::Topic", "KmsMasterKeyId", None, "alias/a"),
            ["encryption at rest is disabled"],
        ),
        "alias added": ((CDN, "DistributionConfig.Aliases", ["a.example", "b.example"], ["a.example"]), []),
        "table capped": (
            ("DynamoDB::Table", "OnDemandThroughput.MaxReadRequestUnits", 5, -1),
            ["requests beyond the maximum throughput are throttled"],
        ),
        "removed switch stays off": (
            (
                "ApiGateway::Stage",
                "MethodSettings",
                None,
                [{"CachingEnabled": False, "LoggingLevel": "INFO"}],
            ),
            ["the edit may be deliberate, for example to stop an attack, so check with your team"],
        ),
    },
)
def test_warning_gives_each_true_reason_once(case: Case, reasons: list[str]) -> None:
    assert [text.partition(": ")[2] for text in list_warnings(scan_case(case))] == reasons


@table(
    "case, mark",
    {
        "schedule": (("Scheduler::Schedule", "State", "ENABLED", "DISABLED"), "RESTARTS"),
        "service": (("ECS::Service", "DesiredCount", 2, 0), "RESTARTS"),
        "key": (("KMS::Key", "Enabled", True, False), "REOPENS ACCESS"),
        "API key": (("ApiGateway::ApiKey", "Enabled", True, False), "REOPENS ACCESS"),
        "throttle": (("ApiGateway::UsagePlan", "Throttle.RateLimit", 10, 0), "REOPENS ACCESS"),
        "signing": (
            (
                "CloudFront::OriginAccessControl",
                "OriginAccessControlConfig.SigningBehavior",
                "always",
                "never",
            ),
            "",
        ),
        "first key group": ((CDN, "DistributionConfig.DefaultCacheBehavior.TrustedKeyGroups", ["a"], []), ""),
        "second key group": (
            (CDN, "DistributionConfig.DefaultCacheBehavior.TrustedKeyGroups", ["a", "b"], ["a"]),
            "REOPENS ACCESS",
        ),
    },
)
def test_mark_has_a_true_name(case: Case, mark: str) -> None:
    details = scan_case(case)
    ((_, item),) = plan_findings(details).list_items()
    assert (item.mark, bool(list_warnings(details))) == (mark, bool(mark))
    assert is_left_out(details)


@pytest.mark.parametrize(
    ("name", "added", "reason"),
    [
        ("Origins", {"OriginAccessControlId": "E1"}, "access control was removed"),
        (
            "Origins",
            {"OriginCustomHeaders": [{"HeaderName": "a", "HeaderValue": "b"}]},
            "gets a custom header",
        ),
        ("CacheBehaviors", {"TrustedKeyGroups": ["a"]}, "signed URL"),
        (
            "CacheBehaviors",
            {
                "FunctionAssociations": [
                    {
                        "EventType": "viewer-request",
                        "FunctionARN": "arn:aws:cloudfront::111122223333:function/a",
                    }
                ]
            },
            "edge function",
        ),
        (
            "CacheBehaviors",
            {
                "LambdaFunctionAssociations": [
                    {
                        "EventType": "viewer-request",
                        "LambdaFunctionARN": "arn:aws:lambda:us-east-1:111122223333:function:a:1",
                    }
                ]
            },
            "edge function",
        ),
    ],
)
def test_undeclared_containment_in_a_reverted_element_has_a_warning(
    name: str, added: dict[str, Any], reason: str
) -> None:
    declared, edit = (ORIGIN, {"ConnectionTimeout": 5}) if name == "Origins" else (BEHAVIOR, {"MinTTL": 5})
    live = {**declared, **dict.fromkeys(edit, 6), **added}
    details = scan_case((CDN, f"DistributionConfig.{name}", [{**declared, **edit}], [live]))
    (warning,) = list_warnings(details)
    assert reason in warning
    assert is_left_out(details)


def test_containment_that_the_write_keeps_has_no_warning() -> None:
    other = BEHAVIOR | {"PathPattern": "/b"}
    live = [BEHAVIOR | {"ViewerProtocolPolicy": "allow-all"}, {**other, "TrustedKeyGroups": ["a"]}]
    plan = plan_stack(scan_case((CDN, "DistributionConfig.CacheBehaviors", [BEHAVIOR, other], live)))
    assert plan.resources
    assert list_plan_warnings(plan) == []


def test_dependent_billing_mode_has_a_warning_and_an_effect_but_no_safeguard() -> None:
    declared = {"ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}}
    details = scan(make_record("DynamoDB::Table", declared), {"BillingMode": "PAY_PER_REQUEST"})
    item = plan_stack(details).resources[0].changes[0]
    assert item.warnings == ("requests beyond the provisioned capacity are throttled",)
    assert (item.effects, item.safeguard, item.concern) == (
        ("AWS limits how often a table can switch to on-demand billing",),
        "",
        "",
    )


def test_dependent_that_unblocks_countries_has_a_safeguard() -> None:
    live = {"RestrictionType": "blacklist", "Locations": ["AQ"]}
    case = (CDN, "DistributionConfig.Restrictions.GeoRestriction", {"RestrictionType": "none"}, live)
    assert plan_stack(scan_case(case)).resources[0].changes[0].safeguard


@pytest.mark.parametrize("capture", [None, {"KmsMasterKeyId": "alias/a", "SqsManagedSseEnabled": False}])
def test_restoring_the_key_of_a_queue_does_not_disable_encryption(capture: Any) -> None:
    record = make_record("SQS::Queue", {"KmsMasterKeyId": "alias/a"}, capture)
    details = scan(record, {"KmsMasterKeyId": "", "SqsManagedSseEnabled": True})
    assert list_warnings(details) == [
        "If KmsMasterKeyId is reverted: producers and consumers without access to the expected KMS key fail"
    ]
    assert limit_plan(plan_stack(details), PlanScope()).refused


def test_removed_switch_with_an_unknown_default_has_a_warning() -> None:
    declared = {"InstanceType": "kafka.m5.large"}
    live = {**declared, "ConnectivityInfo": {"PublicAccess": {"Type": "DISABLED"}}}
    (warning,) = list_warnings(
        scan_case(("MSK::Cluster", "BrokerNodeGroupInfo", declared, live), has_capture=True)
    )
    assert warning.endswith("so check with your team")


def test_masked_value_is_lost_although_another_removed_variable_has_it() -> None:
    live = {"A": "b", "DB_PASSWORD": "q8Zr41vLx0Tt7b", "OLD_PASSWORD": "q8Zr41vLx0Tt7b"}
    (warning,) = list_warnings(scan_case(("Lambda::Function", "Environment.Variables", {"A": "b"}, live)))
    assert "a masked value is lost" in warning


def test_value_that_the_terminal_plan_keeps_has_a_note_but_no_warning() -> None:
    plan = plan_stack(scan_case(("Lambda::Function", "ReservedConcurrentExecutions", None, 0)))
    text = "\n".join(line.text for line in render_revert_plan(plan, lambda *_: "", SELECT_ALL))
    assert "[HIGH] If ReservedConcurrentExecutions is removed: blocked access is possible again" in text
    assert "WARNING" not in text


def build_distribution(domain: str, **settings: Any) -> Properties:
    custom = {"OriginProtocolPolicy": "https-only", **settings}
    return {
        "DistributionConfig": {"Origins": [ORIGIN | {"DomainName": domain, "CustomOriginConfig": custom}]}
    }


def plan_last_scan(*reads: Properties, record: ResourceState | None = None) -> ResolvedStep:
    """Plan the revert of a distribution after a scanner has seen these live properties, in order."""
    return plan_last_read(record or make_record(CDN, build_distribution("a.example")), *reads)


def test_undeclared_field_of_a_reverted_element_gets_its_earlier_number() -> None:
    earlier = build_distribution("a.example", OriginReadTimeout=30)
    planned = plan_last_scan(earlier, build_distribution("b.example", OriginReadTimeout=1))
    (item,) = planned.step.changes
    assert planned.desired.values == earlier
    assert item.fields[1].endswith("OriginReadTimeout: 1 -> 30")
    assert item.details == (SNAPSHOT_LABEL,)


def test_edit_keeps_its_severity_if_its_earlier_value_is_riskier() -> None:
    memory = ScannerMemory()
    for value in ("MUTABLE", "IMMUTABLE"):
        details = scan(make_record("ECR::Repository", {}), {"ImageTagMutability": value})
        result = memory.compare(details.scanner, details.results[0].compared)
    result = StackEvaluator(details.scanner, (), SELECT_ALL, RuleUsage()).evaluate(result)
    plan = plan_stack(replace(details, results=(result,)))
    assert [item.severity for _, item in plan.list_items()] == ["low"]
    assert "high" in {risk.severity for risk in plan.risks}


@pytest.mark.parametrize("is_reordered", [False, True])
def test_hidden_value_beside_an_earlier_number_is_written_but_not_shown(is_reordered: bool) -> None:
    def build(domain: str, path: str, **settings: Any) -> Properties:
        (origin,) = build_distribution(domain, **settings)["DistributionConfig"]["Origins"]
        return {"DistributionConfig": {"Origins": [origin | {"OriginPath": path}, ORIGIN | {"Id": "b"}]}}

    leaf = ("DistributionConfig", "Origins", 0, "OriginPath")
    record = make_record(CDN, build("a.example", "***"), no_echo_leaves=(leaf,))
    reads = [build("a.example", "/pw", OriginReadTimeout=30), build("b.example", "/pw", OriginReadTimeout=1)]
    if is_reordered:
        for live in reads:
            live["DistributionConfig"]["Origins"].reverse()
    planned = plan_last_scan(*reads, record=record)
    assert planned.desired.values == reads[0]
    assert "/pw" not in f"{planned.step.to_dict()} {planned.risks}"


@table(
    "earlier, edit",
    {
        "no snapshot": ([], {"OriginKeepaliveTimeout": 9}),
        "untrusted text": (
            [build_distribution("a.example", OriginMtlsConfig={"ClientCertificateArn": "theirs"})],
            {"OriginMtlsConfig": {"ClientCertificateArn": "ours"}},
        ),
    },
)
def test_heading_omits_an_edited_field_that_stays(earlier: list[Properties], edit: dict[str, Any]) -> None:
    planned = plan_last_scan(*earlier, build_distribution("b.example", **edit))
    assert planned.desired.values == build_distribution("a.example", **edit)
    assert planned.step.changes[0].summary.endswith("DomainName changed from a.example to b.example)")
