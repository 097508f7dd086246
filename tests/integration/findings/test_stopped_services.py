"""An ECS service whose template omits `DesiredCount`: a fall to zero alerts, and other scaling does not."""

from typing import Any
from unittest.mock import patch

import pytest

from driftwarden.resources.spec.prop import Prop
from tests.support.memory.memory_aws import build_client_error
from tests.support.memory.tool_estate import MemoryAccount, build_service
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

STOPPED = [("drift", "high")]
TARGET_ID = "service/shop/web|ecs:service:DesiredCount|ecs"


class Shop(MemoryAccount):
    """A stack with the service.

    Attributes:
        minimum: The `MinCapacity` of the live scalable target, or None without a target.
        scaling_error: The error code with which Application Auto Scaling responds.
    """

    minimum: int | None = None
    scaling_error = ""

    def call(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if operation != "DescribeScalableTargets":
            return super().call(operation, request)
        if self.scaling_error:
            raise build_client_error(self.scaling_error, operation)
        if self.minimum is None:
            return {"ScalableTargets": []}
        return {"ScalableTargets": [{"MinCapacity": self.minimum, "MaxCapacity": 6}]}

    def release(self, declared_minimum: int | None = None, **settings: Any) -> None:
        kind, arn, declared = build_service("web")
        del declared["DesiredCount"]
        resources = {"Web": (kind, arn, declared | settings)}
        if declared_minimum is not None:
            target = dict(
                zip(
                    ("ResourceId", "ScalableDimension", "ServiceNamespace"), TARGET_ID.split("|"), strict=True
                )
            )
            limits = {"MinCapacity": declared_minimum, "MaxCapacity": 6}
            resources["Target"] = ("AWS::ApplicationAutoScaling::ScalableTarget", TARGET_ID, target | limits)
        self.deploy("Shop", **resources)

    def scale(self, *counts: int) -> list[tuple[str, Any]]:
        """Scan after each count, and return the kind and severity of each alert."""
        alerts = []
        for count in counts:
            self.get("Shop", "Web")["DesiredCount"] = count
            alerts += self.scan("Shop", undeclared="drift")
        return [(alert["kind"], alert.get("severity")) for alert in alerts]

    @property
    def status(self) -> Any:
        return self.response["exitStatus"]

    @property
    def snapshot_key(self) -> str:
        (key,) = (key for key in self.objects if key.startswith("snapshots/") and key.endswith(".json"))
        return key


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Shop:
    account = Shop(monkeypatch)
    account.release()
    return account


@pytest.mark.parametrize("minimum", [None, 1])
def test_fall_to_zero_stays_open_until_the_service_runs_again(shop: Shop, minimum: int | None) -> None:
    shop.minimum = minimum
    assert shop.scale(1, 5, 2) == []
    assert shop.scale(0) == STOPPED
    shop.release(EnableECSManagedTags=True)
    assert (shop.scale(0, 0), shop.status) == ([], 1)
    shop.scale(4)
    assert shop.status == 0


def test_finding_stays_open_if_the_snapshot_is_lost(shop: Shop) -> None:
    assert shop.scale(2, 0) == STOPPED
    key = shop.snapshot_key
    del shop.objects[key], shop.objects[f"{key}.backup"]
    shop.scale(0, 0)
    assert shop.status != 0
    shop.scale(2)
    assert shop.status == 0


def test_stack_update_does_not_explain_a_stop(shop: Shop) -> None:
    shop.scale(2)
    shop.release(EnableECSManagedTags=True)
    assert shop.scale(0) == STOPPED


def test_template_may_stop_the_service(shop: Shop) -> None:
    shop.scale(2)
    shop.release(DesiredCount=0)
    assert shop.scale(0) == []
    shop.release()
    assert shop.scale(0) == []


def test_scaling_from_the_console_may_reach_zero(shop: Shop) -> None:
    shop.minimum = 0
    assert (shop.scale(2, 0, 0, 3, 0), shop.status) == ([], 0)


def test_stop_is_not_called_undone_when_scaling_starts_to_allow_it(shop: Shop) -> None:
    assert shop.scale(2, 0) == STOPPED
    shop.minimum = 0
    assert shop.scale(0) == [("resolved", None)]
    email = shop.messages[-1]["email"]
    assert "The count is still zero, which auto scaling now allows." in email
    assert "undo" not in email


def test_declared_scaling_to_zero_needs_no_permission(shop: Shop) -> None:
    shop.release(declared_minimum=0)
    shop.scaling_error = "AccessDeniedException"
    assert (shop.scale(2, 0, 0, 3), shop.status) == ([], 0)


def test_declared_scaling_does_not_rewrite_the_snapshot(shop: Shop) -> None:
    shop.release(declared_minimum=1)
    shop.scale(2, 2)
    stored = shop.objects[shop.snapshot_key]
    assert shop.scale(5, 1, 6) == []
    assert shop.objects[shop.snapshot_key] == stored
    assert shop.scale(0) == STOPPED


def test_service_that_was_first_seen_stopped_is_watched_once_it_runs(shop: Shop) -> None:
    shop.release(declared_minimum=1)
    assert shop.scale(0, 0, 3) == []
    assert shop.scale(0) == STOPPED


def test_upgrade_is_quiet_for_a_stopped_service_and_reports_its_next_stop(shop: Shop) -> None:
    with patch.object(Prop, "stops_at_zero", new=False):  # 0.13.0 stored no count.
        shop.scale(2)
    assert (shop.scale(0, 0), shop.status) == ([], 0)
    assert shop.scale(2, 0) == STOPPED


@pytest.mark.parametrize("error", ["InternalServiceException", "AccessDeniedException"])
def test_failed_read_of_the_scaling_is_neither_drift_nor_clean(shop: Shop, error: str) -> None:
    shop.scale(2)
    shop.scaling_error = error
    assert STOPPED[0] not in shop.scale(0)
    assert shop.status == 2
    shop.scaling_error = ""
    assert STOPPED[0] in shop.scale(0)


def test_daemon_may_lose_its_last_host(shop: Shop) -> None:
    shop.release(SchedulingStrategy="DAEMON")
    assert shop.scale(3, 0, 0, 1) == []


@pytest.mark.parametrize("source", SOURCES)
def test_stop_outlasts_a_stack_update_of_either_source(source: str) -> None:
    declared = {"ServiceName": "web"}
    service = WatchedResource(source, make_record("ECS::Service", declared), declared | {"DesiredCount": 2})
    assert service.scan() == []
    assert service.scan(declared | {"DesiredCount": 0}) == ["DesiredCount"]
    updated = declared | {"EnableECSManagedTags": True}
    service.deploy(updated, updated | {"DesiredCount": 0})
    assert service.scan() == ["DesiredCount"]
    assert service.scan(updated | {"DesiredCount": 2}) == []
