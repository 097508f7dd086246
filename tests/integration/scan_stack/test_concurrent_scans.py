"""Interleaves a second scan of the same stack at each AWS request of the first."""

import json
from collections.abc import Callable
from itertools import count
from typing import Any

import pytest

from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.storage.keys import build_history_key, build_latest_key, build_snapshot_key
from tests.support.handlers.scanner import ScannerHarness
from tests.support.state.stepped_program import SteppedProgram, enable_stepping

STACK = StackId("123456789012", "us-east-1", "Shop", SourceKind.CDKD)
EVENT = {"stack": STACK.name, "region": STACK.region}
STATE = f"cdkd/{STACK.name}/{STACK.region}/state.json"


class ShopStack:
    """A deployed stack with one queue."""

    def __init__(self, harness: ScannerHarness) -> None:
        self.harness = harness
        self._number = 0
        self._queue = harness.sqs.create_queue(QueueName="orders")["QueueUrl"]
        harness.s3.create_bucket(Bucket="state")
        properties = {"QueueName": "orders", "VisibilityTimeout": 30}
        row = {"physicalId": self._queue, "resourceType": "AWS::SQS::Queue", "properties": properties}
        state = {"version": 8, "stackName": "Shop", "region": "us-east-1", "resources": {"Orders": row}}
        harness.s3.put_object(Bucket="state", Key=STATE, Body=json.dumps(state))

    def reset(self) -> None:
        """Undo the drift and delete all reports."""
        for key in self.harness.stored():
            self.harness.s3.delete_object(Bucket="reports", Key=key)
        self.edit(30)
        self.harness.alerts()

    def edit(self, seconds: int) -> None:
        self.harness.sqs.set_queue_attributes(
            QueueUrl=self._queue, Attributes={"VisibilityTimeout": str(seconds)}
        )

    def create_scanner(self) -> SteppedProgram:
        self._number += 1
        name = f"request-{self._number}"
        return SteppedProgram(name, lambda: self.harness.invoke(EVENT, request_id=name))

    def receive_alerts(self) -> list[tuple[str, str]]:
        """Return `(kind, change)` for each alert since the last call."""
        bodies = (json.loads(alert["Message"]) for alert in self.harness.alerts())
        return [(body["kind"], body["change"]) for body in bodies]


@pytest.fixture
def shop(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> ShopStack:
    monkeypatch.setenv("STATE_BUCKET", "state")
    return ShopStack(harness)


def assert_succeeded(*programs: SteppedProgram) -> list[dict[str, Any]]:
    assert [program.error for program in programs] == [None] * len(programs)
    return [program.result for program in programs]


def has_orders_open(shop: ShopStack) -> bool:
    """Return whether both the history and the latest report contain the drift."""
    history = shop.harness.report(build_history_key(STACK))
    latest = shop.harness.report(build_latest_key(STACK))
    shown = [row["logicalId"] for row in latest["findings"]]
    return "Orders" in json.dumps(history) and shown == ["Orders"]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("has_lease", [True, False], ids=["with lease", "lease denied"])
def test_change_during_concurrent_scans_is_alerted_and_stored(
    shop: ShopStack, deny_writes: Callable[..., None], has_lease: bool
) -> None:
    if not has_lease:
        deny_writes(prefix="running/")
    with enable_stepping():
        for step in count():
            if run_interleaving(shop, step, has_lease):
                return


def run_interleaving(shop: ShopStack, step: int, has_lease: bool) -> bool:
    """Edit and rescan after `step` requests of the first scan; return whether it had already finished."""
    shop.reset()
    assert_succeeded(shop.create_scanner().finish())
    snapshot = shop.harness.report(build_snapshot_key(STACK))["resources"]["Orders"]["deployment"][
        "undeclaredValues"
    ]
    first = shop.create_scanner().advance(step)
    finished = first.finished
    shop.edit(120)
    second = shop.create_scanner().finish()
    assert_succeeded(first.finish(), second)
    assert_succeeded(shop.create_scanner().finish())
    label, alerts = f"after {first.operations[:step]}", shop.receive_alerts()
    assert set(alerts) == {("drift", "new")}, label
    assert alerts == [("drift", "new")] or not has_lease, label
    assert has_orders_open(shop), label
    stored = shop.harness.report(build_snapshot_key(STACK))["resources"]["Orders"]["deployment"]
    assert stored["undeclaredValues"].items() >= snapshot.items(), label
    return finished
