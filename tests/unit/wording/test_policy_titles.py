"""A policy's title says who may now do what, and a consequence is shown only where it is true."""

import json
from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.redacted import mark_redacted
from driftwarden.wording.description import describe_reason
from driftwarden.wording.sentence import build_summary, summarize_for_log
from tests.support.scanners import make_record, scan_offline

OWN = {"AWS": "arn:aws:iam::111122223333:role/app"}
STRANGER = {"AWS": "arn:aws:iam::777788889999:role/app"}
TEAM = {"AWS": [f"arn:aws:iam::111122223333:role/{name}" for name in "abc"]}
READ = {"Effect": "Allow", "Principal": OWN, "Action": "s3:GetObject", "Resource": "arn:aws:s3:::a/*"}
WRITE = {**READ, "Action": "s3:PutObject"}
PUBLIC = {**READ, "Principal": "*"}
LIMIT = {**PUBLIC, "Effect": "Deny", "Condition": {"NotIpAddress": {"aws:SourceIp": "203.0.113.0/28"}}}
TLS = {**LIMIT, "Action": "*", "Condition": {"Bool": {"aws:SecureTransport": "false"}}}
PUBLIC_TITLE = "the bucket is publicly readable"
RULE_TITLE = "the resource policy grants additional access"


@pytest.fixture(autouse=True)
def _skip_raw_responses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.scan.resource.scanner.fill_unmodeled_fields", lambda *args: args[2])


def scan(kind: str, declared: Any, live: Any) -> Finding:
    (report,) = scan_offline((make_record(kind, declared), live), strict=True, undeclared="drift")
    (finding,) = report.findings
    return finding


def scan_policy(before: Any, after: Any, kind: str = "S3::BucketPolicy") -> Finding:
    return scan(kind, *({"PolicyDocument": {"Statement": side}} for side in (before, after)))


@pytest.mark.parametrize(
    ("before", "after", "title"),
    [
        (
            [READ],
            [{**READ, "Principal": {**OWN, "Service": "rds.amazonaws.com"}}],
            "rds.amazonaws.com may now call s3:GetObject",
        ),
        (
            [READ],
            [{**READ, "Principal": {"AWS": "AROAEXAMPLE", "Service": "rds.amazonaws.com"}}],
            "rds.amazonaws.com may now call s3:GetObject",
        ),
        ([READ], [{**READ, "Principal": {"AWS": "AROAEXAMPLE"}}], "a trusted role or user was deleted"),
        (READ, WRITE, "role app may now call s3:PutObject"),
        (
            [READ],
            [{**READ, "Action": ["s3:Invented", "s3:ListBucket", "s3:PutObject"]}],
            "role app may now call s3:PutObject, and 2 more grants",
        ),
        (
            [{**READ, "Principal": TEAM}],
            [
                {
                    **READ,
                    "Principal": TEAM,
                    "Action": ["s3:GetObject", "s3:PutObject", "s3:ListBucket", "s3:GetBucketAcl"],
                }
            ],
            "role a may now call s3:PutObject, and 2 more grants to 3 principals",
        ),
        ([READ], [{**READ, "Resource": "*"}], "role app may now call s3:GetObject on other resources"),
        ([LIMIT], [LIMIT, PUBLIC], "callers who meet a condition may now call s3:GetObject"),
        (
            [{**READ, "Action": "s3:GetObject*"}],
            [READ],
            "policy narrowed: s3:GetObject* was cut to s3:GetObject",
        ),
        (
            [{**READ, "Resource": "*"}],
            [
                {
                    "Effect": "Allow",
                    "Principal": OWN,
                    "Action": "s3:GetObject",
                    "NotResource": READ["Resource"],
                }
            ],
            "policy narrowed: s3:GetObject applies to fewer resources",
        ),
        ([READ, LIMIT], [READ, WRITE], "role app may now call s3:PutObject; a Deny was removed or weakened"),
        ([READ, WRITE], [READ], "policy narrowed: s3:PutObject is no longer allowed"),
        ([READ], [READ, LIMIT], "policy narrowed: a Deny now limits s3:GetObject"),
        (
            [READ],
            [READ, {**LIMIT, "Condition": {"DateLessThan": {"aws:TokenIssueTime": "2026-01-01T00:00:00Z"}}}],
            "policy narrowed: a Deny now limits sessions by their age",
        ),
        ([READ, WRITE, LIMIT], [READ], "a Deny of s3:GetObject was removed or weakened"),
        (
            [READ, WRITE],
            [{**READ, "Action": ["s3:GetObject", "s3:PutObject"]}],
            "the policy was rewritten and allows the same",
        ),
        ([READ], [{**READ, "Action": "see https://example.com"}], RULE_TITLE),
        ([READ], [{**READ, "Principal": {"Service": "<!here>"}}], "a principal may now call s3:GetObject"),
    ],
)
def test_title_names_the_deciding_grant(before: Any, after: Any, title: str) -> None:
    summary = build_summary(scan_policy(before, after))
    assert summary.title == title
    assert summary.to_past().text == summary.text.replace(" now ", " ")


