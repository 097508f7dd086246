"""A key for hidden values that cannot be used changes no verdict, and is one problem for the deployment."""

import json

import pytest

from tests.support.memory.denied_storage import DeniedStorage
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.intercepted_stack import InterceptedStack
from tests.support.memory.listed_stacks import list_kinds
from tests.support.memory.memory_aws import ROLE
from tests.support.memory.one_thread import one_thread

__all__ = ["memory_environment", "one_thread"]

KEY = "values/key"
PROBLEM = "the key for hidden values cannot be used"


@pytest.fixture
def shop(monkeypatch):
    return InterceptedStack(monkeypatch)


def spoil_key(shop, how):
    if how == "denied":
        shop.fail(f"GetObject {KEY}", "AccessDenied")
    elif how == "empty":
        shop.account.objects[KEY] = b""
    else:
        del shop.account.objects[KEY]


def test_scan_without_the_key_keeps_what_was_made_with_it(shop):
    shop.set_table("Plum hotfix")
    shop.scan()
    shop.scan()
    (before,) = shop.read("findings/")["findings"]
    key = shop.account.objects[KEY]
    spoil_key(shop, "denied")
    assert shop.scan() == []
    (after,) = shop.read("findings/")["findings"]
    assert [name for name in before if before[name] != after[name]] == ["lastSeen", "scanId", "count"]
    assert shop.account.objects[KEY] == key
    assert KEY in shop.read("latest/")["warnings"][0]
    shop.recover()
    assert shop.scan() == []


@pytest.mark.parametrize("how", ["denied", "empty", "deleted"])
@pytest.mark.parametrize("scans", [0, 2])
@pytest.mark.parametrize(
    ("end", "state"), [("Plum next", "overwritten"), ("Plum hotfix", "declared"), ("", "resolved")]
)
def test_finding_closes_for_the_right_reason(shop, how, scans, end, state):
    shop.set_table("Plum hotfix")
    shop.scan()
    spoil_key(shop, how)
    repeats = [alert for _ in range(scans) for alert in shop.scan() if PROBLEM not in alert]
    if end:
        shop.deploy(end)
    else:
        shop.set_table("Plum main")
    alerts = shop.scan() + shop.scan()
    assert (repeats, shop.get_states()) == ([], {"Function": state})
    assert ("lost in a stack update" in str(alerts)) is (state == "overwritten")


def test_each_edit_alerts_once_without_the_key(shop):
    shop.account.objects[KEY] = b""
    counts = []
    for table in ("Plum first", "Plum first", "Plum second"):
        shop.set_table(table)
        counts.append(sum("TABLE" in alert for alert in shop.scan()))
    assert counts == [1, 0, 1]
    assert not shop.read("findings/")["findings"][0].get("sealed")
    assert shop.account.objects.pop(KEY) == b""
    assert not any("TABLE" in alert for alert in shop.scan())
    shop.deploy("Plum next")
    assert "lost in a stack update" in str(shop.scan())


def test_listed_stacks_and_a_fleet_share_one_problem(monkeypatch):
    fleet = DeniedStorage(monkeypatch)
    account = fleet.account
    for name in ("Billing", "Search"):
        account.deploy(name, Function=("AWS::Lambda::Function", name, {"Role": ROLE, "Description": "Plum"}))
    fleet.fields["listedStacks"] = ["/us-east-1/cfn.Search"]

    def run(hours):
        alerts = []
        for _ in range(hours):
            account.scan("Search")
            alerts += fleet.run_hours(1)
        return [alert for alert in alerts if alert["problems"]]

    run(1)
    account.objects[KEY] = b""
    for name in ("Billing", "Search"):
        account.get(name, "Function")["Description"] = "Pear"
    fleet.record_writes(**{"lambda": "UpdateFunctionConfiguration20150331v2"})
    (alert,) = run(4)
    assert PROBLEM in alert["subject"]
    assert "s3://reports/values/key is too short" in alert["problems"][0]["message"]
    histories = [json.loads(body) for key, body in account.objects.items() if key.startswith("findings/")]
    assert sum(history.get("failedStorage") == ["key"] for history in histories) == 2

    del account.objects[KEY]
    assert list_kinds(run(3)) == ["failed resolved"]
