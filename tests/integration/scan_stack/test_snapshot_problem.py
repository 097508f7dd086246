"""A snapshot that scans cannot use is one problem of the account."""

from collections.abc import Callable
from functools import partial

import pytest

from tests.support.memory.fixtures import memory_environment
from tests.support.memory.listed_stacks import NAMES, ListedStacks, deny, list_kinds
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.one_thread import one_thread
from tests.support.memory.watched_stack import HIDDEN, WatchedCloudFormationStack
from tests.support.notifications.digests import write_status_page
from tests.support.notifications.pager import URGENT_TOPIC

__all__ = ["memory_environment", "one_thread"]

SECRET = "ghp_" + "Zx81" * 9
Scan = Callable[[], list[Alert]]


@pytest.fixture
def stacks(monkeypatch: pytest.MonkeyPatch) -> ListedStacks:
    """Stacks in an account whose `fault` is a denial."""
    listed = ListedStacks(monkeypatch)

    def check(operation: str, request: dict[str, str]) -> None:
        if listed.account.fault and f"{operation} {request.get('Key')};".startswith(listed.account.fault):
            raise deny(SECRET)

    monkeypatch.setattr(listed.account, "_check_fault", check)
    return listed


@pytest.fixture(params=["listed", "fleet"])
def scan(stacks: ListedStacks, request: pytest.FixtureRequest) -> Scan:
    if request.param == "listed":
        return stacks.scan
    stacks.clock.fields["connections"]["urgentTopicArn"] = URGENT_TOPIC
    assert stacks.clock.run() == []
    return partial(stacks.clock.run, is_scheduled=True)


def get_snapshots(stacks: ListedStacks) -> dict[str, bytes]:
    return {key: body for key, body in stacks.account.objects.items() if key.startswith("snapshots/")}


@pytest.mark.parametrize("operation", ["GetObject", "PutObject"])
def test_second_failure_alerts_once_without_a_page(stacks: ListedStacks, scan: Scan, operation: str) -> None:
    before = get_snapshots(stacks)
    stacks.account.fault = f"{operation} snapshots/"
    for name in NAMES:
        stacks.redeploy(name)
    assert scan() == []

    (alert,) = scan()

    assert alert["subject"].startswith("HIGH [account]")
    assert alert["subject"].endswith(": snapshots cannot be used")
    assert operation in alert["text"]
    assert (scan(), scan(), stacks.account.pager.counts) == ([], [], (0, 0))
    assert get_snapshots(stacks) == before
    digest = stacks.send_digest()
    assert digest
    assert "cannot be used in Billing, Search, Shop" in digest["text"]
    assert SECRET not in f"{alert} {digest} {stacks.account.objects}"

    stacks.account.fault = ""
    assert (list_kinds(scan()), scan()) == (["account resolved"], [])


def test_single_failures_send_nothing(stacks: ListedStacks) -> None:
    for fault in ["GetObject snapshots/", ""] * 2:
        stacks.account.fault = fault
        assert stacks.scan() == []


def test_backup_is_kept_if_only_the_snapshot_is_denied(stacks: ListedStacks) -> None:
    before = get_snapshots(stacks)
    stacks.account.fault = f"GetObject snapshots/{ACCOUNT}/us-east-1/cfn.Shop.json;"
    stacks.redeploy("Shop")
    assert len(stacks.scan() + stacks.scan()) == 1
    assert get_snapshots(stacks) == before


def test_failed_scan_does_not_end_the_problem(stacks: ListedStacks) -> None:
    stacks.account.fault = "GetObject snapshots/"
    assert len(stacks.scan("Shop") + stacks.scan("Shop")) == 1
    stacks.fail("Shop", error=build_client_error("AccessDenied"))
    assert [alert["kind"] for alert in stacks.scan("Shop")] == ["failed"]


def test_key_that_cannot_be_decrypted_alerts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    shop = WatchedCloudFormationStack(monkeypatch)
    shop.overrides["Function"]["Environment"] = {"Variables": {"UPSTREAM": HIDDEN}}
    shop.function_settings["Environment"] = {"Variables": {"UPSTREAM": SECRET}}
    shop.deploy()
    shop.scan()
    assert shop.scan(fault="Decrypt") == []
    (alert,) = shop.scan(fault="Decrypt")
    assert "KMS did not return" in str(alert)


def test_status_page_names_the_problem(stacks: ListedStacks) -> None:
    stacks.account.fault = "GetObject snapshots/"
    stacks.clock.run()
    stacks.clock.run()
    page = write_status_page(stacks.account)
    assert "napshots cannot be used" in page
    assert "not everything could be checked" in page
