"""The deletion of a stack's snapshot and its backup is announced once. A denied read is not a deletion."""

import json
from typing import Any

import pytest

from driftwarden.scan.snapshots.store import PendingSnapshot, SavedSnapshot
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.listed_stacks import ListedStacks, deny
from tests.support.memory.memory_aws import MemoryAws
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.one_thread import one_thread
from tests.support.memory.shops import Shops, new_fleet
from tests.support.memory.watched_stack import (
    HISTORY,
    LATEST,
    SNAPSHOT,
    WatchedCloudFormationStack,
    WatchedStack,
)

__all__ = ["memory_environment", "new_fleet", "one_thread"]

DELETED = ["snapshotDeleted"]
CANNOT_TELL = "has been deleted or may no longer be read. This scan cannot tell which."


def deny_snapshot_reads(account: MemoryAws, patch: pytest.MonkeyPatch, *, only_missing: bool) -> None:
    """Answer GetObject with AccessDenied. S3 does that for a missing key, as scanners lack s3:ListBucket."""
    call = account._call_s3

    def answer(operation: str, request: dict[str, Any]) -> dict[str, Any]:
        key = request.get("Key", "")
        is_readable = only_missing and key in account.objects
        if operation == "GetObject" and key.startswith("snapshots/") and not is_readable:
            raise deny()
        return call(operation, request)

    patch.setattr(account, "_call_s3", answer)


