"""Fixtures for a stack with all sinks enabled."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.delivery.courier import Courier, Delivery
from driftwarden.delivery.event_bus import EventBus
from driftwarden.delivery.relay import Relay
from driftwarden.delivery.security_hub import SecurityHub
from driftwarden.model import Finding
from driftwarden.secrets.redact import Redactor
from tests.unit.report.stories import START

REGION = "us-east-1"
ACCOUNT = "123456789012"
BUS = f"arn:aws:events:{REGION}:{ACCOUNT}:event-bus/drift"


@dataclass
class Connected:
    """Publishes one scan per call, an hour apart by default."""

    world: SimpleNamespace
    document: Callable[..., Any]
    courier: Courier
    relay: Relay
    now: datetime = START

    def __call__(self, *findings: Finding, after: timedelta = timedelta(hours=1), **more: Any) -> Delivery:
        self.now += after
        return self.courier.deliver(self.document(*findings, finished=self.now, **more), None, self.relay)

    def in_hub(self) -> list[dict[str, Any]]:
        found: list[dict[str, Any]] = self.world.clients.reader("securityhub").get_findings()["Findings"]
        return found

    def received(self, name: str) -> list[Any]:
        url = self.world.sqs.get_queue_url(QueueName=name)["QueueUrl"]
        found = []
        while messages := self.world.sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10).get(
            "Messages"
        ):
            for message in messages:
                self.world.sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
                found.append(json.loads(message["Body"]))
        return found

    def alerts(self) -> list[dict[str, Any]]:
        return [json.loads(envelope["Message"]) for envelope in self.received("inbox")]


@pytest.fixture
def scan(world: SimpleNamespace, document: Callable[..., Any], redactor: Redactor) -> Connected:
    """Enable Security Hub, an event bus routed to the queue `events`, and a topic routed to `chat`."""
    sqs, events = world.sqs, world.clients.reader("events")
    sns = world.clients.reader("sns")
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
    relay = Relay(
        clients=world.clients,
        topic_arn=world.topic,
        redactor=redactor,
        receivers=(SecurityHub(world.clients, REGION), EventBus(world.clients, BUS)),
        chat_topic=chat,
    )
    courier = Courier(world.clients, world.bucket, world.topic, redactor)
    return Connected(world=world, document=document, courier=courier, relay=relay)
