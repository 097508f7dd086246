"""Variables that are added to a function whose template has no `Environment`."""

from collections.abc import Callable

import pytest

from tests.support.cloudformation.account import Account

VENDOR, INTRUDER = "Worker:Environment.Variables.DD_SITE", "Worker:Environment.Variables.PROXY"
REVERT = ("drift", "Shop", "--revert", "--yes")
ACCEPT = ("drift", "Shop", "--accept", "--yes")
SECRET = "plumtree7harbour"


@pytest.fixture(params=[False, True], ids=["before the first scan", "after a snapshot"])
def edited(account: Account, request: pytest.FixtureRequest) -> Account:
    account.install_driftwarden()
    account.deploy_function(None, {})
    if request.param:
        assert account.find_drift() == []
    account.client("lambda").update_function_configuration(
        FunctionName="worker", Environment={"Variables": {"DD_SITE": "vendor", "PROXY": "intruder"}}
    )
    assert account.find_drift() == [VENDOR, INTRUDER]
    return account


def test_rule_for_one_variable_leaves_the_other_open(edited: Account) -> None:
    rule = '[[ignore]]\nlogical_id = "Worker"\npath = "Environment.Variables.DD_SITE"\nreason = "vendor"\n'
    edited.client("s3").put_object(Bucket="control", Key="ignore.toml", Body=rule)
    assert edited.run(*REVERT, "--remove-undeclared").status == 0
    assert edited.get_variables() == {"DD_SITE": "vendor"}
    assert edited.run("drift", "Shop").status == 0


def test_accepting_one_variable_leaves_the_other_open(edited: Account) -> None:
    assert edited.run(*ACCEPT, "--only", VENDOR).status == 0
    assert edited.find_drift() == [INTRUDER]
    assert edited.run(*REVERT, "--remove-undeclared").status == 0
    assert (edited.get_variables(), edited.find_drift()) == ({"DD_SITE": "vendor"}, [])


def test_variables_are_removed_one_by_one(edited: Account) -> None:
    assert edited.run(*REVERT, "--only", INTRUDER).status == 0
    assert (edited.get_variables(), edited.find_drift()) == ({"DD_SITE": "vendor"}, [VENDOR])
    assert edited.run(*REVERT, "--only", VENDOR).status == 0
    assert edited.find_drift() == []


def test_secret_variable_is_neither_shown_nor_stored(
    edited: Account, leaks: Callable[[str, str], bool]
) -> None:
    edited.set_variables(DB_PASSWORD=SECRET)
    assert "Worker:Environment.Variables.DB_PASSWORD" in edited.find_drift()
    runs = [edited.run(*command) for command in (("drift", "Shop"), ("drift", "Shop", "--json"), ACCEPT)]
    outputs = [*(run.out + run.err for run in runs), *map(edited.read_bucket, ("control", "reports"))]
    assert not leaks("\n".join(outputs), SECRET)
