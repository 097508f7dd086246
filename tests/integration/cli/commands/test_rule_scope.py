"""A rule that `ignore` stores applies only in the account and region of its finding."""

import json
import tomllib
from typing import Any

import pytest

from tests.support.cli.printed_commands import find_command
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.memory.commands import run
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.shops import Shops, new_fleet
from tests.support.memory.tool_estate import build_queue
from tests.support.scan.cloudtrail_records import build_record, build_role_session

__all__ = ["new_fleet"]

FILE = "ignore.toml"
US, EU = "us-east-1", "eu-west-1"
CONFIRMED = ("--reason", "tuned", "--yes")
RULE = (
    "[[ignore]]\nstack = 'Shop0'\nlogical_id = 'Queue'\npath = 'VisibilityTimeout'\nmax_severity = 'medium'\n"
)
RULE += "reason = 'tuned'\n"


@pytest.fixture
def twins(new_fleet: Shops, monkeypatch: pytest.MonkeyPatch) -> Shops:
    """The stack `Shop0` in two regions. One edit changes the queue in each."""
    europe = FakeCloudFormation(monkeypatch, account=ACCOUNT, region=EU, is_regional=True)
    europe.deploy("Shop0", {"Queue": build_queue("Shop0-orders")})
    new_fleet.table |= {"regions": [US, EU], "include": ["Shop0"]}
    assert new_fleet.run() == []
    return new_fleet


@pytest.fixture
def ids(twins: Shops) -> dict[str, str]:
    twins.edit("Shop0", VisibilityTimeout=5)
    twins.run()
    return list_open()


def list_open() -> dict[str, str]:
    """Return the id of the open finding in each region."""
    rows = json.loads(run("status", "--json").out)["stacks"]
    return {row["region"]: row["findings"][0]["id"] for row in rows if row.get("findings")}


def list_limits(fleet: Shops) -> list[tuple[str, str]]:
    rules = tomllib.loads(fleet.account.objects[FILE].decode()).get("ignore", [])
    return [(rule.get("account", ""), rule.get("region", "")) for rule in rules]


def list_notices(alerts: list[Any]) -> list[str]:
    return [notice["message"] for alert in alerts for notice in alert.get("notices", ())]


def test_stack_of_the_same_name_stays_open_until_it_gets_its_own_rule(
    twins: Shops, ids: dict[str, str]
) -> None:
    preview = " ".join(run("ignore", ids[EU], *CONFIRMED).out.split())
    assert f"The rule applies only to stacks named Shop0 in {EU} of account {ACCOUNT}." in preview
    assert "`--all-stacks`" in preview
    assert "1 medium, in 1 stack." in preview
    twins.run()
    assert list(list_open()) == [US]

    run("ignore", ids[US], *CONFIRMED)
    twins.run()
    assert (list_open(), list_limits(twins)) == ({}, [(ACCOUNT, EU), (ACCOUNT, US)])

    run("ignore", ids[EU], "--withdraw", "--yes")
    twins.run()
    assert (list(list_open()), list_limits(twins)) == ([EU], [(ACCOUNT, US)])


def test_each_finding_of_one_command_gets_its_own_rule(twins: Shops, ids: dict[str, str]) -> None:
    assert "in 2 stacks." in run("ignore", ids[EU], ids[US], *CONFIRMED).out
    assert list_limits(twins) == [(ACCOUNT, EU), (ACCOUNT, US)]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("options", [("--all-stacks",), ("--by", "Tuner", "--stack", "Shop0")])
def test_wider_rule_applies_in_every_account_and_region(
    twins: Shops, ids: dict[str, str], options: tuple[str, ...]
) -> None:
    preview = " ".join(run("ignore", ids[EU], *options, *CONFIRMED).out.split())
    assert "in every account and region" in preview
    assert list_limits(twins) == [("", "")]


def test_existing_rule_for_all_accounts_is_not_added_again(twins: Shops, ids: dict[str, str]) -> None:
    twins.account.objects[FILE] = RULE.encode()
    assert "already has this rule" in run("ignore", ids[EU], *CONFIRMED).out


def test_widened_rule_is_announced(twins: Shops) -> None:
    for limit, scope in [
        (f"account = '{ACCOUNT}'\nregion = '{EU}'", f"Shop0 in {EU} of account {ACCOUNT}"),
        (f"account = '{ACCOUNT}'\nregion = 'eu-*'", f"Shop0 in eu-* of account {ACCOUNT}"),
        ("region = 'eu-*'", "Shop0 in eu-*"),
        ("", "Shop0"),
    ]:
        twins.account.objects[FILE] = (RULE + limit).encode()
        (added,) = (text for text in list_notices(twins.run()) if text.startswith("New rule"))
        assert added.endswith(f"(only in stacks named {scope})")


def test_alert_about_stacks_of_one_name_says_which_its_command_covers(twins: Shops) -> None:
    twins.wait(0.5)
    twins.edit("Shop0", VisibilityTimeout=5)
    request = {"queueUrl": build_queue("Shop0-orders")[1], "attributes": {"VisibilityTimeout": "5"}}
    for region in (US, EU):
        caller = {"userIdentity": build_role_session("Tuner", ACCOUNT, "job"), "awsRegion": region}
        twins.log_write(build_record("sqs", "SetQueueAttributes", request) | caller)
    (alert,) = twins.run()
    assert f"on 1 resource of stack Shop0 in {EU} of account {ACCOUNT}: driftwarden ignore" in alert["text"]

    preview = " ".join(run(*find_command(alert["text"], "ignore"), "--yes").out.split())
    assert "such as `--stack Shop0`" in preview
    assert list_limits(twins) == [(ACCOUNT, EU)]
