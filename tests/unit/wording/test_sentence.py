"""The sentence that says what a finding is."""

import re
from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import ABSENT
from driftwarden.core.redacted import RedactedPath, mark_redacted
from driftwarden.core.severity import SeverityLevel, Wording
from driftwarden.severity.classify import classify_change
from driftwarden.severity.deletions import classify_deletion
from driftwarden.severity.rule import build_severity
from driftwarden.severity.rules import RULES
from driftwarden.wording.sentence import build_summary, find_further_reason, summarize_finding, summarize_path


def make_finding(name: str, path: Any, expected: Any = ABSENT, live: Any = ABSENT, **more: Any) -> Finding:
    steps = parse_path(path) if isinstance(path, str) else path
    severity = classify_change(Difference(path=steps, expected=expected, live=live), f"AWS::{name}")
    fields = {"path": RedactedPath(steps), "expected": expected, "live": live, "severity": severity}
    return Finding(logical_id="Thing", resource_type=f"AWS::{name}", **(fields | more))


@pytest.mark.parametrize(
    ("name", "path", "expected", "live", "sentence"),
    [
        ("DynamoDB::Table", "", ABSENT, ABSENT, "the table was deleted"),
        ("RDS::DBInstance", "", ABSENT, ABSENT, "the DB instance was deleted"),
        ("SQS::Queue", "VisibilityTimeout", 30, 60, "VisibilityTimeout changed from 30 to 60"),
        ("Logs::LogGroup", "RetentionInDays", 30, 0, "RetentionInDays was removed"),
        ("Logs::LogGroup", "RetentionInDays", 0, 3653, "RetentionInDays is set to 3653"),
        ("Glue::Job", "LogUri", "logs", "", "LogUri was removed"),
        ("Glue::Job", "MaxRetries", 3, 0, "MaxRetries changed from 3 to 0"),
        ("Glue::Job", "Ratio", 5, 50.0, "Ratio changed from 5 to 50"),
        ("Glue::Job", "Ratio", 5.0, 5.5, "Ratio changed from 5 to 5.5"),
        ("A::B", "PublicAccess", False, True, "PublicAccess changed from false to true"),
        (
            "A::B",
            "Options",
            ABSENT,
            [{"Path": "/", "Color": "red", "PublicAccess": True}],
            "Options.PublicAccess is set to true",
        ),
        (
            "A::B",
            "Options",
            {"Color": "red", "BlockPublicReads": True},
            ABSENT,
            "Options.BlockPublicReads was removed",
        ),
        ("A::B", "Options", ABSENT, {"Color": "red"}, "Options is set"),
        ("SQS::Queue", "DelaySeconds", ABSENT, 5, "DelaySeconds is set to 5"),
        ("SQS::Queue", "Tags.team", ABSENT, "shop", "tag team was added"),
        ("SQS::Queue", "Tags.team", "shop", ABSENT, "tag team was removed"),
        ("SQS::Queue", "Tags.team", "shop", "data lake", 'tag team changed from shop to "data lake"'),
        ("SSM::Parameter", "Value", "a" * 41, "b", "the parameter's Value changed"),
        ("SSM::Parameter", "Value", "*** (#1f3a)", "*** (#77aa)", "the parameter's Value changed"),
        ("Glue::Table", "Columns", [{"Name": "a"}], [{"Name": "a"}, {"Name": "b"}], "Columns[b] was added"),
        ("Glue::Table", "Columns", [{"N": 1}, {"N": 2}], [{"N": 2}], "an entry of Columns was removed"),
        (
            "Glue::Table",
            "Columns",
            [{"N": 1}, {"N": 2}],
            [{"N": 3}, {"N": 4}],
            "an entry of Columns was added, and 3 more",
        ),
        (
            "RDS::DBInstance",
            "PubliclyAccessible",
            False,
            True,
            "the database has a public address (PubliclyAccessible changed from false to true)",
        ),
        (
            "S3::Bucket",
            "VersioningConfiguration",
            {"Status": "Enabled"},
            {"Status": "Suspended"},
            "versioning is disabled (VersioningConfiguration.Status changed from Enabled to Suspended)",
        ),
        (
            "RDS::DBInstance",
            "PubliclyAccessible",
            True,
            False,
            "PubliclyAccessible changed from true to false",
        ),
    ],
)
def test_sentence_names_the_change(name: str, path: str, expected: Any, live: Any, sentence: str) -> None:
    assert summarize_finding(make_finding(name, path, expected, live)) == sentence


@pytest.mark.parametrize(
    ("protocol", "first", "last", "source", "sentence"),
    [
        ("tcp", 22, 22, "0.0.0.0/0", "port 22 is open to the internet"),
        ("udp", 53, 54, "0.0.0.0/0", "UDP ports 53-54 are open to the internet"),
        ("-1", -1, -1, "0.0.0.0/0", "all ports are open to the internet"),
        ("icmp", -1, -1, "0.0.0.0/0", "ICMP is open to the internet"),
        ("tcp", 5432, 5432, "10.0.0.0/8", "port 5432 is open to 10.0.0.0/8"),
        ("tcp", 5432, 5432, "***", "more inbound traffic is allowed (SecurityGroupIngress.key was added)"),
    ],
)
def test_inbound_rule_names_its_ports(
    protocol: str, first: int, last: int, source: str, sentence: str
) -> None:
    rule = {"IpProtocol": protocol, "FromPort": first, "ToPort": last, "CidrIp": source}
    added = make_finding("EC2::SecurityGroup", "SecurityGroupIngress.key", live=rule)
    assert summarize_finding(added) == sentence
    removed = make_finding("EC2::SecurityGroup", "SecurityGroupIngress.key", expected=rule)
    assert summarize_finding(removed) == "SecurityGroupIngress.key was removed"


