"""A failed deploy explains what the first scan after it shows, and nothing that changes later."""

import json
from copy import deepcopy
from datetime import UTC, datetime
from typing import Any

import pytest

from tests.support.memory.fixtures import memory_environment, stack
from tests.support.memory.watched_stack import (
    LOCATIONS,
    SNAPSHOT,
    STATE,
    WatchedCloudFormationStack,
    WatchedStack,
)

pytestmark = pytest.mark.slow

__all__ = ["memory_environment", "stack"]


def list_drift(alerts: list[dict[str, Any]]) -> list[str]:
    return [alert["severity"] for alert in alerts if alert["kind"] == "drift"]


class FailingStack(WatchedCloudFormationStack):
    """A stack whose updates fail before they reach a resource."""

    def record_events(self) -> None:
        deployed = self.api.stacks["Shop"]
        for name, declaration in deployed.template["Resources"].items():
            deployed.add_event(name, declaration["Properties"])

    def fail_update(self, **declared: int) -> None:
        rows = deepcopy(self.api.stacks["Shop"].rows)
        self.template |= declared
        self.status = "UPDATE_FAILED"
        self.save_state()
        self.api.stacks["Shop"].rows = rows

    def fail_deletion(self, name: str) -> None:
        self.set_status("DELETE_FAILED")
        row = self.api.stacks["Shop"].rows[name]
        row |= {"ResourceStatus": "DELETE_FAILED", "LastUpdatedTimestamp": datetime.now(UTC)}


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> FailingStack:
    """Its template opens port 22, and its events have all properties. No scan has seen it."""
    failing = FailingStack(monkeypatch)
    failing.deploy(Ssh=1)
    failing.record_events()
    return failing


@pytest.mark.parametrize("is_scanned_before", [True, False])
@pytest.mark.parametrize("fails_again", [True, False])
def test_old_value_that_is_put_back_is_an_edit(
    shop: FailingStack, *, is_scanned_before: bool, fails_again: bool
) -> None:
    if is_scanned_before:
        shop.scan()
    shop.fail_update(Ssh=0)
    for is_open in (1, 1, 0):
        shop.live["Ssh"] = is_open
        assert list_drift(shop.scan()) == []
    shop.live["Ssh"] = 1
    assert list_drift(shop.scan()) == ["critical"]
    if fails_again:
        shop.fail_update()
    assert (list_drift(shop.scan()), shop.response["exitStatus"]) == ([], 1)


@pytest.mark.parametrize("is_reopened", [True, False])
def test_second_failure_does_not_explain_a_value_that_a_deploy_replaced(
    shop: FailingStack, *, is_reopened: bool
) -> None:
    shop.scan()
    shop.fail_update(Ssh=0)
    assert list_drift(shop.scan()) == []
    if is_reopened:
        shop.save_state()  # The retry reaches the group, and then fails.
        shop.record_events()
    else:
        shop.fail_update()
    assert list_drift(shop.scan()) == ["critical"] * is_reopened


def test_undo_of_an_edit_returns_to_the_value_that_the_failure_left(shop: FailingStack) -> None:
    shop.fail_update(Queue=90)
    statuses = []
    for timeout in (30, 60, 60, 30):
        shop.live["Queue"] = timeout
        shop.scan()
        statuses.append(shop.response["exitStatus"])
    assert statuses == [0, 1, 1, 0]


def test_later_change_of_an_uncertain_value_is_an_edit(shop: FailingStack) -> None:
    shop.api.errors["DescribeStackEvents"] = "AccessDenied"
    shop.fail_update(Queue=90)
    assert list_drift(shop.scan() + shop.scan()) == []
    shop.live["Queue"] = 60
    assert list_drift(shop.scan()) == ["medium"]


def test_uncertain_value_is_decided_once_the_events_are_readable(shop: FailingStack) -> None:
    shop.api.errors["DescribeStackEvents"] = "AccessDenied"
    shop.fail_update(Queue=90)
    shop.live["Queue"] = 60
    assert list_drift(shop.scan()) == []
    shop.api.errors.clear()
    assert list_drift(shop.scan()) == ["medium"]


