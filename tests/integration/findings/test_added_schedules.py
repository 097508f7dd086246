"""A scheduled scaling action that someone added is one finding. The capacity that it sets is not another."""

from typing import Any

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.memory_aws import build_client_error
from tests.support.memory.tool_estate import MemoryAccount, build_scaling_group, build_service

NIGHT = {"MinSize": 0, "MaxSize": 0, "DesiredCapacity": 0}
DAY = {"MinSize": 2, "MaxSize": 4, "DesiredCapacity": 2}
GROUP_ACTION = {"ScheduledActionName": "night", "Recurrence": "0 20 * * *", **NIGHT}
BOUNDS = {"MinCapacity": 0, "MaxCapacity": 0}
TARGET_ACTION = {
    "ScheduledActionName": "night",
    "Schedule": "cron(0 20 * * ? *)",
    "ScalableTargetAction": BOUNDS,
}
TARGET = {
    "ResourceId": "service/shop/till",
    "ScalableDimension": "ecs:service:DesiredCount",
    "ServiceNamespace": "ecs",
}


@pytest.fixture
def account(monkeypatch: pytest.MonkeyPatch) -> MemoryAccount:
    account, declared = MemoryAccount(monkeypatch), {**TARGET, "MinCapacity": 2, "MaxCapacity": 4}
    account.deploy(
        "Shop",
        Group=build_scaling_group("web"),
        Service=build_service("till"),
        Target=("AWS::ApplicationAutoScaling::ScalableTarget", "|".join(TARGET.values()), declared),
    )
    assert scan(account) == []
    return account


def scan(account: MemoryAccount, **event: Any) -> list[str]:
    """Return the severity and location of the findings that an alert has as new, or else its kind."""
    found = []
    for alert in account.scan("Shop", **event):
        new = [item for item in alert["findings"] if item["status"]["state"] == "new"]
        found += [f"{f['severity']['level']} {f['logicalId']}:{f['path']}" for f in new] or [alert["kind"]]
    return found


def test_action_of_a_group_explains_only_its_own_values(account: MemoryAccount) -> None:
    group = account.get("Shop", "Group")
    group |= {"Schedules": [GROUP_ACTION], **NIGHT}
    assert scan(account) == ["medium Group:ScheduledActions.night"]
    for sizes in (DAY, NIGHT, DAY):
        group |= sizes
        assert scan(account) == []
    group["MaxSize"] = 50
    assert scan(account) == ["medium Group:MaxSize"]


@pytest.mark.parametrize("is_in_model", [False, True])
def test_action_of_a_target_explains_its_bounds_and_the_scaled_value(
    account: MemoryAccount, is_in_model: bool
) -> None:
    target, service = account.get("Shop", "Target"), account.get("Shop", "Service")
    target |= {"Schedules": [TARGET_ACTION], **({"ScheduledActions": [TARGET_ACTION]} if is_in_model else {})}
    (found,) = scan(account)
    assert found.startswith("medium Target:Schedule")
    target |= BOUNDS
    service["DesiredCount"] = 0
    assert scan(account) == []
    assert scan(account, touched=[{"logicalId": "Service", "at": "2026-01-01T00:00:00Z"}]) == []
    target["MaxCapacity"] = service["DesiredCount"] = 50
    assert scan(account) == ["medium Service:DesiredCount", "medium Target:MaxCapacity"]


def test_action_that_runs_once_explains_nothing(account: MemoryAccount) -> None:
    account.get("Shop", "Group").update(MinSize=0, Schedules=[{"ScheduledActionName": "once", "MinSize": 0}])
    account.get("Shop", "Target")["Schedules"] = [{**TARGET_ACTION, "Schedule": "at(2099-01-01T00:00:00)"}]
    account.get("Shop", "Service")["DesiredCount"] = 0
    assert scan(account)[:2] == ["high Group:MinSize", "high Service:DesiredCount"]


def test_capacity_is_drift_once_the_action_is_gone(account: MemoryAccount) -> None:
    group = account.get("Shop", "Group")
    group |= {"Schedules": [GROUP_ACTION], "MinSize": 0}
    scan(account)
    group["Schedules"] = []
    assert scan(account) == ["high Group:MinSize"]


def test_action_that_is_not_reported_explains_nothing(account: MemoryAccount) -> None:
    account.get("Shop", "Group").update(Schedules=[GROUP_ACTION], MinSize=0)
    assert scan(account, undeclared="ignore") == ["high Group:MinSize"]


def test_action_that_cannot_be_listed_explains_nothing(
    account: MemoryAccount, monkeypatch: pytest.MonkeyPatch
) -> None:
    def deny(operation: str, _: Any) -> None:
        if operation == "DescribeScheduledActions":
            raise build_client_error("AccessDenied")

    account.get("Shop", "Group").update(Schedules=[GROUP_ACTION], MinSize=0)
    monkeypatch.setattr(account, "_check_fault", deny)
    assert scan(account) == ["high Group:MinSize"]


def test_revert_of_another_value_keeps_the_scheduled_capacity(
    account: MemoryAccount, monkeypatch: pytest.MonkeyPatch
) -> None:
    def apply(operation: str, request: dict[str, Any]) -> None:
        if operation == "UpdateAutoScalingGroup":
            group.update({name: request[name] for name in DAY.keys() & request.keys()})

    group = account.get("Shop", "Group")
    group |= {"Schedules": [GROUP_ACTION], **NIGHT, "MaxSize": 50}
    monkeypatch.setattr(account, "_check_fault", apply)
    result = invoke_cli_without_capsys("drift", "Shop", "--source", "cloudformation", "--revert", "--yes")
    assert (result.status, [group[name] for name in DAY]) == (0, [0, 4, 0]), result.output
