"""Severities in stack reports, user overrides and exit codes."""

from __future__ import annotations

from datetime import date
from typing import Any

import pytest

from driftwarden.errors import ConfigurationError
from driftwarden.exit_status import detection_status
from driftwarden.ignore import parse_rules
from driftwarden.model import Cause, Change, Finding, Level, Outcome, Record, StackRef, StackReport
from driftwarden.report.stack import stack_object
from driftwarden.report.text import report_lines
from driftwarden.severity import judged

TODAY = date(2026, 3, 1)


def finding(outcome: Outcome, logical_id: str, kind: str, **more: Any) -> Finding:
    return Finding(logical_id=logical_id, resource_type=f"AWS::{kind}", outcome=outcome, **more)


def drifted(logical_id: str, kind: str, path: str, state: Any, aws: Any) -> Finding:
    change = Change(path=tuple(path.split(".")), state=state, aws=aws)
    return finding(Outcome.DRIFTED, logical_id, kind, changes=(change,))


TIMEOUT = drifted("AQueue", "SQS::Queue", "VisibilityTimeout", 30, 60)
TRAIL = drifted("Trail", "CloudTrail::Trail", "IsLogging", True, False)
ADMIN = finding(
    Outcome.CLEAN,
    "Zrole",
    "IAM::Role",
    appeared=(
        Change(
            path=("Policies",),
            aws=[{"PolicyDocument": {"Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}}],
        ),
    ),
)
UNREAD = finding(Outcome.NOT_COMPARED, "Unread", "CloudTrail::Trail", cause=Cause.READ_FAILED)
GONE = finding(Outcome.DELETED, "Gone", "SQS::Queue")


def report(*findings: Finding, rules: str = "", records: Any = None, today: date = TODAY) -> StackReport:
    found = StackReport(ref=StackRef("Shop", "eu-west-1"), findings=findings)
    return judged(found, records or {}, parse_rules(rules), today)


def test_text_report_is_ordered_by_severity() -> None:
    lines = [line.text for line in report_lines(report(TIMEOUT, ADMIN))]
    assert lines.index("  CRITICAL") < lines.index(
        "  + Zrole (AWS::IAM::Role): values that the template never declared"
    )
    assert lines.index("  MEDIUM") < lines.index("  ~ AQueue (AWS::SQS::Queue)")
    assert lines.index("  CRITICAL") < lines.index("  MEDIUM")
    assert "        critical: administrator access is granted [A-ADMIN, IAM.1, CIS AWS v5.0.0 1.15]" in lines


def test_json_severities_are_ordered_by_level() -> None:
    shown = stack_object(report(TIMEOUT, ADMIN, GONE, UNREAD))
    assert [(e["logicalId"], e.get("level"), e.get("mayHide")) for e in shown["severities"]] == [
        ("Zrole", "critical", None),
        ("Gone", "high", None),
        ("AQueue", "medium", None),
        ("Unread", None, "critical"),
    ]
    assert shown["drifted"][0]["changes"] == [{"path": "VisibilityTimeout", "stateValue": 30, "awsValue": 60}]


def test_uncompared_resource_shows_potential_severity() -> None:
    lines = [line.text for line in report_lines(report(UNREAD))]
    assert "        potential severity of undetected drift: critical" in lines


@pytest.mark.parametrize(
    ("kind", "level"),
    [
        ("CloudTrail::Trail", "critical"),
        ("KMS::Key", "critical"),
        ("SQS::Queue", "high"),
        ("KMS::Alias", "medium"),
        ("S3::BucketPolicy", "high"),
    ],
)
def test_deletion_severity_depends_on_type(kind: str, level: str) -> None:
    (found,) = report(finding(Outcome.DELETED, "X", kind)).findings
    assert found.level == level


def test_tag_used_in_policy_condition_is_high() -> None:
    statement = {
        "Effect": "Allow",
        "Action": "ec2:StopInstances",
        "Resource": "*",
        "Condition": {"StringEquals": {"aws:ResourceTag/team": "ops"}},
    }
    policy = Record(
        logical_id="P",
        resource_type="AWS::IAM::Policy",
        physical_id="p",
        properties={"PolicyDocument": {"Statement": [statement]}},
    )
    tags = drifted("Q", "SQS::Queue", "Tags", [{"Key": "team", "Value": "ops"}], [])
    (found,) = report(tags, records={"P": policy}).findings
    assert found.level is Level.HIGH


class TestOwnRules:
    RAISE = """
[[severity]]
type = "AWS::SQS::*"
path = "VisibilityTimeout"
level = "critical"
reason = "orders are processed twice"
"""

    def test_a_level_is_raised_with_its_reason(self) -> None:
        (found,) = report(TIMEOUT, rules=self.RAISE).findings
        assert found.level is Level.CRITICAL
        severity = found.changes[0].severity
        assert severity is not None
        assert severity.reason == "behaviour may differ; critical because: orders are processed twice"

    def test_builtin_rule_is_overridden_by_id(self) -> None:
        lower = '[[severity]]\nrule = "l-trail"\nlevel = "low"\nreason = "a sandbox"\n'
        (found,) = report(TRAIL, rules=lower).findings
        assert found.level is Level.LOW

    def test_expired_override_only_warns(self) -> None:
        old = f"{self.RAISE}expires = 2026-02-01\nowner = 'team-shop'\n"
        found = report(TIMEOUT, rules=old)
        assert found.findings[0].level is Level.MEDIUM
        assert "expired on 2026-02-01 and no longer applies; ask team-shop" in found.warnings[0]

    @pytest.mark.parametrize(
        ("text", "complaint"),
        [
            ('[[severity]]\ntype = "x"\nreason = "r"\nlevel = "bad"', "level must be one of critical, high"),
            ('[[severity]]\nlevel = "low"\nreason = "r"', "path or rule is required"),
            ('[[severity]]\ntype = "x"\nlevel = "low"', "reason must be a non-empty string"),
            ('[[severity]]\ntype = "x"\nlevle = "low"', "unknown key 'levle'"),
            ("severity = 3", r"under \[\[severity\]\]"),
        ],
    )
    def test_invalid_override_is_rejected(self, text: str, complaint: str) -> None:
        with pytest.raises(ConfigurationError, match=complaint):
            parse_rules(text)

    def test_ignore_and_severity_rules_share_a_file(self) -> None:
        ignore = '[[ignore]]\ntype = "x"\npath = "y"\nreason = "tuned by hand"\n'
        rules = parse_rules(f"{self.RAISE}{ignore}{self.RAISE}")
        assert [(type(rule).__name__, rule.number, rule.line) for rule in rules] == [
            ("IgnoreRule", 1, 7),
            ("SeverityRule", 1, 2),
            ("SeverityRule", 2, 12),
        ]


class TestTheGate:
    @pytest.mark.parametrize(
        ("findings", "fail_on", "status"),
        [
            ((TIMEOUT,), None, 1),
            ((TIMEOUT,), Level.HIGH, 0),
            ((TIMEOUT,), Level.MEDIUM, 1),
            ((TIMEOUT, TRAIL), Level.CRITICAL, 1),
            ((GONE,), Level.HIGH, 1),
            ((GONE,), Level.CRITICAL, 0),
            ((ADMIN,), None, 0),
            ((ADMIN,), Level.HIGH, 1),
            ((TIMEOUT, UNREAD), Level.HIGH, 2),
        ],
    )
    def test_fails_by_level(self, findings: tuple[Finding, ...], fail_on: Level | None, status: int) -> None:
        assert detection_status([report(*findings)], fail_on) == status

    def test_unclassified_drift_fails(self) -> None:
        unjudged = StackReport(ref=StackRef("Shop", "eu-west-1"), findings=(TIMEOUT,))
        assert detection_status([unjudged], Level.CRITICAL) == 1
