"""Ignore rules: matching, expiry, unused rules and parse errors."""

from __future__ import annotations

from datetime import date
from typing import Any

import pytest

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.ignore_rules import apply_rules
from driftwarden.core.model import Change, Finding, NotComparedCause, Outcome, StackRef, StackReport
from driftwarden.core.rule_file import parse_rules

TODAY = date(2026, 3, 1)
RULE = """
[[ignore]]
stack = "Shop*"
logical_id = "Params"
path = "Parameters"
reason = "tuned by hand"
owner = "team-data"
expires = 2026-03-31
"""


def make_report(*changes: Any, stack: str = "Shop", appeared: tuple[Change, ...] = (), **fields: Any) -> Any:
    finding = Finding(
        logical_id="Params",
        resource_type="AWS::RDS::DBParameterGroup",
        outcome=Outcome.DRIFTED if changes else Outcome.CLEAN,
        changes=changes,
        appeared=appeared,
        **fields,
    )
    return StackReport(ref=StackRef(stack, "eu-west-1"), findings=(finding,))


def make_change(*path: Any) -> Any:
    return Change(path=path, state="1", aws="0")


def apply_rule_file(text: str, *reports: StackReport, today: date = TODAY) -> Any:
    return apply_rules(reports, parse_rules(text), today)


def get_only_finding(reports: tuple[StackReport, ...]) -> Any:
    (stack_report,) = reports
    return stack_report.findings[0]


def test_a_match_moves_to_ignored_with_the_reason_and_the_resource_is_clean() -> None:
    finding = get_only_finding(apply_rule_file(RULE, make_report(make_change("Parameters", "rds.force_ssl"))))
    assert finding.outcome is Outcome.CLEAN
    assert finding.changes == ()
    assert [(entry.change.path, entry.reason) for entry in finding.ignored] == [
        (("Parameters", "rds.force_ssl"), "tuned by hand")
    ]


def test_other_changes_of_the_resource_stay() -> None:
    finding = get_only_finding(
        apply_rule_file(RULE, make_report(make_change("Parameters", "a"), make_change("Family")))
    )
    assert finding.outcome is Outcome.DRIFTED
    assert [entry.path for entry in finding.changes] == [("Family",)]


def test_a_partly_compared_resource_does_not_become_clean() -> None:
    partly = make_report(make_change("Parameters", "a"), cause=NotComparedCause.UNRESOLVED_TOKEN)
    assert get_only_finding(apply_rule_file(RULE, partly)).outcome is Outcome.NOT_COMPARED


def test_undeclared_values_are_ignored_too() -> None:
    finding = get_only_finding(apply_rule_file(RULE, make_report(appeared=(make_change("Parameters"),))))
    assert finding.appeared == ()
    assert finding.ignored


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
    assert rule.covers(path) is covered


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
    assert (
        bool(get_only_finding(apply_rule_file(text, make_report(make_change("Parameters")))).ignored) is hides
    )


def test_a_rule_for_another_stack_hides_nothing() -> None:
    reports = apply_rule_file(RULE, make_report(make_change("Parameters"), stack="Billing"))
    assert get_only_finding(reports).outcome is Outcome.DRIFTED
    assert reports[0].warnings == ()


def test_unused_rule_warns_once_with_its_owner() -> None:
    reports = apply_rule_file(
        RULE, make_report(make_change("Family")), make_report(make_change("Family"), stack="Shop2")
    )
    (warning,) = reports[0].warnings
    assert "matches nothing" in warning
    assert "team-data" in warning
    assert reports[1].warnings == ()


def test_rule_applies_through_its_expiry_date() -> None:
    subject = make_report(make_change("Parameters"))
    assert get_only_finding(apply_rule_file(RULE, subject, today=date(2026, 3, 31))).outcome is Outcome.CLEAN
    late = apply_rule_file(RULE, subject, today=date(2026, 4, 1))
    assert get_only_finding(late).outcome is Outcome.DRIFTED
    (warning,) = late[0].warnings
    assert "expired on 2026-03-31" in warning
    assert "team-data" in warning


def test_rule_that_matches_in_any_stack_is_used() -> None:
    reports = apply_rule_file(
        RULE, make_report(make_change("Family")), make_report(make_change("Parameters"), stack="Shop2")
    )
    assert reports[0].warnings == reports[1].warnings == ()


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("[[ignore]\n", "line 1"),
        ("[ignore]\npath = 'A'\n", r"\[\[ignore\]\]"),
        ("# ours\n\nrule = 1\n", ":3: rule"),
        (RULE.replace("reason", "because"), r":6: ignore.0.because: no such setting"),
        (RULE.replace('reason = "tuned by hand"', ""), r":2: ignore.0.reason"),
        (RULE.replace('reason = "tuned by hand"', 'reason = " "'), r":6: ignore.0.reason"),
        (RULE.replace("tuned by hand", "..."), r":6: ignore.0.reason: explain"),
        (RULE.replace("2026-03-31", '"soon"'), r":8: ignore.0.expires"),
        (RULE.replace('"Parameters"', '"A..B"'), r":5: ignore.0.path"),
        (RULE.replace('"Parameters"', '"A["'), r":5: ignore.0.path"),
        (RULE.replace('logical_id = "Params"\n', ""), r":2: ignore.0: logical_id or type"),
        (RULE + RULE.replace('"Shop*"', "5"), r":11: ignore.1.stack"),
    ],
)
def test_a_bad_rule_is_an_error_that_names_file_rule_and_line(text: str, message: str) -> None:
    with pytest.raises(ConfigurationError, match=message) as raised:
        parse_rules(text, source="rules.toml")
    assert str(raised.value).startswith("rules.toml")


def test_an_empty_file_has_no_rules() -> None:
    assert parse_rules("") == ()