@pytest.fixture(params=[WatchedStack, WatchedCloudFormationStack], ids=["cdkd", "cloudformation"])
def new_shop(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    stack: WatchedStack = request.param(monkeypatch)
    deny_snapshot_reads(stack, monkeypatch, only_missing=True)
    return stack


@pytest.fixture
def shop(new_shop: WatchedStack) -> WatchedStack:
    assert new_shop.scan() == []
    return new_shop


def delete_snapshots(account: MemoryAws) -> None:
    for key in [key for key in account.objects if key.startswith("snapshots/")]:
        del account.objects[key]


def list_notices(alerts: list[Alert]) -> list[str]:
    return [notice["kind"] for alert in alerts for notice in alert["notices"]]


def get_warnings(shop: WatchedStack) -> str:
    return " ".join(json.loads(shop.objects[shop.get_key(LATEST)]).get("warnings", ()))


def test_each_deletion_alerts_once(shop: WatchedStack) -> None:
    for _ in range(2):
        delete_snapshots(shop)
        (alert,) = shop.scan()
        assert list_notices([alert]) == DELETED
        assert shop.scan() + shop.scan() == []
        assert CANNOT_TELL not in get_warnings(shop)


def test_alert_says_what_was_lost_and_what_to_do(monkeypatch: pytest.MonkeyPatch) -> None:
    name = "Shop" * 32  # The longest name that CloudFormation allows.
    stacks = ListedStacks(monkeypatch, [name])
    delete_snapshots(stacks.account)

    (alert,) = stacks.scan()

    text = " ".join(alert["text"].split())
    assert alert["subject"].startswith("HIGH")
    assert alert["subject"].endswith("its snapshot was deleted")
    assert f"The snapshot of stack {name} and its backup were deleted." in text
    assert "such as a function's code, that were made before now count as correct" in text
    assert f"s3://reports/snapshots/123456789012/us-east-1/cfn.{name}.json within 30 days" in text
    assert "cannot tell" not in text
    assert alert["page"].removeprefix("s3://reports/") in stacks.account.objects
    assert stacks.account.pager.counts == (0, 0)


def test_restored_snapshot_reveals_the_edit(shop: WatchedStack) -> None:
    delete_snapshots(shop)
    shop.scan()  # The snapshot to restore has itself replaced a deleted snapshot.
    key = shop.get_key(SNAPSHOT)
    earlier_version = shop.objects[key]
    shop.live["Function"] = 2
    delete_snapshots(shop)
    assert [alert["findings"] for alert in shop.scan()] == [[]]

    shop.objects[key] = earlier_version
    (alert,) = shop.scan()

    assert ([finding["path"] for finding in alert["findings"]], alert["notices"]) == (["CodeSha256"], [])


@pytest.mark.parametrize("suffix", ["", ".backup"])
def test_one_remaining_copy_loses_nothing(shop: WatchedStack, suffix: str) -> None:
    del shop.objects[shop.get_key(SNAPSHOT) + suffix]
    shop.live["Function"] = 2
    (alert,) = shop.scan() + shop.scan()
    assert ([finding["path"] for finding in alert["findings"]], alert["notices"]) == (["CodeSha256"], [])


def test_corrupt_snapshot_without_a_backup_is_announced_only_as_corrupt(shop: WatchedStack) -> None:
    delete_snapshots(shop)
    shop.objects[shop.get_key(SNAPSHOT)] = b"{"
    assert list_notices(shop.scan() + shop.scan()) == ["corruptObject"]


@pytest.mark.parametrize("cause", ["partial", "deploying", "GetObject snapshots/", "PutObject snapshots/"])
def test_snapshot_that_was_never_saved_is_not_missed(new_shop: WatchedStack, cause: str) -> None:
    if cause == "deploying":
        new_shop.lock()
    alerts = new_shop.scan(only="Queue" if cause == "partial" else "", fault=cause)
    new_shop.unlock()
    assert new_shop.get_key(SNAPSHOT) not in new_shop.objects
    assert list_notices(alerts + new_shop.scan() + new_shop.scan()) == []


def test_snapshot_without_values_is_not_missed(new_shop: WatchedStack) -> None:
    new_shop.logical_ids.clear()
    new_shop.save_state()
    new_shop.scan()
    delete_snapshots(new_shop)
    assert new_shop.scan() == []


def test_snapshot_of_a_stack_that_was_found_deleted_is_not_missed(shop: WatchedStack) -> None:
    shop.destroy()
    shop.scan()
    delete_snapshots(shop)
    shop.deploy()
    assert "snapshotDeleted" not in list_notices(shop.scan() + shop.scan())


def test_new_stack_id_misses_only_its_own_snapshot(monkeypatch: pytest.MonkeyPatch) -> None:
    shop = WatchedCloudFormationStack(monkeypatch)
    shop.scan()
    shop.api.stacks["Shop"].description["StackId"] += "-second"
    delete_snapshots(shop)
    assert list_notices(shop.scan() + shop.scan()) == ["stackDestroyed"]
    delete_snapshots(shop)
    assert list_notices(shop.scan()) == DELETED


def test_denied_read_is_not_a_deletion(shop: WatchedStack) -> None:
    with pytest.MonkeyPatch.context() as patch:
        deny_snapshot_reads(shop, patch, only_missing=False)
        (alert,) = shop.scan() + shop.scan() + shop.scan()
        assert "exists, but could not be read" in alert["problems"][0]["message"]
        assert "deleted" not in alert["problems"][0]["message"]
    assert list_notices([alert, *shop.scan(), *shop.scan()]) == []


def test_server_error_is_not_a_deletion(shop: WatchedStack) -> None:
    assert shop.scan(fault="GetObject snapshots/") + shop.scan() == []


@pytest.mark.parametrize(
    "fault", ["PutObject snapshots/", "GetObject findings/", "PutObject findings/", "Publish"]
)
def test_failure_only_delays_the_alert(shop: WatchedStack, fault: str) -> None:
    delete_snapshots(shop)
    assert list_notices(shop.scan(fault=fault) + shop.scan() + shop.scan()).count("snapshotDeleted") == 1


def test_lasting_write_failure_says_that_it_cannot_tell(shop: WatchedStack) -> None:
    delete_snapshots(shop)
    (alert,) = (alert for _ in range(4) for alert in shop.scan(fault="PutObject snapshots/"))
    assert CANNOT_TELL in alert["problems"][0]["message"]
    assert (alert["notices"], list_notices(shop.scan() + shop.scan())) == ([], DELETED)


def test_scan_that_is_killed_after_saving_leaves_the_alert_to_the_next(shop: WatchedStack) -> None:
    def kill(*_: object) -> None:
        raise SystemExit

    delete_snapshots(shop)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(SavedSnapshot, "update_history", kill)
        with pytest.raises(SystemExit):
            shop.scan()
    assert shop.get_key(SNAPSHOT) in shop.objects
    (alert,) = shop.scan() + shop.scan()
    assert list_notices([alert]) == DELETED
    assert alert["page"].removeprefix("s3://reports/") in shop.objects


@pytest.mark.parametrize(("owner", "step"), [(PendingSnapshot, "save"), (SavedSnapshot, "update_history")])
def test_two_scans_at_once_alert_once(
    shop: WatchedStack, monkeypatch: pytest.MonkeyPatch, owner: type, step: str
) -> None:
    original = getattr(owner, step)
    alerts: list[Alert] = []

    def run_other_scan_first(*arguments: Any, **options: Any) -> Any:
        monkeypatch.setattr(owner, step, original)
        alerts.extend(shop.scan(fault="PutObject running/"))  # It runs without the lease.
        shop.messages = []
        return original(*arguments, **options)

    delete_snapshots(shop)
    monkeypatch.setattr(owner, step, run_other_scan_first)
    later = shop.scan() + shop.scan()
    assert (list_notices(alerts), later) == (DELETED, [])


def test_partial_scan_leaves_the_alert_to_a_full_scan(shop: WatchedStack) -> None:
    delete_snapshots(shop)
    assert shop.scan(only="Queue") + shop.scan(only="Queue") == []
    assert (list_notices(shop.scan()), shop.scan()) == (DELETED, [])


def test_scan_during_a_deploy_says_that_it_cannot_tell(shop: WatchedStack) -> None:
    delete_snapshots(shop)
    shop.lock()
    assert shop.scan() == []
    assert CANNOT_TELL in get_warnings(shop)
    shop.unlock()
    assert list_notices(shop.scan()) == DELETED


def test_history_of_an_earlier_release_learns_of_its_snapshot_silently(shop: WatchedStack) -> None:
    key = shop.get_key(HISTORY)
    history = json.loads(shop.objects[key])
    del history["snapshotId"]
    shop.objects[key] = json.dumps(history).encode()
    assert shop.scan() == []
    delete_snapshots(shop)
    assert list_notices(shop.scan()) == DELETED


@pytest.mark.release
def test_fleet_announces_many_deletions_in_one_message(new_fleet: Shops) -> None:
    new_fleet.deploy(*(f"Till{number}" for number in range(24)))
    assert new_fleet.run() == []
    delete_snapshots(new_fleet.account)

    (alert,) = new_fleet.run(25)

    assert alert["stackCount"] == 30
    assert "Deleted snapshot" in alert["subject"]
    assert '"A snapshot was deleted" in the guide "Troubleshooting"' in alert["text"]
    assert new_fleet.run(25) == []
