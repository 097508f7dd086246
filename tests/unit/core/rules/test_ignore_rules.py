"""Ignore rules: matching, expiry, unused rules and parse errors."""

from datetime import date
from typing import Any

import pytest

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.findings import StackReport
from driftwarden.core.formatting.paths import matches_path
from driftwarden.core.model import UNKNOWN, Outcome
from driftwarden.core.rules.ignore_rules import RuleUsage
from driftwarden.core.rules.rule_file import parse_rules
from tests.support.scanners import make_record, scan_offline

RULE = """
[[ignore]]
stack = "Shop*"
logical_id = "Params"
path = "Parameters"
reason = "tuned by hand"
owner = "team-data"
expires = 2999-03-31
"""


DECLARED = {"Family": "postgres16", "Parameters": {"rds.force_ssl": "1"}}
TUNED = {**DECLARED, "Parameters": {"rds.force_ssl": "0"}}


def scan(
    rules: str, live: Any = TUNED, declared: Any = DECLARED, observed: Any = None, **options: Any
) -> list[StackReport]:
    record = make_record("RDS::DBParameterGroup", declared, observed, logical_id="Params")
    return scan_offline((record, live), rules=rules, **options)


@pytest.mark.parametrize(
    ("kind", "declared", "observed"),
    [
        ("modified", DECLARED, DECLARED),
        ("templateMismatch", DECLARED, TUNED),
        ("undeclared", {}, {"Parameters": {}}),
    ],
)
def test_rule_suppresses_each_kind_with_its_reason(kind: str, declared: Any, observed: Any) -> None:
    (report,) = scan(RULE, TUNED, declared, observed)
    (finding,) = report.findings
    assert finding.suppression
    assert (finding.kind, finding.suppression.reason) == (kind, "tuned by hand")
    assert report.resources[0].outcome is Outcome.CLEAN


def test_other_changes_of_the_resource_stay() -> None:
    (report,) = scan(RULE, {**TUNED, "Family": "mysql8"})
    assert report.resources[0].outcome is Outcome.DRIFTED
    assert [item.path for item in report.findings if not item.suppression] == [("Family",)]


def test_a_partly_compared_resource_does_not_become_clean() -> None:
    (report,) = scan(RULE, {**TUNED, "Family": UNKNOWN})
    assert report.resources[0].outcome is Outcome.NOT_COMPARED


@pytest.mark.parametrize(
    ("pattern", "path", "covered"),
    [
        ("Parameters", ("Parameters",), True),
        ("Parameters", ("Parameters", "a", 3), True),
        ("Parameters", ("ParametersMore",), False),
        ("Parameters.rds", ("Parameters", "rds.force_ssl"), False),
        ("Parameters.rds", ("Parameters", "rds", "x"), True),
        ('Parameters."rds.force_ssl"', ("Parameters", "rds.force_ssl"), True),
        ('Parameters["rds.force_ssl"]', ("Parameters", "rds.force_ssl"), True),
        ("Parameters.*.Value", ("Parameters", "a", "Value"), True),
        ("Parameters.*.Value", ("Parameters", "a", "Name"), False),
        ("Rules[0].Id", ("Rules", 0, "Id"), True),
        ("Rules[*].Id", ("Rules", 4, "Id"), True),
        ("Rules.Id", ("Rules", 0, "Id"), False),
        ("Parameters.a", ("Parameters",), False),
        ("*", ("Anything", "at", "all"), True),
    ],
)
def test_paths_match_by_segment_and_include_nested_paths(pattern: str, path: Any, covered: bool) -> None:
    (rule,) = parse_rules(RULE.replace('"Parameters"', f"'{pattern}'"))
    assert matches_path(rule.path, path) is covered


@pytest.mark.parametrize(
    ("line", "hides"),
    [
        ('type = "AWS::RDS::*"', True),
        ('type = "AWS::RDS::DBInstance"', False),
        ('logical_id = "Par?ms"', True),
        ('logical_id = "params"', False),
    ],
)
def test_resources_are_named_by_logical_id_or_type(line: Any, hides: bool) -> None:
    text = RULE.replace('logical_id = "Params"', line)
    assert bool(scan(text)[0].findings[0].suppression) is hides


def test_a_rule_for_another_stack_hides_nothing() -> None:
    (report,) = scan(RULE, stacks=["Billing"])
    assert (report.resources[0].outcome, report.warnings) == (Outcome.DRIFTED, ())


def test_unused_rule_warns_once_with_its_owner() -> None:
    usage = RuleUsage()
    reports = scan(RULE, DECLARED, stacks=["Shop", "Shop2"], rule_use=usage)
    (warning,) = usage.list_unused_warnings()
    assert "matches nothing" in warning
    assert "team-data" in warning
    assert [report.warnings for report in reports] == [(), ()]


def test_rule_applies_through_its_expiry_date() -> None:
    (rule,) = parse_rules(RULE)
    assert (rule.has_expired(date(2999, 3, 31)), rule.has_expired(date(2999, 4, 1))) == (False, True)
    (late,) = scan(RULE.replace("2999", "2020"))
    assert late.resources[0].outcome is Outcome.DRIFTED
    (warning,) = late.warnings
    assert "expired on 2020-03-31" in warning
    assert "team-data" in warning


def test_rule_that_matches_in_any_scan_is_used() -> None:
    usage = RuleUsage()
    for live in (DECLARED, TUNED, DECLARED):
        assert scan(RULE, live, rule_use=usage)[0].warnings == ()
    assert usage.list_unused_warnings() == []


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("[[ignore]\n", "line 1"),
        ("[ignore]\npath = 'A'\n", r"\[\[ignore\]\]"),
        ("# ours\n\nrule = 1\n", ":3: rule"),
        (RULE.replace("reason", "because"), r":6: because in entry 1 of ignore: no such setting"),
        (RULE.replace('reason = "tuned by hand"', ""), r":2: reason in entry 1 of ignore"),
        (RULE.replace('reason = "tuned by hand"', 'reason = " "'), r":6: reason in entry 1 of ignore"),
        (RULE.replace("tuned by hand", "..."), r":6: reason in entry 1 of ignore: explain"),
        (RULE.replace("2999-03-31", '"soon"'), r":8: expires in entry 1 of ignore"),
        (RULE.replace('"Parameters"', '"A..B"'), r":5: path in entry 1 of ignore"),
        (RULE.replace('"Parameters"', '"A["'), r":5: path in entry 1 of ignore"),
        (RULE.replace('logical_id = "Params"\n', ""), r":2: entry 1 of ignore: logical_id or type"),
        (RULE + RULE.replace('"Shop*"', "5"), r":11: stack in entry 2 of ignore"),
    ],
)
def test_a_bad_rule_is_an_error_that_names_file_rule_and_line(text: str, message: str) -> None:
    with pytest.raises(ConfigurationError, match=message) as raised:
        parse_rules(text, location="rules.toml")
    assert str(raised.value).startswith("rules.toml")


def test_an_empty_file_has_no_rules() -> None:
    assert parse_rules("") == ()
