"""The worst severity that a rule of the ignore file could hide."""

import pytest

from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.severity import SeverityLevel
from driftwarden.scan.evaluate.rule_checks import rate_rule
from driftwarden.severity.rules import RULES


def ignore(path: str, more: str = "") -> str:
    return f"[[ignore]]\ntype = '*'\npath = '{path}'\nreason = 'expected'\n{more}\n"


def rate(selector: str, level: str) -> str:
    return f"[[severity]]\n{selector}\nlevel = '{level}'\nreason = 'expected'\n"


@pytest.mark.parametrize(
    ("text", "level"),
    [
        (ignore("*"), "critical"),
        (ignore("*", "max_severity = 'medium'"), "medium"),
        (ignore("Tags.Team"), "high"),
        (ignore("Tags.Team", "max_severity = 'low'"), "low"),
        (ignore("T*"), "critical"),
        (ignore("Tags.Team") + rate("path = 'Tags'", "critical"), "critical"),
        (rate("type = '*'", "high"), "critical"),
        (rate("type = '*'", "critical"), "low"),
        (rate("rule = 'C-TAGABAC'", "low"), "high"),
        (rate("rule = 'C-TEXT'", "medium"), "low"),
        (rate("rule = 'C-TEXT'", "medium") + rate("rule = 'G5'", "critical"), "low"),
        (rate("rule = 'C-TEXT'", "medium") + rate("type = '*'", "high"), "high"),
        (rate("rule = 'ADD-CHILD'", "medium"), "critical"),
        (rate("rule = 'OF-A-LATER-RELEASE'", "low"), "critical"),
        ("trusted_accounts = ['444455556666']", "critical"),
    ],
)
def test_first_rule_is_rated_by_what_it_can_match(text: str, level: str) -> None:
    rules = parse_rules(text)
    assert rate_rule(rules[0], rules) == level


@pytest.mark.parametrize("path", [("Tags", "*", "Value"), ("Tags", "Public"), ("Description",)])
def test_no_built_in_rule_makes_a_label_critical(path: tuple[str, ...]) -> None:
    assert SeverityLevel.CRITICAL not in {rule.level for rule in RULES if rule.matches_path(path)}
