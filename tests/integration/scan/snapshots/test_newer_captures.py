"""Scans of stacks that a newer cdkd deployed: fields that no reader returns, and failed updates."""

import json
from typing import Any

import pytest

from driftwarden.compare.coverage import UNSUPPORTED_REASON
from driftwarden.core.property_paths import replace_value
from tests.support.handlers.scanner import ScannerHarness
from tests.support.handlers.shop_stack import ShopStack, deploy, drift, edit, get_changes, queue, shop

__all__ = ["queue", "shop"]


def get_gaps(report: dict[str, Any]) -> dict[str, str]:
    return {
        gap["path"]: gap["reason"] for resource in report["resources"] for gap in resource.get("gaps", ())
    }


def capture(shop: ShopStack, path: str, value: Any, *sides: str) -> None:
    row = shop.rows["Worker"]
    for side in ("observedProperties", *sides):
        row[side] = replace_value(row[side], tuple(path.split(".")), value)
    shop.write_state()


@pytest.mark.sampled(2)
@pytest.mark.parametrize("sides", [(), ("properties",)], ids=["undeclared", "declared"])
@pytest.mark.parametrize("path", ["NewSetting", "RuntimeConfig", "TracingConfig.NewField"])
def test_captured_field_that_is_never_read_is_a_gap(
    shop: ShopStack, path: str, sides: tuple[str, ...]
) -> None:
    deploy(shop, "Worker", TracingConfig={"Mode": "PassThrough"})
    capture(shop, path, {"RuntimeAlias": "a"}, *sides)
    report = shop.scan()
    assert (get_changes(report), get_gaps(report)) == ({}, {path: UNSUPPORTED_REASON})
    assert drift("--strict").status == 0


def test_edit_beside_an_unread_field_is_drift_and_accept_keeps_the_field(shop: ShopStack) -> None:
    deploy(shop, "Worker")
    capture(shop, "TracingConfig", {"Mode": "Active", "NewField": 1})
    assert get_changes(shop.scan()) == {"Worker.TracingConfig.Mode": ("Active", "PassThrough")}
    assert drift("--accept", "-y").status == 0
    assert get_gaps(shop.scan()) == {"TracingConfig.NewField": UNSUPPORTED_REASON}


@pytest.mark.parametrize(
    ("path", "value"), [("ReservedConcurrentExecutions", 5), ("Environment.Variables.DB_PASSWORD", "1")]
)
def test_removed_field_that_is_read_stays_drift(shop: ShopStack, path: str, value: Any) -> None:
    shop.functions.update_function_configuration(FunctionName="worker", Environment={"Variables": {"A": "b"}})
    deploy(shop, "Worker")
    capture(shop, path, value)
    assert list(get_changes(shop.scan())) == [f"Worker.{path}"]


def test_failed_update_alerts_as_incomplete_and_the_next_deploy_ends_it(
    queue: ShopStack, harness: ScannerHarness
) -> None:
    harness.alerts()
    queue.rows["Orders"]["unsettledProperties"] = ["VisibilityTimeout"]
    queue.write_state()
    edit(queue, VisibilityTimeout=90)
    assert get_changes(queue.scan()) == {}
    assert [json.loads(alert["Message"])["kind"] for alert in harness.alerts()] == ["incomplete"]

    del queue.rows["Orders"]["unsettledProperties"]
    deploy(queue, VisibilityTimeout=90)
    report = queue.scan()
    assert (get_changes(report), get_gaps(report)) == ({}, {})


def test_code_of_a_failed_update_is_a_gap(shop: ShopStack) -> None:
    deploy(shop, "Worker")
    shop.scan()
    shop.rows["Worker"]["unsettledProperties"] = ["Code"]
    shop.write_state()
    shop.edit_code("2")
    report = shop.scan()
    assert (get_changes(report), list(get_gaps(report))) == ({}, ["CodeSha256"])


@pytest.mark.parametrize(("instance", "changes"), [("first", ["Worker.CodeSha256"]), ("second", [])])
def test_snapshot_starts_again_with_a_new_stack_instance(
    shop: ShopStack, instance: str, changes: list[str]
) -> None:
    shop.fields = {"version": 13, "stackInstanceId": "first"}
    deploy(shop, "Worker")
    shop.scan()
    shop.edit_code("2")
    shop.fields["stackInstanceId"] = instance
    deploy(shop, "Worker")
    assert list(get_changes(shop.scan())) == changes
