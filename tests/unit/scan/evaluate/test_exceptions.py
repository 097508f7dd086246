"""Rules match content: they hide another tool's change, but no other change at the same place."""

import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

import driftwarden
from driftwarden.core.difference import Difference
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.findings import Finding, Kind, StackReport
from driftwarden.core.model import ABSENT
from driftwarden.core.redacted import RedactedPath, mark_redacted
from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.responses.rule_text import format_ignore_rule
from driftwarden.scan.evaluate.rule_checks import list_rule_ids, rate_rule
from driftwarden.scan.evaluate.rule_conditions import meets_conditions
from tests.support.paths import ROOT
from tests.support.scan.elements import GROUP, MANAGED, SECRET, pair, rule
from tests.support.scan.ignore_rules import FUNCTION, ignore, is_quiet, scan
from tests.support.scanners import make_record, scan_offline

GUIDE = (ROOT / "docs/reference/rule-file.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"```toml\n(.*?)```", GUIDE.partition("\n## Recipes\n")[2], re.DOTALL)
RECIPES = "".join(sorted(BLOCKS, key=lambda block: not block.startswith("trusted_accounts")))
LAYER = "arn:aws:lambda:us-east-1:464622532012:layer:Datadog-Extension:65"
FORWARDER = "arn:aws:lambda:us-east-1:111122223333:function:datadog-forwarder"
ARCHIVE = "arn:aws:logs:us-east-1:444455556666:destination:archive"
CONTROLLER = {
    "IpProtocol": "tcp",
    "FromPort": 80,
    "ToPort": 80,
    "Description": "elbv2.k8s.aws/targetGroupBinding=shared",
}
HIGH = Severity(level=SeverityLevel.HIGH, reason="", rule="")


def variables(**values: str) -> Any:
    return {"Variables": values}


def records(*values: str) -> Any:
    return {"ResourceRecords": [{"Value": value} for value in values]}


def move_to_other_account(arn: str) -> str:
    return re.sub(r"\d{12}", "999900001111", arn)


@pytest.mark.parametrize(
    ("kind", "name", "before", "vendor", "intruder"),
    [
        (FUNCTION, "Tags", ABSENT, [pair("AutoTag_Creator")], [pair("AutoTag_Creator"), pair("team")]),
        (
            "EC2::Subnet",
            "Tags",
            [],
            [pair("karpenter.sh/discovery", "shop")],
            [pair("karpenter.sh/discovery")],
        ),
        (
            "EC2::Instance",
            "Tags",
            [pair("team")],
            [pair("team"), pair("StateChanged")],
            [pair("StateChanged")],
        ),
        ("Logs::LogGroup", "RetentionInDays", 30, 365, 1),
        (FUNCTION, "Layers", ABSENT, [LAYER], [LAYER, move_to_other_account(LAYER)]),
        (FUNCTION, "Layers", ["own"], [LAYER, "own"], [LAYER]),
        (FUNCTION, "Environment", ABSENT, variables(DD_SITE="datadoghq.com"), variables(DD_SITE="a.example")),
        (
            GROUP,
            "SecurityGroupIngress",
            [],
            [CONTROLLER | {"SourceSecurityGroupId": "sg-0123456789abcdef0"}],
            [CONTROLLER | {"CidrIp": "198.51.100.7/32"}],
        ),
        (
            "IAM::Role",
            "ManagedPolicyArns",
            ABSENT,
            [f"{MANAGED}AmazonSSMManagedInstanceCore"],
            [f"{MANAGED}AdministratorAccess"],
        ),
        (
            "EC2::Instance",
            "IamInstanceProfile",
            "",
            "arn:aws:iam::111122223333:instance-profile/AmazonSSMRoleForInstancesQuickSetup",
            "admin",
        ),
    ],
)
def test_recipe_and_printed_rule_hide_only_the_vendor(
    kind: str, name: str, before: Any, vendor: Any, intruder: Any
) -> None:
    (finding,) = scan(kind, name, before, vendor).findings
    # For a low or medium finding, the printed rule covers any value.
    pinned = replace(finding, severity=replace(finding.severity, built_in_level=SeverityLevel.HIGH))
    for rules in (RECIPES, "\n".join(format_ignore_rule("Shop", pinned))):
        report = scan(kind, name, before, vendor, rules)
        (suppressed,) = report.findings
        assert suppressed.suppression
        assert suppressed.suppression.pins_value or not suppressed.severity.level.is_at_least(
            SeverityLevel.HIGH
        )
        assert not any("no effect" in warning for warning in report.warnings)
        assert not is_quiet(scan(kind, name, before, intruder, rules))


@pytest.mark.parametrize(
    ("kind", "path", "vendor", "intruder"),
    [
        (
            "Logs::LogGroup",
            ("SubscriptionFilters", "DD_LOG_SUBSCRIPTION_FILTER_a"),
            {"destinationArn": FORWARDER},
            {"destinationArn": ARCHIVE},
        ),
        (
            "Logs::LogGroup",
            ("SubscriptionFilters", "central"),
            {"destinationArn": ARCHIVE},
            {"destinationArn": move_to_other_account(ARCHIVE)},
        ),
        (
            "Route53::HostedZone",
            ("Records", "a.apps.example.com:A"),
            records("192.0.2.1"),
            records("192.0.2.1", "198.51.100.7"),
        ),
        (
            "Route53::HostedZone",
            ("Records", "a.apps.example.com:A"),
            records("192.0.2.1"),
            {"AliasTarget": {}},
        ),
        (
            "Route53::HostedZone",
            ("Records", "a.apps.example.com:TXT"),
            records('"heritage=external-dns,external-dns/owner=shop"'),
            records('"v=spf1"'),
        ),
        (
            "Route53::HostedZone",
            ("Records", "test.example.com:NS"),
            records("ns-1.awsdns-01.org."),
            records("ns-1.awsdns-01.org.", "ns.example."),
        ),
    ],
)
def test_recipe_hides_only_the_vendors_child(kind: str, path: Any, vendor: Any, intruder: Any) -> None:
    def scan_child(live: Any) -> StackReport:
        child = Difference(path=path, live=live, kind=Kind.ADDITION, severity=HIGH)
        return scan_offline(
            (make_record(kind, {}), {}),
            rules=RECIPES,
            select_differences=lambda _, results: [replace(results[0], differences=(child,))],
        )[0]

    assert (is_quiet(scan_child(vendor)), is_quiet(scan_child(intruder))) == (True, False)


TEXT = st.text() | st.text("*'\"\\.\n")
VALUES = st.recursive(
    TEXT | st.integers() | st.booleans() | st.none() | st.floats(allow_nan=False),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(TEXT, inner, max_size=3),
    max_leaves=5,
)


@given(TEXT, VALUES | st.just(ABSENT))
def test_printed_rule_is_valid_for_any_key_and_value(key: str, live: Any) -> None:
    finding = Finding(
        logical_id="It", resource_type="T", path=RedactedPath(("A", key)), live=live, severity=HIGH
    )
    (parsed,) = parse_rules("\n".join(format_ignore_rule("Shop", finding)))
    assert parsed.path == finding.path
    assert meets_conditions(parsed, finding, live)
    assert not meets_conditions(parsed, finding, f"{live}x")


@pytest.mark.parametrize("stack", ["Shop", None])
@pytest.mark.parametrize(("level", "covers"), [("low", True), ("medium", True), ("high", False)])
def test_printed_rule_covers_other_values_only_below_high(stack: str, level: str, covers: bool) -> None:
    severity = replace(HIGH, level=SeverityLevel(level))
    finding = Finding(
        logical_id="It",
        resource_type="T",
        path=RedactedPath(("A",)),
        live=mark_redacted(1),
        severity=severity,
    )
    (parsed,) = parse_rules("\n".join(format_ignore_rule(stack, finding)))
    assert (meets_conditions(parsed, finding, 2), meets_conditions(parsed, finding, ABSENT)) == (
        covers,
        covers,
    )


@pytest.mark.parametrize("stack", ["Shop", None])
def test_printed_rule_for_a_masked_path_does_not_cover_other_entries(stack: str | None) -> None:
    (finding,) = scan("SQS::Queue", "Tags", [], [pair("***", "a")]).findings
    rules = "\n".join(format_ignore_rule(stack, finding))
    assert is_quiet(scan("SQS::Queue", "Tags", [], [pair("***", "a")], rules))
    for other in (pair("***", "b"), pair("team", "a")):
        assert not is_quiet(scan("SQS::Queue", "Tags", [], [other], rules))


@pytest.mark.parametrize("override", ["", "[[severity]]\ntype = '*'\nlevel = 'low'\nreason = 'a sandbox'"])
def test_finding_above_the_ceiling_is_reported(override: str) -> None:
    rules = ignore("SecurityGroupIngress", "max_severity = 'high'") + override
    report = scan(GROUP, "SecurityGroupIngress", [], [rule(81), rule(22)], rules)
    assert [bool(finding.suppression) for finding in report.findings] == [True, False]


@pytest.mark.parametrize(
    ("port", "condition", "is_pinned"),
    [
        (81, "", False),
        (81, "fields.CidrIp = '*'", False),
        (81, "fields.CidrIp = '0.*'", True),
        (22, "fields.CidrIp = '0.*'", False),
        (22, "fields.CidrIp = '0.0.0.0/0'", True),
    ],
)
def test_only_a_specific_condition_pins_a_value(port: int, condition: str, is_pinned: bool) -> None:
    name = "SecurityGroupIngress"
    (finding,) = scan(GROUP, name, [], [rule(port)], ignore(name, condition)).findings
    assert finding.suppression
    assert finding.suppression.pins_value is is_pinned


@pytest.mark.parametrize("name", ["Tags", "Description"])
def test_policy_text_in_a_label_is_not_rated_above_the_announcement_of_its_rule(name: str) -> None:
    text = '{"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "*"}]}'
    before, after = ([], [pair("Policy", text)]) if name == "Tags" else ("a", text)
    (finding,) = scan("IAM::Role", name, before, after).findings
    assert rate_rule(parse_rules(ignore(name))[0], ()).is_at_least(finding.severity.level)


def test_rule_neither_prints_nor_tests_a_secret() -> None:
    edit = FUNCTION, "Environment", variables(A="1"), variables(A="1", DB_PASSWORD=SECRET)
    printed = "\n".join(format_ignore_rule("Shop", scan(*edit).findings[0]))
    (finding,) = scan(*edit, printed).findings
    assert SECRET not in printed
    assert finding.suppression
    assert not finding.suppression.pins_value
    assert not is_quiet(scan(*edit, ignore("Environment", f"value = '{SECRET[:3]}*'")))


@pytest.mark.parametrize(
    ("rules", "message"),
    [
        (ignore("Tagz.a"), "no property Tagz. Did you mean Tags?"),
        (ignore("Tags[0]"), "keys, not positions"),
        (ignore("Tags.a.sh/b"), 'Tags."a.sh/b"'),
        (ignore("Tags.a", "type = 'AWS::SQS::Queues'"), "not a known resource type"),
        (ignore("Tags.a", "value = 1") + ignore("Tags"), "ignores every value"),
        (ignore("Tagz", "level = 'low'").replace("ignore", "severity"), "no property"),
    ],
)
def test_rule_without_effect_gets_a_warning_with_its_line(rules: str, message: str) -> None:
    (warning,) = scan("SQS::Queue", "Tags", [], [pair("a")], rules).warnings
    assert " 1 (line 1" in warning
    assert message in warning


@pytest.mark.parametrize(
    "more",
    [
        "value = 1\nabsent = true",
        "fields = {}",
        "fields = { 'a..b' = 1 }",
        "absent = false",
        "stack = ''",
        "max_severity = 'x'",
    ],
)
def test_impossible_condition_is_an_error(more: str) -> None:
    with pytest.raises(ConfigurationError, match=r"file:[15]: .*entry 1 of ignore"):
        parse_rules(ignore("Tags", more))


def test_severity_rule_with_an_unknown_id_gets_a_warning() -> None:
    rules = "[[severity]]\nrule = 'P-SG-ADMN'\nlevel = 'low'\nreason = 'test group'\n"
    (warning,) = scan(FUNCTION, "Role", "a", "b", rules).warnings
    assert "(line 1: test group) has no effect: there is no built-in rule P-SG-ADMN" in warning


def test_every_built_in_rule_id_is_known() -> None:
    package = Path(driftwarden.__file__).parent
    files = (*package.glob("severity/*.py"), *package.glob("scan/**/*.py"))
    source = "".join(file.read_text(encoding="utf-8") for file in files)
    assert set(re.findall(r'"([A-Z]+-[A-Z0-9-]+|G\d)"', source)) <= list_rule_ids()


def test_rule_for_an_added_trigger_does_not_hide_the_loss_of_the_stacks_own_in_silence() -> None:
    own = {"QueueArn": "arn:aws:sqs:eu-west-1:111122223333:uploads", "Events": ["s3:ObjectCreated:*"]}
    custom = {"BucketName": "it", "NotificationConfiguration": {"QueueConfigurations": [own]}}
    triggers = replace(
        make_record("", custom, logical_id="Own"), resource_type="Custom::S3BucketNotifications"
    )
    added = {"Queue": "arn:aws:sqs:eu-west-1:111122223333:audit", "Event": "s3:ObjectRemoved:*"}
    rules = ignore("NotificationConfiguration", f"fields.'[*].Queue' = '{added['Queue']}'")
    pinned = []
    for entries in ([{"Queue": own["QueueArn"], "Event": "s3:ObjectCreated:*"}, added], [added]):
        live = {"NotificationConfiguration": {"QueueConfigurations": entries}}
        (report,) = scan_offline((make_record("S3::Bucket", {}), live), (triggers, {}), rules=rules)
        pinned += [finding.suppression and finding.suppression.pins_value for finding in report.findings]
    assert pinned == [True, False]
