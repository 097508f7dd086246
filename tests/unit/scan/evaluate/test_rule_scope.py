"""An ignore rule or a severity override can be limited to an account and a region."""

import hashlib

import pytest

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.notices.rules import hash_rule, identify_rule
from driftwarden.scan.evaluate.critical_overrides import create_override_check
from tests.support.scanners import make_record, scan_offline

IGNORE = "[[ignore]]\nstack = 'Shop'\ntype = '*'\npath = 'DelaySeconds'\nreason = 'tuned'\n"
OVERRIDE = "[[severity]]\npath = 'DelaySeconds'\nlevel = 'critical'\nreason = 'orders'\n"
SHOP = StackId("111122223333", "eu-west-1", "Shop", SourceKind.CDKD)


@pytest.mark.parametrize(
    ("limit", "applies"),
    [
        ("", True),
        ("account = '111122223333'\nregion = 'eu-*'", True),
        ("account = '444455556666'", False),
        ("account = '111122223333'\nregion = 'eu-west-2'", False),
    ],
)
def test_rule_applies_only_in_its_account_and_region(limit: str, applies: bool) -> None:
    edit = make_record("SQS::Queue", {"DelaySeconds": 1}), {"DelaySeconds": 9}
    (ignored,) = scan_offline(edit, rules=IGNORE + limit)[0].findings
    (rated,) = scan_offline(edit, rules=OVERRIDE + limit)[0].findings
    assert (ignored.suppression is not None) is applies
    assert rated.severity.level == ("critical" if applies else "medium")
    assert (create_override_check(parse_rules(OVERRIDE + limit), SHOP) is not None) is applies


def test_stack_of_an_unknown_account_matches_only_a_rule_for_all_accounts() -> None:
    rules = parse_rules(f"{IGNORE}{IGNORE}account = '111122223333'")
    stack = StackId.from_ref(SHOP.ref, "")
    assert [rule.matches_stack(stack) for rule in rules] == [True, False]


def test_trusted_account_applies_to_the_stacks_of_other_accounts() -> None:
    (entry,) = parse_rules("trusted_accounts = ['444455556666']")
    assert entry.matches_stack(SHOP)


@pytest.mark.parametrize("rule", [IGNORE, OVERRIDE], ids=["ignore", "severity"])
@pytest.mark.parametrize("line", ["account = 'prod'", "account = ['111122223333']", "region = ''"])
def test_invalid_account_or_region_is_rejected(rule: str, line: str) -> None:
    with pytest.raises(ConfigurationError, match=line.split(maxsplit=1)[0]):
        parse_rules(rule + line)


@pytest.mark.parametrize("limit", ["", "account = '*'\nregion = '*'"])
def test_rule_without_limits_keeps_the_id_that_earlier_releases_stored(limit: str) -> None:
    (rule,) = parse_rules(IGNORE + limit)
    assert identify_rule(rule) == hash_rule(rule) + hashlib.sha256(b"Shop").hexdigest()[:32]
