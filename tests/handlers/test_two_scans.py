"""Interleaves a second scan of the same stack at each AWS request of the first."""

from __future__ import annotations

import json
from itertools import count
from typing import Any

import pytest

from driftwarden.model import StackId
from driftwarden.reports_bucket.keys import history_key, latest_key, memory_key
from tests.interleavings.steps import Program, stepping

HERE = StackId("123456789012", "us-east-1", "Shop")
EVENT = {"stack": HERE.name, "region": HERE.region}
STATE = f"cdkd/{HERE.name}/{HERE.region}/state.json"


class Shop:
    """A deployed stack with one queue."""

    def __init__(self, world: Any) -> None:
        self.world = world
        self._number = 0
        self._queue = world.sqs.create_queue(QueueName="orders")["QueueUrl"]
        world.s3.create_bucket(Bucket="state")
        properties = {"QueueName": "orders", "VisibilityTimeout": 30}
        row = {"physicalId": self._queue, "resourceType": "AWS::SQS::Queue", "properties": properties}
        state = {"version": 8, "stackName": "Shop", "region": "us-east-1", "resources": {"Orders": row}}
        world.s3.put_object(Bucket="state", Key=STATE, Body=json.dumps(state))

    def anew(self) -> None:
        """Undo the drift and delete all reports."""
        for key in self.world.stored():
            self.world.s3.delete_object(Bucket="reports", Key=key)
        self.edit(30)
        self.world.alerts()

    def edit(self, seconds: int) -> None:
        self.world.sqs.set_queue_attributes(
            QueueUrl=self._queue, Attributes={"VisibilityTimeout": str(seconds)}
        )

    def scanner(self) -> Program:
        self._number += 1
        name = f"request-{self._number}"
        return Program(name, lambda: self.world.invoke(EVENT, request_id=name))

    def told(self) -> list[tuple[str, str]]:
        """Return `(kind, change)` for each alert since the last call."""
        bodies = (json.loads(alert["Message"]) for alert in self.world.alerts())
        return [(body["kind"], body["change"]) for body in bodies]


@pytest.fixture
def shop(world: Any, monkeypatch: pytest.MonkeyPatch) -> Shop:
    monkeypatch.setenv("STATE_BUCKET", "state")
    return Shop(world)


def ended(*programs: Program) -> list[dict[str, Any]]:
    assert [one.error for one in programs] == [None] * len(programs)
    return [one.answer for one in programs]


def has_orders_open(shop: Shop) -> bool:
    """Return whether both the history and the latest report contain the drift."""
    history = shop.world.report(history_key(HERE))
    latest = shop.world.report(latest_key(HERE))
    shown = [row["logicalId"] for row in latest["report"]["drifted"]]
    return "Orders" in json.dumps(history) and shown == ["Orders"]


@pytest.mark.parametrize("kept_apart", [True, False], ids=["with lease", "lease denied"])
def test_change_during_concurrent_scans_is_alerted_and_stored(
    shop: Shop, denied: Any, kept_apart: bool
) -> None:
    if not kept_apart:
        denied(prefix="running/")
    with stepping():
        for step in count():
            if interrupted(shop, step, kept_apart):
                return


def interrupted(shop: Shop, step: int, kept_apart: bool) -> bool:
    """Edit and rescan after `step` requests of the first scan; return whether it had already finished."""
    shop.anew()
    ended(shop.scanner().finish())
    remembered = shop.world.report(memory_key(HERE))
    one = shop.scanner().go(step)
    whole = one.over
    shop.edit(120)
    other = shop.scanner().finish()
    ended(one.finish(), other)
    ended(shop.scanner().finish())
    where, told = f"after {one.made[:step]}", shop.told()
    # A scan that read before the edit may resolve the finding; the next scan must reopen it.
    assert told.count(("drift", "new")) > told.count(("resolved", "resolved")), where
    assert told == [("drift", "new")] or not kept_apart, where
    assert has_orders_open(shop), where
    assert shop.world.report(memory_key(HERE)) == remembered, where
    return whole
