"""Alerts while other stacks are being deployed."""

import json
from typing import Any

import pytest

from tests.support.memory.watched_stack import WatchedStack

RUNNING = ("UPDATE_IN_PROGRESS", "UPDATE_IN_PROGRESS")
FINISHED = ("UPDATE_COMPLETE", "UPDATE_COMPLETE")
NEIGHBOUR_LOCK = "cdkd/Team/us-east-1/lock.json"


@pytest.fixture
def stack(monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    stack = WatchedStack(monkeypatch)
    assert not stack.scan()
    return stack


def list_ends(alerts: list[dict[str, Any]]) -> list[str]:
    return [entry["state"] for alert in alerts for entry in alert["closed"]]


def lock_neighbour(stack: WatchedStack) -> None:
    stack.objects[NEIGHBOUR_LOCK] = json.dumps({"operation": "deploy", "expiresAt": 1e15}).encode()


def test_ordinary_deploy_of_another_stack_sends_nothing(stack: WatchedStack) -> None:
    stack.deploy_neighbour(1, *RUNNING)
    stack.live["Extra"] = 1
    assert not stack.scan()
    stack.deploy_neighbour(1, *FINISHED)
    assert not stack.scan()


@pytest.mark.parametrize("has_ended", [True, False])
def test_new_finding_is_held_until_the_deploy_ends_or_for_an_hour(
    stack: WatchedStack, *, has_ended: bool
) -> None:
    lock_neighbour(stack)
    stack.live["Extra"] = 2
    assert not stack.scan()
    stack.wait(0.9)
    assert not stack.scan()
    if has_ended:
        del stack.objects[NEIGHBOUR_LOCK]
    else:
        stack.wait(0.2)
    assert [(alert["kind"], alert["severity"]) for alert in stack.scan()] == [("drift", "critical")]


@pytest.mark.parametrize(
    ("interval", "has_queue", "hours"), [(114, False, 0), (30, False, 0.5), (1440, True, 58 / 60)]
)
def test_finding_is_held_only_if_the_next_scan_is_within_the_hour(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch, interval: int, has_queue: bool, hours: float
) -> None:
    monkeypatch.setenv("SCAN_INTERVAL_MINUTES", str(interval))
    monkeypatch.setenv("CHANGES_QUEUE", "changes" if has_queue else "")
    monkeypatch.setattr("scan_stack.partial.send_to_queue", lambda *_: None)
    lock_neighbour(stack)
    stack.live["Extra"] = 2
    if hours:
        assert not stack.scan()
        stack.wait(hours)
    assert [alert["severity"] for alert in stack.scan()] == ["critical"]


def test_deploy_holds_no_alert_that_it_cannot_explain(stack: WatchedStack) -> None:
    stack.deploy_neighbour(1, *RUNNING)
    stack.live["Admin"] = 1
    assert [alert["severity"] for alert in stack.scan()] == ["critical"]


def test_change_of_an_alerted_finding_is_not_held(stack: WatchedStack) -> None:
    stack.live["Extra"] = 1
    assert stack.scan()
    lock_neighbour(stack)
    stack.live["Extra"] = 2
    assert [alert["severity"] for alert in stack.scan()] == ["critical"]


def test_partial_scan_queues_a_rescan_of_a_held_finding(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    queued: list[Any] = []
    monkeypatch.setattr(
        "scan_stack.partial.send_to_queue", lambda _, __, body, ___: queued.append(body["postponed"])
    )
    lock_neighbour(stack)
    stack.live["Extra"] = 2
    assert not stack.scan(only="Role")
    assert [write["logicalId"] for request in queued for write in request["touched"]] == ["Role"]


def test_finding_ends_as_declared_only_after_the_deploy(stack: WatchedStack) -> None:
    stack.live["Extra"] = 2
    assert stack.scan()
    stack.deploy_neighbour(2, "UPDATE_IN_PROGRESS", "CREATE_COMPLETE")
    assert not list_ends(stack.scan())
    stack.deploy_neighbour(2, *FINISHED)
    assert list_ends(stack.scan()) == ["declared"]


def test_restored_policy_of_another_stack_ends_as_resolved(stack: WatchedStack) -> None:
    stack.deploy_neighbour(1, *FINISHED)
    stack.live["Extra"] = 2
    assert stack.scan()
    stack.live["Extra"] = 1
    assert list_ends(stack.scan()) == ["resolved"]


@pytest.mark.parametrize(("name", "original"), [("Extra", 0), ("Own", 1)])
def test_undo_after_another_stack_was_deleted_is_not_called_overwritten(
    stack: WatchedStack, name: str, original: int
) -> None:
    stack.deploy_neighbour(1, *FINISHED)
    stack.live[name] = 2
    assert stack.scan()
    stack.delete_neighbour()
    stack.live[name] = original
    assert list_ends(stack.scan()) == ["resolved"]
