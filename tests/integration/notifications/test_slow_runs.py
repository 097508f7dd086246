"""A fleet's run can take 45 minutes. Only a new critical edit is sent before the run ends."""

from typing import Any

import pytest

from tests.support.memory.memory_fleet import Alert
from tests.support.memory.shops import PUBLIC, STACKS, Shops, fleet, new_fleet
from tests.support.memory.watched_fleet import FleetStack
from tests.support.notifications.pager import URGENT_TOPIC

__all__ = ["fleet", "new_fleet"]


def run_slowly(
    fleet: Shops, monkeypatch: pytest.MonkeyPatch, minutes: float
) -> tuple[list[Alert], list[Alert]]:
    """Let each scan be followed by a pause. Return the alerts during those pauses, and the later alerts."""
    scan = fleet.account.handlers.scan
    early: list[Alert] = []

    def scan_and_pause(*arguments: Any) -> Any:
        response = scan(*arguments)
        fleet.wait(minutes / 60)
        early.extend(fleet.receive_alerts())
        return response

    with monkeypatch.context() as patch:
        patch.setattr(fleet.account.handlers, "scan", scan_and_pause)
        late = fleet.run(25, is_scheduled=True)
    fleet.wait(0.2)
    return early, late + fleet.receive_alerts()


def test_critical_edit_alerts_and_pages_once_before_the_run_ends(
    fleet: Shops, monkeypatch: pytest.MonkeyPatch
) -> None:
    fleet.connect_topics()
    fleet.edit(STACKS[0], Policy=PUBLIC)
    fleet.edit(STACKS[1], VisibilityTimeout=60)

    early, late = run_slowly(fleet, monkeypatch, 3)

    assert sorted(alert["topic"] for alert in early) == ["alerts", "chat", "urgent"]
    assert {alert["stack"] for alert in early if "stack" in alert} == {STACKS[0]}
    assert [(alert["stack"], alert["severity"]) for alert in late if "stack" in alert] == [
        (STACKS[1], "medium")
    ]


def test_short_run_sends_one_alert_for_one_attack(fleet: Shops, monkeypatch: pytest.MonkeyPatch) -> None:
    fleet.edit(*STACKS, Policy=PUBLIC)

    early, (alert,) = run_slowly(fleet, monkeypatch, 0.2)

    assert (early, alert["stackCount"]) == ([], len(STACKS))


def test_first_scans_wait_for_their_summary(new_fleet: Shops, monkeypatch: pytest.MonkeyPatch) -> None:
    new_fleet.edit(*STACKS, Policy=PUBLIC)

    early, (alert,) = run_slowly(new_fleet, monkeypatch, 3)

    assert (early, alert["grouping"]) == ([], "inventory")


def test_alert_that_cannot_be_recorded_does_not_page_without_end(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("URGENT_TOPIC_ARN", URGENT_TOPIC)
    stack = FleetStack(monkeypatch)
    stack.is_scheduled = True
    stack.scan()
    stack.live["Ssh"] = 1

    # The harness fails if deliveries keep requesting further deliveries.
    alerts = stack.scan(fault="late PutObject findings/")

    assert [alert["severity"] for alert in alerts] == ["critical"]
