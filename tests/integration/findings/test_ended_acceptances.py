"""An acceptance ends when the template's value returns, through the scanner handler and the CLI."""

import json
from datetime import timedelta
from typing import Any

import pytest

from driftwarden.read.prefetch_cache import PrefetchCache
from tests.support import clock
from tests.support.memory.acceptances import EDITS, drift, list_drift, watched
from tests.support.memory.watched_stack import HISTORY, LATEST, LOCATIONS, SNAPSHOT, WatchedStack

__all__ = ["watched"]


def accept(stack: WatchedStack, name: str, value: int) -> None:
    stack.live[name] = value
    assert stack.scan()
    stack.accept(name)


def load_suppressed(stack: WatchedStack) -> list[Any]:
    return list(json.loads(stack.objects[stack.get_key(HISTORY)])["suppressed"])


@pytest.mark.sampled(4)
@pytest.mark.parametrize(("name", "value"), EDITS)
@pytest.mark.parametrize("is_event_scan", [False, True])
def test_returned_value_is_quiet_and_the_same_edit_is_sent_again(
    watched: WatchedStack, name: str, value: int, is_event_scan: bool
) -> None:
    only = LOCATIONS[name][0] if is_event_scan else ""
    accept(watched, name, value)
    watched.scan(only=only)
    assert load_suppressed(watched)
    watched.live[name] = watched.template[name]
    assert (watched.scan(only=only), load_suppressed(watched)) == ([], [])
    watched.live[name] = value
    alerts = watched.scan(only=only)
    assert list_drift(alerts) == [LOCATIONS[name]]
    watched.scan()
    (finding,) = json.loads(watched.objects[watched.get_key(LATEST)])["findings"]
    assert "suppression" not in finding


def test_value_that_returns_before_the_next_scan_is_not_called_accepted(watched: WatchedStack) -> None:
    accept(watched, "Ssh", 1)
    watched.live["Ssh"] = 0
    (alert,) = watched.scan()
    assert ([entry["state"] for entry in alert["closed"]], alert.get("accepted", [])) == (["resolved"], [])


def test_revert_does_not_open_a_closed_port(watched: WatchedStack) -> None:
    accept(watched, "Ssh", 1)
    watched.live["Ssh"] = 0
    result = drift(watched, "--revert", "--dry-run", "--strict")
    assert (result.status, "tcp:22" in result.output) == (0, False)


@pytest.mark.parametrize("value", [90, 60])
def test_revert_of_a_later_edit_restores_the_template(watched: WatchedStack, value: int) -> None:
    accept(watched, "Queue", 90)
    watched.live["Queue"] = 30
    watched.scan()
    watched.live["Queue"] = value
    assert (
        f"{value} -> 30"
        in drift(watched, "--strict", "--revert", "--dry-run", "--only", "Queue:VisibilityTimeout").output
    )


@pytest.mark.parametrize("value", [30, 60])
def test_plain_revert_of_a_cdkd_stack_writes_the_capture(stack: WatchedStack, value: int) -> None:
    accept(stack, "Queue", 90)
    stack.scan()
    stack.live["Queue"] = value
    output = drift(stack, "--revert", "--dry-run").output
    assert (f"{value} -> 90" in output, "another value of this property was accepted" in output) == (
        True,
        False,
    )


def test_plain_drift_follows_cdkd_until_its_state_is_updated(stack: WatchedStack) -> None:
    accept(stack, "Queue", 90)
    stack.live["Queue"] = 30
    assert (drift(stack).status, drift(stack, "--strict").status) == (1, 0)
    assert drift(stack, "--accept", "--yes").status == 0
    assert (drift(stack).status, list_drift(stack.scan()), load_suppressed(stack)) == (0, [], [])


def test_batch_response_from_before_the_edit_ends_no_acceptance(
    watched: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    outdated = watched.call("DescribeSecurityGroups", {})
    accept(watched, "Ssh", 1)

    def get_outdated(cache: PrefetchCache, operation: str, _: object) -> object:
        if not (cache.is_valid and "Groups" in operation):
            return None
        cache.used = True
        return outdated

    with monkeypatch.context() as patch:
        patch.setattr(PrefetchCache, "get_prefetched", get_outdated)
        watched.scan()
    assert not list_drift(watched.scan())
    assert load_suppressed(watched)


def test_unreadable_snapshot_does_not_revive_an_ended_acceptance(watched: WatchedStack) -> None:
    accept(watched, "Ssh", 1)
    clock.advance(timedelta(days=1))
    for value in (0, 1):
        watched.live["Ssh"] = value
        watched.scan()
    alerts = watched.scan(fault=f"GetObject {watched.get_key(SNAPSHOT)}")
    assert ("accepted" in [alert["kind"] for alert in alerts], load_suppressed(watched)) == (False, [])
