"""Sharded scans of large stacks."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.scan.attribution.events import Attribution, WriteEvent
from driftwarden.scan.attribution.lookup import LookupResult
from tests.handlers.conftest import route_invokes_to_handler

COUNT = 23


class ShardedStack:
    """A stack of queues whose shards are scanned in-process."""

    def __init__(self, harness: Any, monkeypatch: pytest.MonkeyPatch) -> None:
        self.harness = harness
        self.invoked_shards: list[dict[str, Any]] = []
        self.failing: Callable[[dict[str, Any]], bool] = lambda _: False
        harness.s3.create_bucket(Bucket="state")
        self.queues = [
            harness.sqs.create_queue(QueueName=f"q{n}", Attributes={"VisibilityTimeout": "30"})["QueueUrl"]
            for n in range(COUNT)
        ]
        self.deploys = 0
        self.deploy(VisibilityTimeout=30)
        route_invokes_to_handler(harness, monkeypatch, self._fails)
        monkeypatch.setenv("STATE_BUCKET", "state")

    def _fails(self, shard: dict[str, Any]) -> bool:
        self.invoked_shards.append(shard)
        return self.failing(shard)

    def deploy(self, **recorded: Any) -> None:
        """Write a new version of the state."""
        self.deploys += 1
        rows = {
            f"Queue{n:02}": {
                "physicalId": url,
                "resourceType": "AWS::SQS::Queue",
                "properties": {"QueueName": f"q{n}", **recorded},
            }
            for n, url in enumerate(self.queues)
        }
        state = {"version": 8, "stackName": "Shop", "region": "us-east-1", "resources": rows, "outputs": {}}
        body = json.dumps(state | {"lastModified": 1_738_310_000_000 + self.deploys})
        self.harness.s3.put_object(Bucket="state", Key="cdkd/Shop/us-east-1/state.json", Body=body)

    @staticmethod
    def fake_lookup(record: ResourceState, *_: Any, **__: Any) -> LookupResult:
        """Return an exact attribution for any resource."""
        write_event = WriteEvent(
            event_id="1",
            time="2026-03-01T10:00:00Z",
            name="SetQueueAttributes",
            source="sqs.amazonaws.com",
            region="us-east-1",
            person=f"ann of {record.logical_id}",
            role="",
            tool="console",
        )
        return LookupResult(attribution=Attribution(event=write_event, certainty="exact"))

    def edit(self, *numbers: int) -> None:
        """Change queues by hand."""
        for number in numbers:
            self.harness.sqs.set_queue_attributes(
                QueueUrl=self.queues[number], Attributes={"VisibilityTimeout": "120"}
            )

    def scan(self, shard_size: int, request_id: str) -> tuple[dict[str, Any], dict[str, Any]]:
        """Run a scan and return its response and report."""
        event = {"stack": "Shop", "region": "us-east-1", "shardResources": shard_size}
        response = self.harness.invoke(event, request_id=request_id)
        return response, self.harness.report(response["report"])


@pytest.fixture
def sharded(harness: Any, monkeypatch: pytest.MonkeyPatch) -> ShardedStack:
    return ShardedStack(harness, monkeypatch)


def test_merged_report_equals_unsharded_report(sharded: ShardedStack) -> None:
    sharded.edit(1, 2, 22)
    sharded_response, split = sharded.scan(10, "split")
    assert sorted(part["number"] for part in sharded.invoked_shards) == [0, 1, 2]
    (alert,) = sharded.harness.alerts()
    assert json.loads(alert["Message"])["summary"]["drifted"] == 3
    full_response, whole = sharded.scan(COUNT, "whole")
    assert len(sharded.invoked_shards) == 3
    assert (sharded_response["exitStatus"], sharded_response["summary"]) == (
        full_response["exitStatus"],
        full_response["summary"],
    )
    assert split["report"] == whole["report"]
    assert (split["state"], "scannedResources" in split) == (whole["state"], False)


def test_deploy_between_shards_triggers_rescan(sharded: ShardedStack) -> None:
    sharded.edit(0)
    deploys = iter([True])

    def deploy(shard: dict[str, Any]) -> bool:
        if shard["number"] == 1 and next(deploys, False):
            sharded.deploy(VisibilityTimeout=120)
            sharded.edit(*range(COUNT))
        return False

    sharded.failing = deploy
    response, document = sharded.scan(10, "split")
    assert (len(sharded.invoked_shards), response["exitStatus"], response["summary"]["checked"]) == (
        6,
        0,
        COUNT,
    )
    assert "duringDeployment" not in document


def test_repeated_deploys_mark_report_during_deployment(sharded: ShardedStack) -> None:
    def deploy(shard: dict[str, Any]) -> bool:
        if shard["number"] == 1:
            sharded.deploy(VisibilityTimeout=30)
        return False

    sharded.failing = deploy
    _, document = sharded.scan(10, "split")
    assert document["duringDeployment"] == "the state changed while shards were being scanned"


def test_attribution_covers_all_shards(sharded: ShardedStack, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ATTRIBUTION", "true")
    monkeypatch.setattr("driftwarden.scan.attribution.lookup.look_up_attribution", sharded.fake_lookup)
    sharded.edit(2, 22)
    _, document = sharded.scan(10, "split")
    assert {row["logicalId"]: row["who"]["person"] for row in document["findingHistory"]} == {
        "Queue02": "ann of Queue02",
        "Queue22": "ann of Queue22",
    }


def test_failed_shard_resources_are_not_compared(sharded: ShardedStack) -> None:
    sharded.failing = lambda shard: bool(shard["number"] == 1)
    response, document = sharded.scan(10, "split")
    failed_ids = [f"Queue{n:02}" for n in range(1, COUNT, 3)]
    assert response["exitStatus"] == 2
    assert [row["logicalId"] for row in document["report"]["notCompared"]] == failed_ids
    assert len(document["report"]["clean"]) == COUNT - len(failed_ids)
    assert {row["reason"].partition(";")[0] for row in document["reasons"]} == {
        "the shard containing this resource failed or timed out"
    }
    assert response["summary"]["resources"] == COUNT


def test_drift_exit_status_outranks_failed_shard(sharded: ShardedStack) -> None:
    sharded.edit(0)
    sharded.failing = lambda shard: bool(shard["number"] == 1)
    assert sharded.scan(10, "split")[0]["exitStatus"] == 1
