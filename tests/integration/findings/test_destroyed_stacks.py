"""A listed stack that is destroyed, for both sources."""

import json

import pytest

from tests.support.memory.watched_stack import HISTORY, WatchedCloudFormationStack, WatchedStack


@pytest.fixture(params=[WatchedStack, WatchedCloudFormationStack])
def stack(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    watched: WatchedStack = request.param(monkeypatch)
    watched.live["Ssh"] = 1
    assert list_kinds(watched) == ["drift"]
    return watched


def list_kinds(stack: WatchedStack, *, only: str = "", fault: str = "") -> list[str]:
    return [alert["kind"] for alert in stack.scan(only=only, fault=fault)]


@pytest.mark.parametrize("only", ["", "Queue"])
def test_destroyed_stack_alerts_once(stack: WatchedStack, only: str) -> None:
    stack.destroy()
    (alert,) = stack.scan(only=only)
    assert (alert["kind"], alert["severity"], "error" in alert["scan"]) == (
        "destroyed",
        "critical",
        False,
    )
    assert only or [entry["logicalId"] for entry in alert["unverified"]] == ["Group"]
    assert "The stack was deleted. Retained" in stack.messages[0]["email"]
    for hours in (0, 5, 24 * 8):
        stack.wait(hours)
        assert (stack.scan(), stack.response["destroyed"]) == ([], True)


def test_undelivered_alert_is_sent_by_the_next_scan(stack: WatchedStack) -> None:
    stack.destroy()
    assert list_kinds(stack, fault="Publish") == []
    assert list_kinds(stack) + list_kinds(stack) == ["destroyed"]


def test_stack_that_returns_is_scanned_and_can_be_destroyed_again(stack: WatchedStack) -> None:
    stack.wait(1)
    stack.destroy()
    stack.scan()
    stack.save_state(capture=False)
    (before,) = json.loads(stack.objects[stack.get_key(HISTORY)])["findings"]
    (alert,) = stack.scan()
    assert (alert["kind"], alert["findings"][0]["status"]["firstSeen"]) == ("drift", before["firstSeen"])
    stack.destroy()
    assert list_kinds(stack) == ["destroyed"]


def test_stack_that_was_never_read_is_a_failed_scan(stack: WatchedStack) -> None:
    for kinds in (["failed"], []):
        assert [alert["kind"] for alert in stack.scan(stack="Shpo")] == kinds
        assert stack.response == {}


def test_denial_is_a_failed_scan(stack: WatchedStack) -> None:
    stack.deny_state()
    assert (list_kinds(stack), stack.response) == (["failed"], {})