@pytest.mark.parametrize(
    ("before", "after", "title", "detail"),
    [
        ([READ], [WRITE, PUBLIC], PUBLIC_TITLE, "anyone may now call s3:GetObject, and 1 more grant"),
        ([LIMIT, PUBLIC], [PUBLIC], PUBLIC_TITLE, "anyone may now call s3:GetObject"),
        (
            [TLS],
            [TLS, WRITE, {**READ, "Principal": STRANGER}],
            "untrusted account 777788889999 can read from the bucket",
            "account 777788889999 may now call s3:GetObject, and 1 more grant",
        ),
    ],
)
def test_critical_grant_is_the_detail_of_the_rules_title(
    before: Any, after: Any, title: str, detail: str
) -> None:
    summary = build_summary(scan_policy(before, after))
    assert (summary.title, summary.text) == (title, f"{title} ({detail})")
    assert summary.to_past().text == summary.text.replace(" now ", " ")


def test_escalation_names_its_action() -> None:
    grant = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}
    wider = {**grant, "Action": ["s3:PutBucketPolicy", "ssm:SendCommand"]}
    assert build_summary(scan_policy([grant], [wider], "IAM::ManagedPolicy")).text == (
        "the policy allows privilege escalation "
        "(the policy now allows ssm:SendCommand on all resources, and 1 more grant)"
    )


def test_allow_list_of_an_open_api_reads_as_a_limit() -> None:
    policy = {"Statement": [{**item, "Action": "execute-api:Invoke"} for item in (PUBLIC, LIMIT)]}
    finding = scan("ApiGateway::RestApi", {"Name": "a"}, {"Name": "a", "Policy": policy})
    assert (
        build_summary(finding).title
        == "access is now limited; callers who meet a condition may still call execute-api:Invoke"
    )


@pytest.mark.parametrize(
    ("arn", "title"),
    [
        ("aws:policy/AmazonS3FullAccess", "AmazonS3FullAccess was attached"),
        ("111122223333:policy/aws/ReadOnlyAccess", "customer policy ReadOnlyAccess was attached"),
        ("aws:policy/IAMFullAccess", "administrator access is granted"),
    ],
)
def test_managed_policy_is_named(arn: str, title: str) -> None:
    finding = scan("IAM::Role", {"Path": "/"}, {"Path": "/", "ManagedPolicyArns": [f"arn:aws:iam::{arn}"]})
    assert build_summary(finding).title == title


@pytest.mark.parametrize("statement", [READ, TLS, {**READ, "Action": "not an action"}])
def test_value_of_a_condition_is_never_quoted(statement: Any) -> None:
    sides = ([{**statement, "Condition": {"StringEquals": {"aws:Referer": f"planted{n}"}}}] for n in "12")
    before, after = sides
    assert "planted" not in build_summary(scan_policy(before, after)).text


def test_masked_action_keeps_the_title_of_the_rule() -> None:
    finding = replace(scan_policy([READ], [WRITE]), live=mark_redacted([{**READ, "Action": "s3:***"}]))
    assert build_summary(finding).title == RULE_TITLE


