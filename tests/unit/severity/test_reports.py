"""Severities in stack reports, user overrides and exit codes."""

from typing import Any

import pytest

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.exit_codes import compute_exit_code
from driftwarden.core.findings import StackReport
from driftwarden.core.model import DeletedResource, ReadFailure, ResourceState
from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.severity import SeverityLevel
from driftwarden.reports.formats.cdkd import build_stack_object
from driftwarden.reports.text import format_report
from tests.support.scanners import make_record, scan_offline

Resource = tuple[ResourceState, Any]


def build_drifted(logical_id: str, kind: str, name: str, state: Any, aws: Any) -> Resource:
    return make_record(kind, {name: state}, logical_id=logical_id), {name: aws}


TIMEOUT = build_drifted("AQueue", "SQS::Queue", "VisibilityTimeout", 30, 60)
TRAIL = build_drifted("Trail", "CloudTrail::Trail", "IsLogging", True, False)
ALLOW_ALL = {"Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}
ADMIN = (
    make_record("IAM::Role", {}, logical_id="Zrole"),
    {"Policies": [{"PolicyName": "all", "PolicyDocument": ALLOW_ALL}]},
)
UNREAD = make_record("CloudTrail::Trail", {}, logical_id="Unread"), ReadFailure(reason="denied")
DELETED = make_record("SQS::Queue", {}, logical_id="Gone"), DeletedResource()


def build_report(*resources: Resource, rules: str = "") -> StackReport:
    return scan_offline(*resources, rules=rules)[0]


def test_text_report_is_ordered_by_severity() -> None:
    lines = [line.text for line in format_report(build_report(TIMEOUT, ADMIN))]
    assert lines.index("  ~ Zrole (AWS::IAM::Role)") < lines.index("  ~ AQueue (AWS::SQS::Queue)")


@pytest.mark.parametrize(
    ("resource", "verbose", "expected"),
    [
        (ADMIN, False, "CRITICAL  administrator access is granted"),
        (ADMIN, True, "CRITICAL  administrator access is granted [A-ADMIN, IAM.1, CIS AWS v5.0.0 1.15]"),
    ],
)
def test_only_verbose_text_has_rule_codes(resource: Resource, verbose: bool, expected: str) -> None:
    lines = [line.text.strip() for line in format_report(build_report(resource), verbose=verbose)]

    assert expected in lines


def test_json_severities_are_ordered_by_level() -> None:
    output = build_stack_object(build_report(TIMEOUT, ADMIN, DELETED, UNREAD))
    assert [(e["logicalId"], e.get("level"), e.get("potentialSeverity")) for e in output["severities"]] == [
        ("Zrole", "critical", None),
        ("Gone", "high", None),
        ("AQueue", "medium", None),
        ("Unread", None, "critical"),
    ]
    assert output["drifted"][0]["changes"] == [
        {"path": "VisibilityTimeout", "stateValue": 30, "awsValue": 60}
    ]


def test_uncompared_resource_shows_potential_severity() -> None:
    lines = [line.text for line in format_report(build_report(UNREAD))]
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
    (result,) = build_report((make_record(kind, {}), DeletedResource())).findings
    assert result.severity.level == level


def test_tag_used_in_policy_condition_is_high() -> None:
    statement = {
        "Effect": "Allow",
        "Action": "ec2:StopInstances",
        "Resource": "*",
        "Condition": {"StringEquals": {"aws:ResourceTag/team": "ops"}},
    }
    policy = ResourceState(
        logical_id="P",
        resource_type="AWS::IAM::Policy",
        physical_id="p",
        properties={"PolicyDocument": {"Statement": [statement]}},
    )
    tags = build_drifted("Q", "SQS::Queue", "Tags", [{"Key": "team", "Value": "ops"}], [])
    (result,) = build_report(tags, (policy, policy.properties)).findings
    assert result.severity.level is SeverityLevel.HIGH


class TestOverrides:
    RAISE = """
[[severity]]
type = "AWS::SQS::*"
path = "VisibilityTimeout"
level = "critical"
reason = "orders are processed twice"
"""

    def test_a_level_is_raised_with_its_reason(self) -> None:
        (result,) = build_report(TIMEOUT, rules=self.RAISE).findings
        assert result.severity.level is SeverityLevel.CRITICAL
        assert result.severity.reason == "behaviour may differ; critical because: orders are processed twice"

    def test_builtin_rule_is_overridden_by_id(self) -> None:
        lower = '[[severity]]\nrule = "l-trail"\nlevel = "low"\nreason = "a sandbox"\n'
        (result,) = build_report(TRAIL, rules=lower).findings
        assert result.severity.level is SeverityLevel.LOW

    def test_expired_override_only_warns(self) -> None:
        old = f"{self.RAISE}expires = 2020-02-01\nowner = 'team-shop'\n"
        result = build_report(TIMEOUT, rules=old)
        assert result.findings[0].severity.level is SeverityLevel.MEDIUM
        assert "expired on 2020-02-01 and no longer applies. Ask team-shop" in result.warnings[0]

    @pytest.mark.parametrize(
        ("text", "message"),
        [
            (
                '[[severity]]\ntype = "x"\nreason = "r"\nlevel = "bad"',
                "level in entry 1 of severity: .*'critical', 'high'",
            ),
            ('[[severity]]\nlevel = "low"\nreason = "why"', "path or rule is required"),
            ('[[severity]]\ntype = "x"\nlevel = "low"', "reason in entry 1 of severity: must be set"),
            ('[[severity]]\ntype = "x"\nlevle = "low"', "levle in entry 1 of severity: no such setting"),
            ("severity = 3", r"its own \[\[severity\]\]"),
        ],
    )
    def test_invalid_override_is_rejected(self, text: str, message: str) -> None:
        with pytest.raises(ConfigurationError, match=message):
            parse_rules(text)

    def test_ignore_and_severity_rules_share_a_file(self) -> None:
        ignore = '[[ignore]]\ntype = "x"\npath = "y"\nreason = "tuned by hand"\n'
        rules = parse_rules(f"{self.RAISE}{ignore}{self.RAISE}")
        assert [(type(rule).__name__, rule.number, rule.line) for rule in rules] == [
            ("IgnoreRule", 1, 7),
            ("SeverityRule", 1, 2),
            ("SeverityRule", 2, 12),
        ]


class TestFailOn:
    @pytest.mark.parametrize(
        ("findings", "fail_on", "status"),
        [
            ((TIMEOUT,), None, 1),
            ((TIMEOUT,), SeverityLevel.HIGH, 0),
            ((TIMEOUT,), SeverityLevel.MEDIUM, 1),
            ((TIMEOUT, TRAIL), SeverityLevel.CRITICAL, 1),
            ((DELETED,), SeverityLevel.HIGH, 1),
            ((DELETED,), SeverityLevel.CRITICAL, 0),
            ((ADMIN,), None, 1),
            ((ADMIN,), SeverityLevel.HIGH, 1),
            ((TIMEOUT, UNREAD), SeverityLevel.HIGH, 2),
        ],
    )
    def test_fails_by_level(
        self, findings: tuple[Resource, ...], fail_on: SeverityLevel | None, status: int
    ) -> None:
        assert compute_exit_code([build_report(*findings)], fail_on) == status
