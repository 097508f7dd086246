"""A revert or an acceptance of one Lambda layer keeps the order of all."""

from typing import Any

import pytest

from driftwarden.remediation.baseline_updates import BaselineUpdate, update_baseline
from tests.support.reverts.planning import expect_resolved, list_removals, plan_subject
from tests.support.scanners import make_record

FUNCTION = "AWS::Lambda::Function"
PREFIX = "arn:aws:lambda:us-east-1:111122223333:layer:"


def build_layers(names: str) -> dict[str, list[str]]:
    return {"Layers": [PREFIX + name for name in names.split()]}


@pytest.mark.parametrize("source", ["observed", "template"])
@pytest.mark.parametrize(
    ("live", "desired"),
    [
        ("b:1 a:1", "a:1 b:1"),
        ("a:2 b:1", "a:1 b:1"),
        ("a:1 vendor:1 intruder:1 b:1", "a:1 vendor:1 b:1"),
        ("b:1 vendor:1", "a:1 b:1 vendor:1"),
    ],
)
def test_revert_restores_the_order_and_keeps_an_ignored_layer(source: str, live: str, desired: str) -> None:
    state: dict[str, Any] = {source: build_layers("a:1 b:1")}
    planned = plan_subject(FUNCTION, build_layers(live), ignored=[f"Layers.{PREFIX}vendor"], **state)
    assert expect_resolved(planned).desired.values == build_layers(desired)


def test_each_undeclared_layer_has_its_own_removal() -> None:
    assert list(list_removals(FUNCTION, build_layers("a:1 b:1"))) == [
        f"Layers.{PREFIX}a",
        f"Layers.{PREFIX}b",
    ]


def test_accepted_layer_gets_its_live_position_in_the_state() -> None:
    live = build_layers("a:1 b:1")
    row = {"observedProperties": build_layers("b:1")}
    record = make_record("Lambda::Function", {}, observed=build_layers("b:1"))
    edit = BaselineUpdate(path=("Layers", f"{PREFIX}a"), value=f"{PREFIX}a:1", order=live["Layers"])
    update_baseline({"resources": {record.logical_id: row}}, record, [edit])
    assert row["observedProperties"] == live
