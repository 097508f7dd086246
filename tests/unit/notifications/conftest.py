"""Fixtures for a stack with all sinks enabled."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.notifications.dispatcher import SinkDispatcher
from driftwarden.notifications.publisher import PublishResult, ReportPublisher
from driftwarden.notifications.sinks.eventbridge import EventBridgeSink
from driftwarden.notifications.sinks.security_hub import SecurityHubSink
from driftwarden.secrets.redact import Redactor
from tests.support.alerts import publish_report
from tests.support.report_builders import ScannedResource
from tests.support.report_fixtures import (
    destinations,
    document,
    drifted,
    fail_operation,
    failure_report,
    finding,
    redactor,
    timeline,
)
from tests.unit.findings.timelines import START

__all__ = [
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
    publisher: ReportPublisher
    dispatcher: SinkDispatcher
    now: datetime = START

    def __call__(
        self, *findings: ScannedResource, after: timedelta = timedelta(hours=1), **more: Any
    ) -> PublishResult:
        self.now += after
        return publish_report(
            self.publisher,
            self.destinations.bucket,
            self.document(*findings, finished=self.now, **more),
            None,
            self.dispatcher,
        )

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
def scan(destinations: SimpleNamespace, document: Callable[..., Any], redactor: Redactor) -> SinkHarness:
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
    dispatcher = SinkDispatcher(
        clients=destinations.clients,
        topic_arn=destinations.topic,
        redactor=redactor,
        sinks=(SecurityHubSink(destinations.clients, REGION), EventBridgeSink(destinations.clients, BUS)),
        chat_topic=chat,
    )
    publisher = ReportPublisher(destinations.clients, destinations.bucket, destinations.topic, redactor)
    return SinkHarness(
        destinations=destinations, document=document, publisher=publisher, dispatcher=dispatcher
    )
