"""A stack that is compared less than before alerts once."""

from typing import Any

import pytest

from driftwarden.core.findings import Gap
from tests.support.memory.watched_stack import TYPES, WatchedCloudFormationStack, WatchedStack

UNKNOWN = {"Fn::GetAtt": "Lookup.Value"}


class EditedStack(WatchedCloudFormationStack):
    def declare(self, logical_id: str, **properties: Any) -> None:
        """Deploy the template with other values for some properties."""
        self.save_state()
        self.api.stacks["Shop"].template["Resources"][logical_id]["Properties"] |= properties

    def list_notices(self, **event: Any) -> list[str]:
        notices = [notice for alert in self.scan(**event) for notice in alert.get("notices", ())]
        return [notice["message"] for notice in notices if notice["kind"] == "coverageLost"]


@pytest.fixture
def stack(monkeypatch: pytest.MonkeyPatch) -> EditedStack:
    stack = EditedStack(monkeypatch)
    assert not stack.scan()
    return stack


def test_value_that_becomes_unknown_alerts_once_each_time(stack: EditedStack) -> None:
    for _ in range(2):
        stack.declare("Queue", VisibilityTimeout=UNKNOWN)
        (message,) = stack.list_notices()
        assert "Queue:VisibilityTimeout" in message and "Lookup.Value is unknown" in message
        assert not stack.scan()
        stack.declare("Queue")
        assert not stack.scan()


def test_loss_is_not_forgotten_in_a_failed_read_a_partial_scan_or_a_deploy(stack: EditedStack) -> None:
    stack.declare("Queue", VisibilityTimeout=UNKNOWN)
    assert not stack.list_notices(fault="GetQueueAttributes") + stack.list_notices(only="Role")
    stack.lock()
    assert not stack.list_notices()
    stack.unlock()
    assert stack.list_notices()


def test_only_a_list_element_that_was_compared_is_a_loss(stack: EditedStack) -> None:
    team, unknown = {"Key": "Team", "Value": "t1"}, {"Key": "Cost", "Value": UNKNOWN}
    stack.live["Cost"] = 1
    for tags in ([unknown, team], [team, unknown]):
        stack.declare("Group", Tags=tags)
        assert not stack.list_notices()
    stack.declare("Group", Tags=[team | {"Value": UNKNOWN}, unknown])
    assert stack.list_notices()


def test_loss_is_low_only_if_a_hash_still_watches_the_value(stack: EditedStack) -> None:
    stack.declare("Queue", VisibilityTimeout=UNKNOWN)
    assert [alert["severity"] for alert in stack.scan()] == ["high"]
    stack.declare("Queue", VisibilityTimeout=UNKNOWN)
    deployed = stack.api.stacks["Shop"]
    deployed.add_event("Queue", {"VisibilityTimeout": stack.live["Queue"]})
    assert not stack.scan()
    deployed.events.clear()
    assert [alert["severity"] for alert in stack.scan()] == ["low"]
    stack.live["Queue"] = 77
    assert [alert["kind"] for alert in stack.scan()] == ["drift"]


def test_newly_declared_gap_is_no_loss(stack: EditedStack) -> None:
    stack.declare("Queue", DelaySeconds=UNKNOWN)
    assert not stack.list_notices()


def test_gap_that_an_upgrade_finds_is_no_loss(stack: EditedStack, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.findings.health.coverage.__version__", "next")
    gap = Gap(path=("VisibilityTimeout",), reason="this release cannot compare it")
    monkeypatch.setattr(
        "driftwarden.scan.resource.comparison.find_gaps",
        lambda record, *_: [gap] * (record.logical_id == "Queue"),
    )
    assert not stack.scan(only="Role") + stack.scan() + stack.scan()


def test_upgrade_does_not_hide_the_loss_of_a_deploy(
    stack: EditedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("driftwarden.findings.health.coverage.__version__", "next")
    stack.declare("Queue", VisibilityTimeout=UNKNOWN)
    assert stack.list_notices()


def test_notice_has_no_secret(stack: EditedStack) -> None:
    stack.declare("Queue", VisibilityTimeout={"Ref": "Hidden"})
    deployed = stack.api.stacks["Shop"]
    deployed.template["Parameters"] = {"Hidden": {"Type": "String", "NoEcho": True, "Default": "planted"}}
    assert stack.list_notices()
    assert not any(b"planted" in body for body in stack.objects.values())


@pytest.mark.parametrize("create", [WatchedStack, WatchedCloudFormationStack])
def test_empty_stack_alerts_once_and_ends_each_finding_with_a_warning(
    create: type[WatchedStack], monkeypatch: pytest.MonkeyPatch
) -> None:
    stack = create(monkeypatch)
    stack.live["Admin"] = 1
    assert stack.scan()
    stack.destroy()
    if isinstance(stack, WatchedCloudFormationStack):
        stack.api.deploy("Shop", {}).set_status("REVIEW_IN_PROGRESS")
        notices = ["stackDestroyed", "coverageLost"]  # The empty stack has a new id.
    else:
        notices = ["coverageLost"]
        monkeypatch.setattr(stack, "build_template", dict)
        stack.save_state()
    (alert,) = stack.scan()
    assert [notice["kind"] for notice in alert["notices"]] == notices
    (closed,) = alert["closed"]
    assert (closed["type"], closed["remainsLive"], alert["unverified"]) == (TYPES["Role"], True, [])
    assert not stack.scan()
    assert stack.response["exitStatus"] == 2


def test_empty_resource_list_fails_the_scan(stack: EditedStack) -> None:
    stack.api.stacks["Shop"].rows.clear()
    assert [alert["kind"] for alert in stack.scan()] == ["failed"]


def test_edit_that_a_running_deploy_declares_is_not_clean(stack: EditedStack) -> None:
    stack.live["Queue"] = 77
    assert stack.scan()
    stack.declare("Queue", VisibilityTimeout=77)
    stack.api.stacks["Shop"].set_status("UPDATE_IN_PROGRESS")
    assert not stack.scan()
    assert stack.response["exitStatus"] == 2