def test_new_description_of_a_public_rule_opens_no_port() -> None:
    rule = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
    finding = make_finding(
        "EC2::SecurityGroup", "SecurityGroupIngress.key", rule, rule | {"Description": "x"}
    )
    assert summarize_finding(finding) == "SecurityGroupIngress.key.Description is set to x"


def test_deciding_leaf_is_named_from_the_redacted_value() -> None:
    finding = make_finding("A::B", "Options", live={"RoleArn": "arn:aws:iam::111122223333:role/planted"})
    masked = replace(finding, live=mark_redacted({"RoleArn": "***"}))
    assert (finding.severity.level, "planted" in repr(build_summary(masked))) == ("high", False)


def test_template_mismatch_is_not_called_a_change() -> None:
    finding = make_finding("SQS::Queue", "DelaySeconds", 30, 60, kind=Kind.TEMPLATE_MISMATCH)
    assert summarize_finding(finding) == "DelaySeconds is 60, but the template has 30"
    assert build_summary(finding).to_past().text == "DelaySeconds was 60, but the template has 30"


@pytest.mark.parametrize(
    ("path", "rule", "reason", "sentence"),
    [
        ("Filters.a", "ADD-CHILD", "an added filter forwards", "an added filter forwards"),
        ("Urls.a", "ADD-PUBLIC", "a public URL was added", "a public URL was added"),
        ("Filters.a", "A-MEMBER", "data leaves", "data leaves (an entry of Filters was added)"),
        ("Policy", "P-RES-PUB", "it is public", "it is public (Policy is set)"),
    ],
)
def test_addition_says_what_it_does(path: str, rule: str, reason: str, sentence: str) -> None:
    severity = build_severity(rule, SeverityLevel.HIGH, reason).add_note("a note")
    finding = make_finding("Logs::LogGroup", path, live={"A": 1}, kind=Kind.ADDITION, severity=severity)
    assert summarize_finding(finding) == sentence


def test_overridden_severity_keeps_the_sentence() -> None:
    finding = make_finding("RDS::DBInstance", "PubliclyAccessible", False, True)
    lowered = replace(finding.severity, level=SeverityLevel.LOW, built_in_level=finding.severity.level)
    assert summarize_finding(replace(finding, severity=lowered)) == summarize_finding(finding)


@pytest.mark.parametrize(
    "text",
    ["a\nb", "\x1b[2J", "a\u202eb", "a\u3164", "<b>", "=cmd|x", "a;=1", "https://a.example", "@here", "***"],
)
def test_hostile_names_and_values_are_left_out(text: str) -> None:
    assert summarize_finding(make_finding("SQS::Queue", ("Tags", text), live="x")) == "a tag was added"
    assert summarize_finding(make_finding("SQS::Queue", "Tags.team", "x", text)) == "tag team changed"
    assert summarize_finding(make_finding("Glue::Job", ("Map", text), 1)) == "an entry of Map was removed"


def test_every_rule_gives_a_short_sentence() -> None:
    for rule in RULES:
        sentence = summarize_path("AWS::A::B", ("Name",), rule.severity).title
        assert re.fullmatch(r"[\w ,'/-]{10,70}", sentence), rule.id


@pytest.mark.parametrize(
    ("title", "rule", "wording", "further"),
    [
        ("Timeout changed from 3 to 9", "B-TUNE", Wording(title="a limit changed"), "a limit changed"),
        ("the database is public", "P-DB", Wording(title="the database is public"), ""),
        ("logs are off", "L-X", Wording(title="logs are off", consequence="none are kept"), "none are kept"),
        ("A changed", "L-X", Wording(title="logs are off", consequence="a risk"), "logs are off: a risk"),
        ("tag off was added", "L-X", Wording(title="off"), "off"),
        ("port 22 is open to the internet", "P-SG-ADMIN", Wording(title="an admin port is open"), ""),
    ],
)
def test_further_reason_omits_what_the_title_says(
    title: str, rule: str, wording: Wording, further: str
) -> None:
    severity = build_severity(rule, SeverityLevel.HIGH, wording)
    assert find_further_reason(severity, title) == further
    assert find_further_reason(severity.add_note("a note"), title) == f"{further}; a note".removeprefix("; ")


@pytest.mark.parametrize(
    ("type_name", "further"),
    [
        ("SQS::Queue", ""),
        ("SecretsManager::Secret", ""),
        ("CloudTrail::Trail", "API activity is no longer logged"),
    ],
)
def test_further_reason_does_not_repeat_a_deletion(type_name: str, further: str) -> None:
    severity = classify_deletion(f"AWS::{type_name}")
    assert find_further_reason(severity, "the thing was deleted", is_deleted=True) == further
