"""The outcomes topic gets the delays and outcomes of reverts, and nothing else."""

from __future__ import annotations

import json

import boto3
import pytest

from tests.support.gate.harness import GateHarness


def receive_kinds(gate: GateHarness, topic: str) -> list[str]:
    return [
        json.loads(item["Message"])["kind"] for item in gate.harness.alerts() if item["TopicArn"] == topic
    ]


@pytest.fixture
def topic(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> str:
    """The ARN of an outcomes topic that sends to the harness's queue."""
    sns = boto3.client("sns")
    topic: str = sns.create_topic(Name="outcomes")["TopicArn"]
    (inbox,) = sns.list_subscriptions_by_topic(TopicArn=gate.harness.topic)["Subscriptions"]
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=inbox["Endpoint"])
    monkeypatch.setenv("OUTCOMES_TOPIC_ARN", topic)
    return topic


def test_gets_a_delay_but_no_request_or_reminder(gate: GateHarness, topic: str) -> None:
    gate.drift()
    plan = gate.plan()
    gate.request_approval(plan)
    assert gate.remind(plan) == {"reminded": True}
    assert receive_kinds(gate, topic) == []
    gate.decide(plan)
    gate.wait(plan, Error="LockHeld", Cause="{}")
    assert receive_kinds(gate, topic) == ["waitingForLock"]


def test_gets_the_outcome(gate: GateHarness, topic: str) -> None:
    gate.drift()
    plan = gate.approved()
    gate.execute(plan)
    gate.verify(plan)
    gate.notify(plan)
    assert receive_kinds(gate, topic) == ["reverted"]


def test_failure_does_not_fail_the_revert(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("OUTCOMES_TOPIC_ARN", f"{gate.harness.topic}-missing")
    gate.drift()
    plan = gate.approved()
    gate.execute(plan)
    gate.verify(plan)
    assert gate.notify(plan)["ending"] == "reverted"
    assert receive_kinds(gate, gate.harness.topic) == ["reverted"]
    assert "Failed to publish to the outcomes topic" in gate.harness.log()
