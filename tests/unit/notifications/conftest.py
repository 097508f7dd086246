"""Fixtures for a stack with all sinks enabled."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest

from tests.support.findings.timelines import START
from tests.support.notifications.publishing import PublishResult
from tests.support.reports.builders import ScannedResource
from tests.support.reports.fixtures import (
    deliver,
    destinations,
    document,
    drifted,
    fail_operation,
    failure_report,
    finding,
    redactor,
    timeline,
)

__all__ = [
    "deliver",
    "destinations",
    "document",
    "drifted",
    "fail_operation",
    "failure_report",
    "finding",
    "redactor",
    "timeline",
]

REGION = "us-east-1"
ACCOUNT = "123456789012"
BUS = f"arn:aws:events:{REGION}:{ACCOUNT}:event-bus/drift"


@dataclass
class SinkHarness:
    """Publishes one scan per call, an hour apart by default."""

    destinations: SimpleNamespace
    document: Callable[..., Any]
    publish: Callable[..., PublishResult]
    now: datetime = START

    def __call__(
        self, *findings: ScannedResource, after: timedelta = timedelta(hours=1), **more: Any
    ) -> PublishResult:
        self.now += after
        return self.publish(self.document(*findings, finished=self.now, **more))

    def get_hub_findings(self) -> list[dict[str, Any]]:
        items: list[dict[str, Any]] = self.destinations.clients.retrying_client("securityhub").get_findings()[
            "Findings"
        ]
        return items

    def drain_queue(self, name: str) -> list[Any]:
        url = self.destinations.sqs.get_queue_url(QueueName=name)["QueueUrl"]
        items = []
        while messages := self.destinations.sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10).get(
            "Messages"
        ):
            for message in messages:
                self.destinations.sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
                items.append(json.loads(message["Body"]))
        return items

    def receive_alerts(self) -> list[dict[str, Any]]:
        return [json.loads(envelope["Message"]) for envelope in self.drain_queue("inbox")]


@pytest.fixture
def scan(
    destinations: SimpleNamespace, document: Callable[..., Any], deliver: Callable[..., PublishResult]
) -> SinkHarness:
    """Enable Security Hub, an event bus routed to the queue `events`, and a topic routed to `chat`."""
    sqs, events = destinations.sqs, destinations.clients.retrying_client("events")
    sns = destinations.clients.retrying_client("sns")
    arns = {}
    for name in ("events", "chat"):
        url = sqs.create_queue(QueueName=name)["QueueUrl"]
        attributes = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]
        arns[name] = attributes["QueueArn"]
    events.create_event_bus(Name="drift")
    pattern = json.dumps({"source": ["driftwarden"]})
    events.put_rule(Name="all", EventBusName="drift", EventPattern=pattern)
    events.put_targets(Rule="all", EventBusName="drift", Targets=[{"Id": "1", "Arn": arns["events"]}])
    chat = sns.create_topic(Name="chat")["TopicArn"]
    sns.subscribe(TopicArn=chat, Protocol="sqs", Endpoint=arns["chat"])
    publish = partial(deliver, security_hub=True, event_bus=BUS, chat_topic_arn=chat)
    return SinkHarness(destinations=destinations, document=document, publish=publish)