@pytest.mark.parametrize("fault", ["GetQueueAttributes", "GetObject 1.zip", "GetObject 2.zip"])
@pytest.mark.parametrize("scans_before_fault", [0, 1])
def test_value_that_one_scan_could_not_read_has_not_changed(
    shop: FailingStack, fault: str, scans_before_fault: int
) -> None:
    shop.fail_update(Queue=90, Function=2)
    alerts = []
    for _ in range(scans_before_fault):
        alerts += shop.scan()
    alerts += shop.scan(fault=fault) + shop.scan() + shop.scan()
    assert (list_drift(alerts), shop.response["exitStatus"]) == ([], 0)


@pytest.mark.parametrize(("is_repeated", "alerts"), [(True, 0), (False, 1)])
def test_only_another_deletion_explains_a_policy_that_is_detached_later(
    shop: FailingStack, alerts: int, *, is_repeated: bool
) -> None:
    shop.scan()
    shop.fail_deletion("Role")
    shop.scan()
    if is_repeated:
        shop.fail_deletion("Role")
    shop.live["Audit"] = 0
    assert len(list_drift(shop.scan() + shop.scan())) == alerts


def test_resource_that_cloudformation_could_not_delete_may_be_deleted_by_hand(shop: FailingStack) -> None:
    shop.scan()
    shop.fail_deletion("Queue")
    shop.scan()
    shop.deleted_queues.add(shop.physical_ids["Queue"])
    assert (list_drift(shop.scan()), shop.response["exitStatus"]) == ([], 0)


def test_repair_applies_the_template_and_removes_the_record(shop: FailingStack) -> None:
    shop.scan()
    shop.fail_update(Queue=90, Function=2)
    shop.scan()
    assert b"lastDeployed" in shop.objects[shop.get_key(SNAPSHOT)]
    shop.live |= {"Queue": 90, "Function": 2}
    shop.status = "UPDATE_COMPLETE"
    shop.deploy()
    assert (shop.scan(), shop.response["exitStatus"]) == ([], 0)
    assert b"lastDeployed" not in shop.objects[shop.get_key(SNAPSHOT)]


class TestCdkd:
    def fail_update(self, stack: WatchedStack, logical_id: str, name: str) -> None:
        state = json.loads(stack.objects[STATE])
        state["resources"][logical_id]["unsettledProperties"] = [name]
        stack.objects[STATE] = json.dumps(state).encode()

    def test_critical_value_is_drift(self, stack: WatchedStack) -> None:
        self.fail_update(stack, "Group", "SecurityGroupIngress")
        stack.live |= {"Ssh": 1, "Proxy": 1}
        (alert,) = stack.scan()
        assert [item["path"] for item in alert["findings"] if item["type"]] == [LOCATIONS["Ssh"][1]]

    def test_value_that_the_rule_file_makes_critical_is_drift(self, stack: WatchedStack) -> None:
        rule = '[[severity]]\npath = "VisibilityTimeout"\nlevel = "critical"\nreason = "our policy"\n'
        stack.objects[stack.ignore_file] = rule.encode()
        self.fail_update(stack, "Queue", "VisibilityTimeout")
        stack.live["Queue"] = 90
        assert list_drift(stack.scan()) == ["critical"]

    def test_open_finding_stays_drift(self, stack: WatchedStack) -> None:
        stack.live["Queue"] = 60
        stack.scan()
        self.fail_update(stack, "Queue", "VisibilityTimeout")
        assert (stack.scan(), stack.response["exitStatus"]) == ([], 1)

    def test_change_between_two_later_scans_is_drift(self, stack: WatchedStack) -> None:
        self.fail_update(stack, "Queue", "VisibilityTimeout")
        stack.live["Queue"] = 90
        assert (list_drift(stack.scan() + stack.scan()), stack.response["exitStatus"]) == ([], 2)
        stack.live["Queue"] = 60
        assert list_drift(stack.scan()) == ["medium"]