def test_masked_limit_does_not_put_a_bucket_in_a_vpc() -> None:
    masked = {**LIMIT, "Condition": {"NotIpAddress": {"aws:SourceIp": "***"}}}
    finding = replace(scan_policy([LIMIT], [LIMIT, PUBLIC]), live=mark_redacted([masked, PUBLIC]))
    assert build_summary(finding).title == "callers who meet a condition may now call s3:GetObject"


@pytest.mark.parametrize(
    ("action", "start"),
    [("ClientMount", "access is now limited; role app may still"), ("ReplicationWrite", "role app may now")],
)
def test_first_policy_of_a_file_system_limits_only_its_clients(action: str, start: str) -> None:
    policy = {"Statement": [{**READ, "Action": f"elasticfilesystem:{action}", "Resource": "*"}]}
    finding = scan("EFS::FileSystem", {"Encrypted": True}, {"Encrypted": True, "FileSystemPolicy": policy})
    assert build_summary(finding).title == f"{start} call elasticfilesystem:{action}"


def test_event_log_gets_no_names() -> None:
    finding = scan_policy([READ], [WRITE])
    assert summarize_for_log(finding.resource_type, format_path(finding.path), finding.severity) == RULE_TITLE


def build_alarm(operator: str, threshold: int) -> dict[str, Any]:
    return {"ComparisonOperator": f"{operator}ThanThreshold", "Threshold": threshold}


def build_image_expiry(count: int) -> dict[str, Any]:
    return {
        "LifecyclePolicy": {
            "LifecyclePolicyText": json.dumps({"rules": [{"selection": {"countNumber": count}}]})
        }
    }


def build_pattern(**fields: Any) -> dict[str, Any]:
    return {"EventPattern": fields}


def build_conditions(*paths: str) -> dict[str, Any]:
    return {"Conditions": [{"Field": "path-pattern", "PathPatternConfig": {"Values": [*paths]}}]}


@pytest.mark.parametrize(
    ("kind", "unsafe", "safe", "word"),
    [
        ("Events::Rule", build_pattern(source=["a"]), build_pattern(source=["a", "b"]), "dropped"),
        ("Events::Rule", build_pattern(source=["a"], region=["b"]), build_pattern(source=["a"]), "dropped"),
        (
            "Events::Rule",
            build_pattern(source=[{"anything-but": ["a", "b"]}]),
            build_pattern(source=[{"anything-but": ["a"]}]),
            "dropped",
        ),
        (
            "SQS::Queue",
            {"RedrivePolicy": {"maxReceiveCount": 3}},
            {"RedrivePolicy": {"maxReceiveCount": 5}},
            "lost",
        ),
        ("CloudWatch::Alarm", build_alarm("Greater", 9), build_alarm("Greater", 5), "late"),
        ("CloudWatch::Alarm", build_alarm("Less", 5), build_alarm("Less", 9), "late"),
        ("ECR::Repository", build_image_expiry(5), build_image_expiry(9), "earlier"),
    ],
)
def test_consequence_is_shown_only_in_its_direction(kind: str, unsafe: Any, safe: Any, word: str) -> None:
    worse = scan(kind, safe, unsafe)
    better = scan(kind, unsafe, safe)
    assert word in describe_reason(worse.severity)
    assert word not in describe_reason(better.severity) + build_summary(better).text
    assert better.severity.level == worse.severity.level


def test_listener_rule_with_fewer_paths_forwards_no_more_requests() -> None:
    finding = scan(
        "ElasticLoadBalancingV2::ListenerRule", build_conditions("/a", "/b"), build_conditions("/a")
    )
    assert (finding.severity.level, describe_reason(finding.severity)) == ("high", "")


@pytest.mark.parametrize(
    ("action", "reason"), [("s3:*", ""), ("s3:Put*", "unencrypted HTTP requests are allowed")]
)
def test_tls_deny_allows_http_only_if_it_covers_less(action: str, reason: str) -> None:
    severity = scan_policy([TLS], [{**TLS, "Action": action}]).severity
    assert (severity.level, describe_reason(severity)) == ("medium", reason)
