"""A rule whose path leads into a finding hides all of that finding, or has no effect."""

from typing import Any

import pytest

from driftwarden.core.severity import SeverityLevel
from tests.support.reverts.planning import expect_resolved, plan_subject
from tests.support.scan.elements import SECRET, pair
from tests.support.scan.ignore_rules import FUNCTION, ignore, is_quiet, scan

TASK = "ECS::TaskDefinition"
CONTAINERS = "ContainerDefinitions"


def container(image: str = "app:1", password: str = SECRET, **fields: Any) -> dict[str, Any]:
    return {"Image": image, "Environment": [{"Name": "DB_PASSWORD", "Value": password}], **fields}


@pytest.mark.parametrize(
    ("path", "live", "is_suppressed"),
    [
        ("Layers.vendor", ["a", "vendor", "b"], True),
        ("Layers[1]", ["a", "vendor", "b"], True),
        ("Layers.b", ["a"], True),
        ("Layers.vendor", ["a", "b", "vendor", "intruder"], False),
        ("Layers.vendor", ["a", "vendor"], False),
        ("Layers[1]", ["a", "vendor"], False),
        ("Layers.vendor", ["b", "a"], False),
    ],
)
def test_rule_for_an_element_hides_a_list_without_other_changes(
    path: str, live: list[str], is_suppressed: bool
) -> None:
    assert is_quiet(scan(FUNCTION, "Layers", ["a", "b"], live, ignore(path))) is is_suppressed


def test_several_rules_can_cover_one_finding() -> None:
    assert is_quiet(scan(FUNCTION, "Layers", ["a"], ["a", "b", "c"], ignore("Layers.b") + ignore("Layers.c")))


def test_rule_can_name_the_value_of_a_tag() -> None:
    rules = ignore("Tags.team.Value")
    assert is_quiet(scan("SQS::Queue", "Tags", [pair("team", "a")], [pair("team", "b")], rules))


@pytest.mark.parametrize(("password", "is_suppressed"), [(SECRET, True), (f"other-{SECRET}", False)])
def test_rule_for_a_field_does_not_hide_a_changed_secret_beside_it(
    password: str, is_suppressed: bool
) -> None:
    before = [container(Name="app")]
    after = [container("app:2", password, Name="app")]
    assert is_quiet(scan(TASK, CONTAINERS, before, after, ignore(f"{CONTAINERS}.app.Image"))) is is_suppressed


@pytest.mark.parametrize("expiry", ["", "expires = 2020-01-31"])
@pytest.mark.parametrize(
    "rule",
    [
        ignore(f'{CONTAINERS}."*GUESS*"'),
        ignore(f'{CONTAINERS}."*GUESS*".Image'),
        ignore(f"{CONTAINERS}[*]", "fields.'Environment[*].Value' = 'GUESS*'"),
    ],
)
def test_right_and_wrong_guess_of_a_secret_give_the_same_report(rule: str, expiry: str) -> None:
    outcomes = []
    for guess in (SECRET[:5], "wrong"):
        rules = rule.replace("GUESS", guess) + expiry
        report = scan(TASK, CONTAINERS, [container()], [container("app:2")], rules)
        outcomes.append((is_quiet(report), report.warnings))
    assert outcomes[0] == outcomes[1]


def test_revert_takes_no_part_of_a_live_value() -> None:
    """Otherwise it would keep the public principal, and remove the condition that limits it."""
    own = {"Sid": "Use", "Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "a.example"}}
    edited = {**own, "Principal": {"AWS": "*"}, "Condition": {"StringEquals": {"aws:PrincipalOrgID": "o-1"}}}
    declared = {"AssumeRolePolicyDocument": {"Statement": [own]}}
    planned = plan_subject(
        "AWS::IAM::Role",
        {"AssumeRolePolicyDocument": {"Statement": [edited]}},
        observed=declared,
        ignored=["AssumeRolePolicyDocument.Statement.Use.Principal"],
    )
    assert expect_resolved(planned).desired.values == declared


@pytest.mark.parametrize(("override", "level"), [("critical", "critical"), ("low", "medium")])
def test_override_can_only_raise_a_suppressed_finding(override: str, level: str) -> None:
    rules = ignore("DelaySeconds") + f"[[severity]]\ntype = '*'\nlevel = '{override}'\nreason = 'orders'"
    (finding,) = scan("SQS::Queue", "DelaySeconds", 1, 9, rules).findings
    assert finding.suppression
    assert finding.severity.level is SeverityLevel(level)
